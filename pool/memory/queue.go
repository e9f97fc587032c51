package memory

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A place is a client's entry in a wait queue.
type place struct {
	since time.Time
	inbox string // empty if the client polls
	value string
}

// Queues returns all wait queues, keyed by lock name. A wait queue is a list of the values of the
// waiting clients, in order.
func (n *Node) Queues() map[string][]string {
	n.mu.Lock()
	defer n.mu.Unlock()
	queues := make(map[string][]string)
	for name, queue := range n.queues {
		for _, p := range queue {
			queues[name] = append(queues[name], p.value)
		}
	}
	return queues
}

// next returns the string that identifies this client in Answer.Next.
func (p place) next() string { return p.inbox + " " + p.value }

// join adds a client to the wait queue, or updates the client's entry. It returns the value for
// Answer.Place. The caller holds mu.
func (n *Node) join(req pool.Request, now time.Time) int {
	p := place{now.Add(-req.Waited), "", req.Value}
	if req.Listens {
		p.inbox = req.Inbox
	}
	queue := n.queues[req.Name]
	if i := slices.IndexFunc(queue, func(o place) bool { return o.value == req.Value }); i >= 0 {
		queue[i].inbox = p.inbox
	} else {
		i, _ := slices.BinarySearchFunc(queue, p, func(a, b place) int { return cmp.Or(a.since.Compare(b.since), -1) })
		queue = slices.Insert(queue, i, p)
	}
	if n.queues == nil {
		n.queues = make(map[string][]place)
	}
	n.queues[req.Name] = queue
	if !req.Again {
		return pool.Joined
	}
	return n.placeOf(req)
}

// placeOf returns a client's place in the wait queue. First, it removes clients whose subscription
// has ended. For a subscribed client, the result is 1 if no other subscribed client is ahead of it.
// The caller holds mu.
func (n *Node) placeOf(req pool.Request) int {
	queue := slices.DeleteFunc(n.queues[req.Name], func(p place) bool {
		return p.inbox != "" && n.inboxes[p.inbox] == nil && p.value != req.Value
	})
	n.queues[req.Name] = queue
	at := slices.IndexFunc(queue, func(p place) bool { return p.value == req.Value })
	if req.Listens && !slices.ContainsFunc(queue[:at], func(p place) bool { return p.inbox != "" }) {
		return 1
	}
	return at + 1
}

// quit removes a client that has stopped waiting. If this client was the first in the wait queue,
// quit notifies the next client. The caller holds mu.
func (n *Node) quit(name, value string) {
	if queue := n.queues[name]; len(queue) > 1 && queue[0].value == value {
		if in := n.inboxes[queue[1].inbox]; in != nil {
			in.put(queue[1].value)
		}
	}
	n.leave(name, value)
}

// leave removes a client from the wait queue. The caller holds mu.
func (n *Node) leave(name, value string) {
	queue := slices.DeleteFunc(n.queues[name], func(p place) bool { return p.value == value })
	if len(queue) == 0 {
		delete(n.queues, name)
		return
	}
	n.queues[name] = queue
}

// handOver hands the lock to a waiting client. It chooses the client req.Next if this client is in
// the wait queue, or else the first client in the queue. It skips clients whose subscription has
// ended, and returns false if no client is left. The caller holds mu.
func (n *Node) handOver(req pool.Request, now time.Time) bool {
	for {
		queue := n.queues[req.Name]
		i := slices.IndexFunc(queue, func(p place) bool { return p.next() == req.Next })
		if i < 0 {
			i = 0
		}
		if len(queue) == 0 {
			return false
		}
		p := queue[i]
		n.leave(req.Name, p.value)
		if in := n.inboxes[p.inbox]; in != nil {
			in.put(p.value)
		} else if p.inbox != "" {
			continue
		}
		n.set(req.Name, p.value, now.Add(pool.Reservation))
		return true
	}
}

// retain handles a Release that has RetainAs set, which keeps the key instead of deleting it. The
// caller holds mu.
func (n *Node) retain(req pool.Request, k key, now time.Time) pool.Answer {
	notify := false
	if queue := n.queues[req.Name]; req.Again {
		notify = len(queue) > 0 && queue[0].value == req.Value
		n.leave(req.Name, req.Value)
	}
	a := pool.Answer{State: pool.Yes, Retained: true}
	switch k.value {
	case req.Value:
		n.set(req.Name, req.RetainAs, ends(req, now))
		notify = notify || ends(req, now).Before(k.ends)
	case req.RetainAs: // an earlier attempt has already changed the key's value
	case "":
		a = pool.Answer{State: pool.Absent}
	default:
		a = pool.Answer{State: pool.Other}
	}
	if notify {
		n.notify(req.Name)
	}
	return a
}

// notify sends a message to the first subscribed client in the queue. The caller holds mu.
func (n *Node) notify(name string) {
	for _, p := range n.queues[name] {
		if in := n.inboxes[p.inbox]; in != nil {
			in.put(p.value)
			return
		}
	}
}

// Listen implements [pool.Listener].
func (n *Node) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	in := &mailbox{full: make(chan struct{}, 1)}
	n.mu.Lock()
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
