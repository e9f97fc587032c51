package line

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/driver/keepopen"
	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A subscriber is a Redis client that can receive notifications. All Lockers over the client share its subscription.
type subscriber struct {
	mu      sync.Mutex
	current *subscription // nil if there is none; guarded by mu
	rest    rest          // guarded by mu
}

// A rest is the state that a subscription passes to its successor if it ends before the idle timeout. A rest contains no
// timer or channel, because the successor might run in another bubble of package synctest.
type rest struct {
	since   time.Time // when the last goroutine stopped waiting
	inbox   string    // a request to leave a wait queue might still need this name
	backoff backoff
}

// A backoff spaces the attempts to subscribe.
type backoff struct {
	next  time.Time     // the earliest time of the next attempt
	delay time.Duration // the delay after that attempt, or 0 for minRetry

	refused bool // the latest attempt has shown that the node sends no notifications
}

// A subscription receives the notifications for all goroutines that wait through one client. It begins when a goroutine
// has to wait. It ends when the last goroutine has stopped waiting, or when all its Lockers are closed. If the driver
// allows it, a subscription stays open for ten seconds after the last wait, but not after its connection has broken.
type subscription struct {
	client *subscriber // its mu guards the fields below
	inbox  node.Inbox

	waiters   map[string]recipient // by the value of their claims
	lockers   int                  // how many Lockers have used the subscription, and are not closed
	idleSince time.Time            // when the last goroutine stopped waiting
	idleTimer *time.Timer          // calls endIfIdle
	staysOpen func() bool          // see [keepopen.While]; nil without a permission, and between the calls of Listen
	backoff   backoff
	reconnect context.CancelFunc // closes the current connection; nil unless the inbox is open

	stop context.CancelFunc // ends the subscription
	done chan struct{}      // closed when the connection is closed for good
}

// A notifiable is a goroutine that waits for a lock or a permit. Any goroutine may call its methods.
type notifiable interface {
	// notify is called when nodes have handed the lock to the goroutine, or have offered a permit to it.
	notify(n notice)

	// askAgain is called when notifications may have been lost.
	askAgain()
}

// A recipient is a waiter, and those of its nodes that use the subscription.
type recipient struct {
	waiter  notifiable
	nodes   quorum.Set
	booking uint64 // the number of the latest [protocol.Handoff]
}

const (
	// idleTimeout is how long the subscription lasts after the last goroutine has stopped waiting. The subscription
	// does not end at once, because another goroutine may soon begin to wait.
	idleTimeout = 10 * time.Second

	// idleCheck is how often an idle subscription checks whether its client is closed. Tests for leaked goroutines wait
	// only a few times as long.
	idleCheck = 100 * time.Millisecond

	// A broken subscription is renewed after minRetry. The delay doubles up to maxRetry, until a subscription has lasted
	// for the duration stable. If the node refuses the subscription, the delay is refusedRetry. If the node cannot
	// send notifications for another reason, the delay grows from minRetry to refusedRetry.
	minRetry     = 50 * time.Millisecond
	maxRetry     = 5 * time.Second
	stable       = time.Second
	refusedRetry = time.Minute
)

// inbox returns the name of the client's inbox, or "" if the client has had no subscription recently.
func (c *subscriber) inbox() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil {
		return c.recent().inbox
	}
	return c.current.inbox.Name
}

// refused reports whether the node has refused the client's latest subscription, and the next attempt is not due yet.
func (c *subscriber) refused() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.rest.backoff
	if c.current != nil {
		b = c.current.backoff
	}
	return b.refused && time.Now().Before(b.next)
}

// recent returns the rest of the previous subscription, or the zero value if that rest is outdated. The caller holds mu.
func (c *subscriber) recent() rest {
	if idle := time.Since(c.rest.since); idle < 0 || idle >= idleTimeout { // each bubble restarts the clock
		return rest{}
	}
	return c.rest
}

// subscribe begins a subscription. Its commands carry the values of ctx, in case the client's hooks require them. The
// caller holds mu.
func (c *subscriber) subscribe(ctx context.Context, l protocol.Listener, inbox string) {
	previous := c.recent()
	s := &subscription{client: c, waiters: make(map[string]recipient), backoff: previous.backoff, done: make(chan struct{})}
	s.inbox.Name = cmp.Or(previous.inbox, inbox)
	ctx, s.stop = context.WithCancel(keepopen.With(protocol.WithoutTestMessage(context.WithoutCancel(ctx)), s.keepOpen))
	c.current, c.rest = s, rest{}
	go s.listen(ctx, l, previous.backoff.next)
}

// keepOpen implements [keepopen.While].
func (s *subscription) keepOpen(open func() bool) {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	s.staysOpen = open
}

// add registers the waiter with the given value for the notifications of its node i. The caller holds mu.
func (s *subscription) add(w notifiable, value string, i int) {
	s.waiters[value] = recipient{waiter: w, nodes: s.waiters[value].nodes.With(i)}
	if s.idleTimer != nil {
		s.idleTimer.Stop()
	}
}

// remove unregisters the waiter with the given value.
func (s *subscription) remove(value string) {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	delete(s.waiters, value)
	if len(s.waiters) == 0 {
		s.idleSince = time.Now()
		s.endIfIdle()
	}
}

// endIfIdle ends the subscription if no goroutine waits, unless the subscription may stay open. The caller holds mu.
func (s *subscription) endIfIdle() {
	if len(s.waiters) > 0 || s.client.current != s {
		return
	}
	left := idleTimeout - time.Since(s.idleSince)
	if s.staysOpen == nil || left <= 0 {
		s.client.rest = rest{s.idleSince, s.inbox.Name, s.backoff}
		s.end()
		return
	}
	if s.idleTimer == nil {
		s.idleTimer = time.AfterFunc(idleCheck, s.checkClient)
	}
	s.idleTimer.Reset(min(left, idleCheck))
}

// checkClient ends an idle subscription if its client is closed, or if the idle timeout has passed.
func (s *subscription) checkClient() {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	if len(s.waiters) == 0 && s.staysOpen != nil && !s.staysOpen() {
		s.staysOpen = nil
	}
	s.endIfIdle()
}

// leave is called when a Locker is closed. It reports whether the subscription has ended.
func (s *subscription) leave() bool {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	if s.lockers--; s.lockers == 0 {
		s.end()
	}
	return s.client.current != s
}

// end ends the subscription. The caller holds mu.
func (s *subscription) end() {
	if s.client.current != s {
		return
	}
	s.client.current = nil
	s.stop()
	s.setOpen(nil)
	if s.idleTimer != nil {
		s.idleTimer.Stop()
	}
}

// listen receives notifications from the given time until ctx ends.
func (s *subscription) listen(ctx context.Context, l protocol.Listener, next time.Time) {
	defer close(s.done)
	for {
		if wait := time.Until(next); wait > 0 && !pause(ctx, nil, wait) {
			return
		}
		var up time.Time
		once, cancel := context.WithCancel(ctx)
		err := l.Listen(once, s.inbox.Name, func() {
			up = time.Now()
			s.client.mu.Lock()
			defer s.client.mu.Unlock()
			if s.client.current == s {
				s.setOpen(cancel)
			}
		}, s.dispatch)
		cancel()
		s.lost()
		if ctx.Err() != nil {
			return
		}
		next = s.backOff(err, !up.IsZero() && time.Since(up) >= stable)
	}
}

// backOff is called when Listen has failed. It returns the time of the next attempt. The subscription cannot notice a
// closed client until then, so it does not stay open.
func (s *subscription) backOff(err error, wasStable bool) time.Time {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	delay, longest := s.backoff.delay, maxRetry
	if delay == 0 || wasStable {
		delay = minRetry
	}
	refused := errors.Is(err, protocol.ErrNoNotifications)
	if refused {
		longest = refusedRetry
		if request.Refused(err) {
			delay = refusedRetry
		}
	}
	s.backoff = backoff{next: time.Now().Add(delay), delay: min(2*delay, longest), refused: refused}
	s.staysOpen = nil
	s.endIfIdle()
	return s.backoff.next
}

// lost is called when the connection has ended, or when a server has reported that it has no subscription to the inbox.
// In the second case, the client now talks to a different server, for example after a failover.
func (s *subscription) lost() {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	if s.reconnect != nil {
		s.reconnect()
		s.setOpen(nil)
	}
}

// setOpen records the function that closes the connection, or nil if there is no connection. Whenever the inbox opens or
// closes, all waiters ask the nodes again, because notifications may have been lost. The new requests also tell the nodes
// whether the waiters receive notifications. The caller holds mu.
func (s *subscription) setOpen(reconnect context.CancelFunc) {
	s.reconnect = reconnect
	s.inbox.Tested.Store(false)
	s.inbox.Open.Store(reconnect != nil)
	for _, r := range s.waiters {
		r.waiter.askAgain()
	}
}

// dispatch is called when the server has handed a lock to a client, or has offered a permit. If this client has stopped
// waiting, there is nothing to do: it is already sending a request that passes the lock or the offer on to the next
// client.
func (s *subscription) dispatch(message string) {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	if r, ok := s.waiters[message]; ok {
		r.waiter.notify(notice{nodes: r.nodes, permit: lease.NoPermit})
	} else if offer, ok := protocol.ParseOffer(message); ok && s.waiters[offer.Value].waiter != nil {
		r = s.waiters[offer.Value]
		r.waiter.notify(notice{nodes: r.nodes, permit: offer.Permit})
	} else {
		s.dispatchHandoff(protocol.ParseHandoff(message))
	}
}

// dispatchHandoff passes h to its waiter, but only once. A Redis Cluster delivers a copy through each master. Each copy would
// cause a new request, which outdates the booking of the previous one. The caller holds mu.
func (s *subscription) dispatchHandoff(h protocol.Handoff) {
	r, waits := s.waiters[h.Value]
	if !waits || r.booking == h.Booking {
		return
	}
	r.booking = h.Booking
	s.waiters[h.Value] = r
	r.waiter.notify(notice{nodes: r.nodes, permit: lease.NoPermit, booking: h.Booking})
}
