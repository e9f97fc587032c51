package node

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// This file contains the goroutine that retries the pending releases of a Server.

// maintain starts the goroutine, unless it is already running. The goroutine is a task of the background group of n for as
// long as n has pending releases. The caller holds mu.
func (n *Node) maintain() {
	if !n.listed {
		n.listed, n.users = true, append(n.users, n)
		n.background.Begin()
	}
	if n.wake != nil {
		return
	}
	wake := make(chan struct{}, 1)
	n.wake = wake
	go func() {
		for n.step(wake) {
		}
	}()
}

// step sends the pending releases that are due, or waits for the next one. It reports whether there is a next step.
func (s *Server) step(wake <-chan struct{}) bool {
	s.mu.Lock()
	now := time.Now()
	held := s.heldBack(now)
	if held != nil {
		s.postpone(now)
	}
	s.dropExpired(now)
	s.dismissUsers()
	if held != nil && len(s.releases) > 0 {
		node, ctx, req, silenceEnds := held.node, held.ctx, Request{Request: held.req}, s.silenceEnds()
		s.mu.Unlock()
		node.probe(ctx, &req, spare)
		pause(req.interval(), silenceEnds)
		return true
	}
	due, wait := s.takeDue(now)
	if len(due) == 0 && wait == 0 {
		s.rest(now)
		s.mu.Unlock()
		return false
	}
	s.mu.Unlock()
	if !retryAll(due) {
		time.Sleep(minBackoff) // each further release would make the client dial again
	}
	pause(wait, wake)
	return true
}

// heldBack returns a pending release that waits for the end of a silence, or nil. A Locker's only node receives each release
// at least once, because its key alone blocks other clients, and the program may exit before the silence ends. The caller
// holds mu.
func (s *Server) heldBack(now time.Time) *release {
	i := slices.IndexFunc(s.releases, func(r *release) bool { return !r.suspended })
	if i < 0 || !s.releases[i].node.holdsBack(now, s.releases[i].req.Timeout) {
		return nil
	}
	if slices.ContainsFunc(s.releases, func(r *release) bool { return r.node.Only && !r.suspended && r.backoff == 0 }) {
		return nil
	}
	return s.releases[i]
}

// retryAll sends the releases at the same time. It returns false if a connection has failed for one of them.
func retryAll(due []*release) bool {
	var senders sync.WaitGroup
	var broken atomic.Bool
	for _, r := range due {
		senders.Go(func() {
			if err := r.node.retry(r); errors.Is(err, pool.ErrClosed) {
				broken.Store(true)
			}
		})
	}
	senders.Wait()
	return !broken.Load()
}

// pause waits for the given time, or until the channel delivers a value.
func pause(wait time.Duration, wake <-chan struct{}) {
	if wait <= 0 {
		return
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	}
}

// dismissUsers ends the task of each Node that has no work left, so that Close does not wait for the work of other
// Lockers. The caller holds mu, and no release is being sent.
func (s *Server) dismissUsers() {
	for _, n := range s.users {
		n.listed = false
	}
	for _, r := range s.releases {
		if !r.suspended {
			r.node.listed = true
		}
	}
	s.users = slices.DeleteFunc(s.users, func(n *Node) bool {
		if !n.listed {
			n.background.End()
		}
		return !n.listed
	})
}

// rest records that the goroutine ends. Only suspended releases can be left. The caller holds mu.
func (s *Server) rest(now time.Time) {
	s.wake, s.users = nil, nil
	if len(s.releases) == 0 {
		return
	}
	// If the program never releases these locks, their releases must not keep the client alive.
	last := slices.MaxFunc(s.releases, func(a, b *release) int { return a.last.Compare(b.last) }).last
	time.AfterFunc(last.Sub(now), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.releases = slices.DeleteFunc(s.releases, func(r *release) bool { return r.suspended && !r.last.After(last) })
		s.pending.Store(len(s.releases)+len(s.sending) > 0)
	})
}
