// Package move tells whether clients can finish their move to other servers. It changes nothing.
//
// A move must wait for exposed holders, and for clients whose list of servers might conflict with the new one.
//
// A holder is exposed if it holds a lock on the previous servers, but its keys would not exclude a client of the new
// servers for as long. A server that fails counts against the move: a previous one might have any key, and a new one has
// none.
package move

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/protocol"
)

// While a lock changes hands, its keys reach and leave the servers at different times, so any holder can look exposed
// for a moment. It counts only if it stays exposed in each look for the duration settling.
const (
	settling = 500 * time.Millisecond // longer than protocol.Reservation
	interval = 50 * time.Millisecond  // the pause between two looks
	maxLooks = 30                     // ends the search for a lock that keeps changing hands
)

// concurrentLooks is how many locks are read at a time. The smallest connection pool of go-redis has this size.
const concurrentLooks = 10

// Check looks for exposed holders among the named locks and all locks of redlatch, for a move from c.Previous to c. A name
// that ends in * is a prefix. If ctx ends, Check returns early, and its result is meaningless.
func Check(ctx context.Context, c *servers.Configuration, names []string) Result {
	previous, next := newSide(c.Previous), newSide(c)
	registered := previous.registrations(ctx)
	found := previous.find(ctx, names)
	suspects := make([]*suspect, len(found.keys))
	for i, key := range found.keys {
		suspects[i] = &suspect{name: key}
	}
	follow(ctx, previous, next, suspects)

	r := Result{previous: previous, next: next, names: names, registered: registered, hiddenPermits: found.hidden, unmatched: found.unmatched, onlyNamed: found.partial}
	for _, s := range suspects {
		if s.seen {
			r.unmatched = slices.DeleteFunc(r.unmatched, func(name string) bool { return name == s.name })
		}
		if s.left > 0 {
			r.locks = append(r.locks, exposedLock{s.name, s.left})
		}
		if s.endless {
			r.endless = append(r.endless, s.name)
		}
	}
	slices.SortStableFunc(r.locks, func(a, b exposedLock) int { return cmp.Compare(b.left, a.left) })
	return r
}

// follow looks at the suspects until each is decided, or has had maxLooks.
func follow(ctx context.Context, previous, next *side, suspects []*suspect) {
	open := slices.Clone(suspects)
	for range maxLooks {
		lookAtAll(ctx, previous, next, open)
		open = slices.DeleteFunc(open, (*suspect).decided)
		if len(open) == 0 {
			return
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return
		}
	}
}

// lookAtAll looks once at each suspect.
func lookAtAll(ctx context.Context, previous, next *side, suspects []*suspect) {
	var all sync.WaitGroup
	for first := range concurrentLooks {
		all.Go(func() {
			for i := first; i < len(suspects) && ctx.Err() == nil; i += concurrentLooks {
				suspects[i].look(ctx, previous, next)
			}
		})
	}
	all.Wait()
}

// A suspect is a lock that might have an exposed holder.
type suspect struct {
	name    string
	since   map[holder]time.Time // the exposed holders of the latest look, and when each was first seen to be exposed
	left    time.Duration        // if a holder has stayed exposed, the time until its lock expires
	endless bool                 // the key has no expiry
	seen    bool                 // a look has found the key on a previous server
}

// decided reports whether s needs no further look.
func (s *suspect) decided() bool { return len(s.since) == 0 || s.left > 0 }

// look reads the lock, and records its exposed holders. It reads the new servers last, so that a renewal in between
// cannot make their keys seem to expire first.
func (s *suspect) look(ctx context.Context, previous, next *side) {
	start := time.Now()
	old := previous.read(ctx, s.name)
	current := next.read(ctx, s.name)
	end := time.Now()

	s.seen = s.seen || len(old.keys) > 0
	earlier := s.since
	s.since = make(map[holder]time.Time)
	for h, left := range old.holders() {
		if left == protocol.NoExpiry {
			s.endless = true
			continue
		}
		if current.protects(h, left-end.Sub(start)) { // the keys have aged between the two reads
			continue
		}
		s.since[h] = cmp.Or(earlier[h], end)
		if start.Sub(s.since[h]) >= settling {
			s.left = max(s.left, left)
		}
	}
}
