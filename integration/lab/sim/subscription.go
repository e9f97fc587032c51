package sim

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A subscription delivers the notifications of a channel on a node to a client. Notifications can be lost, and arrive
// in order unless a fault delays or repeats them.
type subscription struct {
	client  *client
	node    int
	channel string
	key     uint64 // determines the delays and faults of the subscription
	sent    uint64 // the number of events sent so far

	open        bool                   // the node has the subscription; guarded by the world's mu
	lastArrival time.Duration          // when the latest event arrives; guarded by the world's mu
	events      chan subscriptionEvent // buffered, so that sending an event never blocks
}

// A subscriptionEvent informs the client that its subscription was confirmed, that it has ended (err), or that there is
// a notification (payload).
type subscriptionEvent struct {
	payload   string
	confirmed bool
	err       error
	key       uint64
}

// dialTimeout is how long a client waits for a connection.
const dialTimeout = time.Second

var _ protocol.Subscriber = (*link)(nil)

// Subscribe implements [protocol.Subscriber].
func (l *link) Subscribe(ctx context.Context, channel string, subscribed func(), message func(payload string)) error {
	sub := l.startSubscription(channel)
	defer func() {
		l.world.mu.Lock()
		defer l.world.mu.Unlock()
		sub.open = false
	}()
	dialTimer := time.NewTimer(dialTimeout + jitter(sub.key))
	defer dialTimer.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-dialTimer.C:
			return protocol.NotSent(errRefused)
		case e := <-sub.events:
			l.client.waitIfPaused(e.key)
			switch {
			case e.err != nil:
				return e.err
			case e.confirmed:
				dialTimer.Stop()
				subscribed()
			default:
				l.world.mu.Lock()
				l.client.notifiedAt = l.world.now()
				l.world.judge.handoffArrived(l, protocol.ParseHandoff(e.payload), l.world.now())
				l.world.mu.Unlock()
				message(e.payload)
			}
		}
	}
}

// startSubscription sends the command that begins a subscription.
func (l *link) startSubscription(channel string) *subscription {
	w, c := l.world, l.client
	w.mu.Lock()
	defer w.mu.Unlock()
	l.subscriptions++
	sub := &subscription{
		client: c, node: l.node, channel: channel, events: make(chan subscriptionEvent, 1024),
		key: mix(mix(w.s.seed, uint64(c.id)<<8|uint64(l.node)), 1<<40+l.subscriptions),
	}
	now := w.now()
	m := &message{key: sub.key, client: c, node: l.node} // never sent; used only to compute delays and faults
	latency := w.latency(m, now, 1)
	switch {
	case c.killed:
		w.push(event{at: now + latency, key: sub.key, kind: subscriptionEventArrives, subscription: sub, subscriptionEvent: subscriptionEvent{err: protocol.NotSent(errKilled)}})
	case w.down[l.node]:
		w.push(event{at: now + 2*latency, key: sub.key, kind: subscriptionEventArrives, subscription: sub, subscriptionEvent: subscriptionEvent{err: protocol.NotSent(errRefused)}})
	case w.affected(partition, m, now), w.affected(loseRequests, m, now):
	default:
		w.push(event{at: now + latency, key: sub.key, kind: subscriptionArrives, subscription: sub})
	}
	w.resetTimer()
	return sub
}

// subscribe handles a request to subscribe that reaches its node.
func (w *world) subscribe(sub *subscription, now time.Duration) {
	m := &message{key: sub.key, client: sub.client, node: sub.node}
	switch {
	case w.down[sub.node]:
		w.sendEvent(sub, subscriptionEvent{err: pool.ErrClosed}, now)
	case w.hung[sub.node] > 0:
		w.heldSubscriptions[sub.node] = append(w.heldSubscriptions[sub.node], sub)
	case w.affected(refuseSubscriptions, m, now):
		w.sendEvent(sub, subscriptionEvent{err: &pool.ServerError{Message: "NOPERM this user has no permissions to access one of the channels"}}, now)
	case w.affected(refuseCommands, m, now):
		w.sendEvent(sub, subscriptionEvent{err: &pool.ServerError{Message: "LOADING Redis is loading the dataset in memory"}}, now)
	default:
		sub.open = true
		w.subscriptions[sub.node] = append(w.subscriptions[sub.node], sub)
		w.sendEvent(sub, subscriptionEvent{confirmed: true}, now)
	}
}

// sendEvent sends an event to the subscribed client.
func (w *world) sendEvent(sub *subscription, e subscriptionEvent, now time.Duration) {
	sub.sent++
	e.key = mix(sub.key, sub.sent)
	m := &message{key: e.key, client: sub.client, node: sub.node}
	if e.err == nil && (w.affected(partition, m, now) || !e.confirmed && w.affected(loseNotifications, m, now)) {
		return
	}
	sub.lastArrival = max(sub.lastArrival+1, now+w.latency(m, now, 2))
	arrival := event{at: sub.lastArrival, key: e.key, kind: subscriptionEventArrives, subscription: sub, subscriptionEvent: e}
	if e.payload != "" {
		arrival.at += w.notificationDelay(slowNotifications, m, now)
		if delay := w.notificationDelay(repeatNotifications, m, now); delay > 0 {
			again := arrival
			again.at += delay
			again.subscriptionEvent.key = mix(e.key, 1)
			w.push(again)
		}
	}
	w.push(arrival)
}

// notificationDelay returns the delay that the faults of the given kind choose for m, or 0 if none of them affects m.
func (w *world) notificationDelay(k faultKind, m *message, now time.Duration) (d time.Duration) {
	for i := range w.s.faults {
		f := &w.s.faults[i]
		if f.kind == k && w.isActive(f, now) && f.affects(m.node) && f.hits(m) {
			w.countFault(k)
			d += time.Duration(uniform(m.key, 3000+uint64(f.part)) * float64(f.extent))
		}
	}
	return d
}

// publish sends a notification to those of the subscriptions that listen to a channel. It returns the number of
// receivers that the node counts.
func (w *world) publish(subscriptions []*subscription, channel, payload string, now time.Duration) int {
	for _, sub := range subscriptions {
		if sub.open && sub.channel == channel && !sub.client.killed {
			w.sendEvent(sub, subscriptionEvent{payload: payload}, now)
		}
	}
	return w.subscribers(subscriptions, channel)
}

// subscribers returns how many of the subscriptions listen to a channel, as far as the node can tell.
func (w *world) subscribers(subscriptions []*subscription, channel string) int {
	n := 0
	for _, sub := range subscriptions {
		listens := sub.open && sub.channel == channel && !sub.client.killed
		if listens && !w.affected(uncountedSubscribers, &message{key: sub.key, client: sub.client, node: sub.node}, w.now()) {
			n++
		}
	}
	return n
}

// closeSubscriptions closes the connections of a client's subscriptions on a node. If client is negative, it closes the
// subscriptions of all clients. It reports whether it has closed any subscription.
func (w *world) closeSubscriptions(node, client int, now time.Duration) (closed bool) {
	for _, sub := range w.subscriptions[node] {
		if sub.open && (client < 0 || sub.client.id == client) {
			sub.open, closed = false, true
			w.sendEvent(sub, subscriptionEvent{err: pool.ErrClosed}, now)
		}
	}
	return closed
}
