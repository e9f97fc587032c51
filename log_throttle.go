package redlatch

import (
	"context"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/health"
)

// logEvery is the minimum time between two log lines for the same kind of event. It applies to events that can recur on
// every call while a server is failing.
const logEvery = 10 * time.Second

// A throttle limits how often one kind of event is logged.
type throttle struct {
	next    time.Time // when the next line is allowed
	skipped int       // the number of events that were left out since the last line
}

// A throttledLog logs the events that can recur on every call. Its last line about a server shows that server's state.
type throttledLog struct {
	eventLog

	// mu guards the fields below. It stays locked while a line is written, so that the lines keep their order.
	mu           sync.Mutex
	degraded     throttle
	extendFailed throttle
	nodes        map[int]*nodeLog // by Event.Node
}

// A nodeLog records the lines about one server.
type nodeLog struct {
	failed, recovered throttle

	shown   EventKind     // the kind of the last line
	latest  Event         // the latest NodeFailed event; without health, the latest event of either kind
	health  *health.State // the health of that event's server; nil if only the events are known
	delayed bool          // a timer will log a recovery that the throttle has left out
}

// handle implements [Hook].
func (l *throttledLog) handle(ctx context.Context, e Event) {
	if !e.recurs() {
		if l.mu.TryLock() { // do not wait for a slow logger: the goroutine that holds mu corrects the log too
			l.correctAndUnlock(ctx)
		}
		l.write(ctx, e, 0)
		return
	}
	l.mu.Lock()
	defer l.correctAndUnlock(ctx)
	switch e.Kind {
	case Degraded:
		l.writeThrottled(ctx, e, &l.degraded)
	case ExtendFailed:
		l.writeThrottled(ctx, e, &l.extendFailed)
	default:
		l.writeNode(ctx, e, l.follow(ctx, e))
	}
}

// recurs reports whether each call can cause an event like e while a server fails.
func (e *Event) recurs() bool { return e.ofNode() || e.Kind == Degraded || e.Kind == ExtendFailed }

// writeThrottled logs e if t and the logger's level allow that, and reports whether they do.
func (l *throttledLog) writeThrottled(ctx context.Context, e Event, t *throttle) bool {
	if !l.enabled(ctx, e) {
		return false
	}
	now := time.Now()
	if now.Before(t.next) {
		t.skipped++
		return false
	}
	l.write(ctx, e, t.skipped)
	*t = throttle{next: now.Add(logEvery)}
	return true
}

// follow records an event of a server, and returns that server's nodeLog.
func (l *throttledLog) follow(ctx context.Context, e Event) *nodeLog {
	n := l.nodes[e.Node]
	if n == nil {
		n = new(nodeLog)
		l.nodes[e.Node] = n
	}
	// The servers of different Lockers can have the same index. The recovery of one must not hide the failure of another.
	if e.Kind == NodeFailed || n.health == nil {
		n.latest = e
		n.health = health.FromContext(ctx)
	}
	return n
}

// writeNode logs an event of a server, within the limits of its throttle.
func (l *throttledLog) writeNode(ctx context.Context, e Event, n *nodeLog) {
	t := &n.failed
	if e.Kind == NodeRecovered {
		t = &n.recovered
	}
	if !l.writeThrottled(ctx, e, t) {
		return
	}
	n.shown = e.Kind
	if e.Kind == NodeRecovered {
		n.failed.next = time.Time{} // the next failure must correct this line at once
	}
}

// correctAndUnlock corrects the log of each server, and unlocks mu.
func (l *throttledLog) correctAndUnlock(ctx context.Context) {
	defer l.mu.Unlock()
	for _, n := range l.nodes {
		l.correct(ctx, n)
	}
}

// correct logs the state of a server if the last line about the server is no longer true.
func (l *throttledLog) correct(ctx context.Context, n *nodeLog) {
	e := n.current()
	if e.Kind == n.shown || !l.enabled(ctx, e) {
		return
	}
	wait := time.Until(n.recovered.next)
	if e.Kind == NodeFailed || wait <= 0 {
		l.writeNode(ctx, e, n)
		return
	}
	if n.delayed {
		return
	}
	n.delayed = true
	time.AfterFunc(wait, func() { // an idle program has no further event
		l.mu.Lock()
		n.delayed = false
		l.correctAndUnlock(context.Background()) // the call is over, and a framework may have reused its context
	})
}

// current returns an event that describes the server's present state.
func (n *nodeLog) current() Event {
	e := n.latest
	if n.health == nil {
		return e
	}
	e.Kind = NodeFailed
	e.Err = n.health.Failure()
	if e.Err == nil {
		e.Kind = NodeRecovered
	}
	return e
}
