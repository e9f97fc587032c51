package line

import (
	"cmp"
	"context"
	"crypto/rand"
	"sync"

	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// The subscriptions type connects the nodes of one Locker with the subscriptions of their clients. No subscription points
// back to the Locker, so an abandoned Locker is garbage.
type subscriptions struct {
	nodes   *round.Nodes
	clients []*Shared // one for each node

	mu     sync.Mutex
	uses   []use // one for each node, or nil until a goroutine waits; guarded by mu
	closed bool  // no new subscription may begin; guarded by mu
}

// A use is the part of a node in its client's subscription.
type use struct {
	client *subscriber   // nil if the node cannot send notifications
	joined *subscription // the latest subscription that counts the node in its field lockers, or nil
}

// add registers w for notifications. A node notifies w when it hands a lock to the client with the given value.
func (s *subscriptions) add(ctx context.Context, w notifiable, value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	if s.uses == nil {
		s.uses = make([]use, len(s.nodes.All))
		for i, n := range s.nodes.All {
			if _, ok := n.Pool.(protocol.Listener); ok {
				s.uses[i].client = &s.clients[i].subscriber
			}
		}
	}
	// If possible, all nodes use the same inbox, so that a release can name the same next client to each of them.
	inbox := ""
	for _, u := range s.uses {
		if u.client != nil && inbox == "" {
			inbox = u.client.inbox()
		}
	}
	for i, n := range s.nodes.All {
		u := &s.uses[i]
		if u.client == nil {
			continue
		}
		u.client.mu.Lock()
		if u.client.current == nil {
			inbox = cmp.Or(inbox, "redlatch-"+rand.Text())
			u.client.subscribe(ctx, n.Pool.(protocol.Listener), inbox)
		}
		if u.joined != u.client.current {
			u.joined = u.client.current
			u.joined.lockers++
			n.Inbox.Store(&u.joined.inbox)
		}
		u.joined.add(w, value, i)
		u.client.mu.Unlock()
	}
}

// remove unregisters the waiter with the given value.
func (s *subscriptions) remove(value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range s.uses {
		if u.joined != nil {
			u.joined.remove(value)
		}
	}
}

// refused reports whether so many nodes refuse subscriptions that the others are not a quorum.
func (s *subscriptions) refused() bool {
	var votes quorum.Votes
	for i, c := range s.clients {
		votes.Cast(i, !c.subscriber.refused())
	}
	return s.nodes.Rule.Judge(votes) == quorum.Lost
}

// lost is called when node i has reported that it has no subscription to the inbox.
func (s *subscriptions) lost(i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.uses != nil && s.uses[i].joined != nil {
		s.uses[i].joined.lost()
	}
}

// close prevents new subscriptions, and ends those that no other Locker uses. The background work of the Locker lasts
// until their connections are closed.
func (s *subscriptions) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	s.closed = true
	for _, u := range s.uses {
		if u.joined != nil && u.joined.leave() {
			s.nodes.Background.Go(func() { <-u.joined.done })
		}
	}
}
