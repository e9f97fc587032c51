package memory

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/waitqueue"
)

// Queues returns all wait queues, keyed by lock name. A wait queue is a list of the values of the
// waiting clients, in order. Clients that wait for a permit of the lock, or have an offer, come last.
func (n *Node) Queues() map[string][]string {
	n.mu.Lock()
	defer n.mu.Unlock()
	queues := make(map[string][]string)
	for name, queue := range n.queues {
		for _, p := range queue {
			queues[name] = append(queues[name], p.Value)
		}
	}
	for name, permits := range n.permits {
		for _, t := range slices.Concat(slices.Collect(maps.Values(permits.Offers)), permits.Waiting) {
			queues[name] = append(queues[name], t.Value)
		}
	}
	return queues
}

// inQueue lets a function change the wait queue of a lock. The caller holds mu.
func (n *Node) inQueue(name string, now time.Time, change func(*waitqueue.Queue, waitqueue.Server)) {
	q := n.queues[name]
	change(&q, n.server(now))
	switch {
	case len(q) == 0:
		delete(n.queues, name)
	case n.queues == nil:
		n.queues = map[string]waitqueue.Queue{name: q}
	default:
		n.queues[name] = q
	}
}

// server returns the node as a wait queue sees it. The caller holds mu.
func (n *Node) server(now time.Time) waitqueue.Server {
	return waitqueue.Server{Now: now, Publish: n.publish, Subscribed: func(inbox string) bool { return n.inboxes[inbox] != nil }}
}

// publish sends a message, and returns the number of receivers. The caller holds mu.
func (n *Node) publish(inbox, value string) int {
	in := n.inboxes[inbox]
	if in == nil {
		return 0
	}
	in.put(value)
	return 1
}

// handOver hands the lock to a waiting client. It returns false if no client receives the lock.
// The caller holds mu.
func (n *Node) handOver(req protocol.Request, now time.Time) (handed bool) {
	if len(n.queues[req.Name]) == 0 {
		return false
	}
	n.inQueue(req.Name, now, func(q *waitqueue.Queue, s waitqueue.Server) {
		next := q.HandOver(s, req)
		if handed = next.Value != ""; handed {
			n.set(req.Name, next.Value, now.Add(next.TTL))
		}
	})
	return handed
}

// deferToFirst reserves a free lock for the first waiting client if req asks for that, and returns the results of find. The
// caller holds mu.
func (n *Node) deferToFirst(req protocol.Request, now time.Time) (key, bool) {
	n.inQueue(req.Name, now, func(q *waitqueue.Queue, s waitqueue.Server) {
		if first := q.Defer(s, req); first != "" {
			n.set(req.Name, first, now.Add(protocol.Reservation))
		}
	})
	return n.find(req.Name, now)
}

// retain handles a Release that has RetainAs set, which keeps the key instead of deleting it. The
// caller holds mu.
func (n *Node) retain(req protocol.Request, k key, now time.Time) protocol.Answer {
	a, shortened := protocol.Answer{State: protocol.Yes, Retained: true}, false
	switch k.value {
	case req.Value:
		n.set(req.Name, req.RetainAs, ends(req, now))
		shortened = ends(req, now).Before(k.ends)
	case req.RetainAs: // an earlier attempt has already changed the key's value
	case "":
		a = protocol.Answer{State: protocol.Absent}
	default:
		a = protocol.Answer{State: protocol.Other}
	}
	n.inQueue(req.Name, now, func(q *waitqueue.Queue, s waitqueue.Server) {
		if req.Again && q.Withdraw(req) || shortened {
			q.Notify(s)
		}
	})
	return a
}

// Listen is called by a Locker.
func (n *Node) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	in := &mailbox{full: make(chan struct{}, 1)}
	n.mu.Lock()
	if err := ctx.Err(); err != nil { // a later call might already use the inbox
		n.mu.Unlock()
		return err
	}
	if n.inboxes == nil {
		n.inboxes = make(map[string]*mailbox)
	}
	n.inboxes[inbox] = in
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.inboxes[inbox] == in {
			delete(n.inboxes, inbox)
		}
	}()
	up()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-in.full:
			for _, value := range in.take() {
				handed(value)
			}
		}
	}
}

// A mailbox buffers the messages of one subscription until Listen delivers them.
type mailbox struct {
	full chan struct{} // signals that there are values

	mu     sync.Mutex
	values []string // guarded by mu
}

func (b *mailbox) put(value string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.values = append(b.values, value)
	select {
	case b.full <- struct{}{}:
	default:
	}
}

func (b *mailbox) take() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	values := b.values
	b.values = nil
	return values
}
