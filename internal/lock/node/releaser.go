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
	n.run()
}

// run starts the goroutine, unless it is already running. The caller holds mu.
func (s *Server) run() {
	if s.running {
		return
	}
	s.running = true
	go func() {
		for s.step() {
		}
	}()
}

// runAfter makes sure that the goroutine starts within the given time. No goroutine waits meanwhile, because it would
// outlive a client that is closed. The caller holds mu.
func (s *Server) runAfter(now time.Time, wait time.Duration) {
	at := now.Add(wait)
	if s.alarm.After(now) && !s.alarm.After(at) {
		return
	}
	s.alarm = at
	time.AfterFunc(wait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.run()
	})
}

// step sends the pending releases that are due. It reports whether there is a next step.
func (s *Server) step() bool {
	s.mu.Lock()
	now := time.Now()
	held := s.heldBack(now)
	if held != nil {
		s.postpone(now)
	}
	s.dropExpired(now)
	s.dismissUsers()
	if held != nil && len(s.releases) > 0 {
		node, ctx, req, silenceEnds := held.node, held.ctx, Errand{Request: held.req}, s.silenceEnds()
		s.mu.Unlock()
		node.probe(ctx, &req, spare)
		pause(req.interval(), silenceEnds)
		return true
	}
	due, wait := s.takeDue(now)
	if len(due) == 0 {
		s.rest(now, wait)
		s.mu.Unlock()
		return false
	}
	s.mu.Unlock()
	if !retryAll(due) {
		time.Sleep(minBackoff) // each further release would make the client dial again
	}
	return true
}

// heldBack returns a pending release that waits for the end of a silence, or nil. A Locker's only node receives each release
// at least once, because its key alone blocks other clients, and the program may exit before the silence ends. The caller
// holds mu.
func (s *Server) heldBack(now time.Time) *release {
	if len(s.releases) == 0 {
		return nil
	}
	first := s.releases[0]
	if !first.node.holdsBack(now, first.req.Limits.Timeout) {
		return nil
	}
	if slices.ContainsFunc(s.releases, func(r *release) bool { return r.node.Only && r.backoff == 0 }) {
		return nil
	}
	return first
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
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	}
}

// dismissUsers ends the task of each Node that has no work left, so that Close does not wait for the work of other
// Lockers. The caller holds mu, and is not sending a release.
func (s *Server) dismissUsers() {
	for _, n := range s.users {
		n.listed = false
	}
	for _, r := range s.releases {
		r.node.listed = true
	}
	s.users = slices.DeleteFunc(s.users, func(n *Node) bool {
		if !n.listed {
			n.background.End()
		}
		return !n.listed
	})
}

// rest records that the goroutine ends. The next release is due after the given time, which is 0 if there is none. The
// caller holds mu.
func (s *Server) rest(now time.Time, wait time.Duration) {
	s.running = false
	if wait > 0 {
		s.runAfter(now, wait)
	}
}
