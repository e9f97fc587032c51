package redlatch

import (
	"context"
	"sync"
	"time"
	"weak"

	"github.com/redlatch/redlatch/internal/health"
	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/internal/lock/tasks"
)

// logEvery is the minimum time between two log lines for the same kind of event. It applies to events that can recur on
// every call while a server is failing.
const logEvery = 10 * time.Second

// lastLineTimeout is how long Close waits for a logger that writes a delayed line.
const lastLineTimeout = 2 * time.Second

type logTimersKey struct{}

// withLogTimers adds the timers of a Locker to the context of a NodeFailed or NodeRecovered event.
func withLogTimers(ctx context.Context, timers *tasks.Timers) context.Context {
	return context.WithValue(ctx, logTimersKey{}, timers)
}

// logTimersOf returns what withLogTimers has added. If the program has passed the event on with another context, it returns
// timers that are never closed.
func logTimersOf(ctx context.Context) *tasks.Timers {
	if timers, ok := orBackground(ctx).Value(logTimersKey{}).(*tasks.Timers); ok {
		return timers
	}
	return new(tasks.Timers)
}

// A throttle limits how often one kind of event is logged.
type throttle struct {
	next    time.Time // when the next line is allowed
	skipped int       // the number of events that were left out since the last line
}

// allow reports whether to log an event now, and how many events were left out since the last line.
func (t *throttle) allow() (skipped int, ok bool) {
	now := time.Now()
	if now.Before(t.next) {
		t.skipped++
		return 0, false
	}
	skipped = t.skipped
	*t = throttle{next: now.Add(logEvery)}
	return skipped, true
}

// A throttledLog limits the lines for events that can recur on every call. It holds no mutex while it writes, so that a
// slow logger delays only the call that logs.
type throttledLog struct {
	eventLog
	nodes sync.Map // from Event.Node to *nodeLog

	mu                     sync.Mutex
	degraded, extendFailed throttle // guarded by mu
}

// handle implements [Hook].
func (l *throttledLog) handle(ctx context.Context, e Event) {
	switch e.Kind {
	case Degraded:
		l.writeThrottled(ctx, e, &l.degraded)
	case ExtendFailed:
		l.writeThrottled(ctx, e, &l.extendFailed)
	case NodeFailed, NodeRecovered:
		n, _ := l.nodes.LoadOrStore(e.Node, &nodeLog{eventLog: l.eventLog})
		n.(*nodeLog).handle(ctx, e)
	default:
		l.write(ctx, e, 0)
	}
	for _, n := range l.nodes.Range { // any call can find that a server has changed its state
		n.(*nodeLog).correct(ctx)
	}
}

// writeThrottled logs e if t allows that.
func (l *throttledLog) writeThrottled(ctx context.Context, e Event, t *throttle) {
	if !l.enabled(ctx, e) {
		return
	}
	l.mu.Lock()
	skipped, ok := t.allow()
	l.mu.Unlock()
	if ok {
		l.write(ctx, e, skipped)
	}
}

// A nodeLog writes the lines about one server. Its last line shows the server's state, after logEvery at the latest.
// A closed Locker cannot delay a line, so the nodeLog writes that line early. It does so at most once within logEvery, and leaves
// further corrections to later events.
type nodeLog struct {
	eventLog

	// mu guards the fields below.
	mu                sync.Mutex
	failed, recovered throttle
	early             throttle                   // for lines that cannot be delayed; a program may close a Locker for each request
	timers            *tasks.Timers              // those of the Locker that has reported the latest event
	latest            Event                      // describes the latest known state
	health            weak.Pointer[health.State] // nil if only the events are known, or the Redis client is gone
	shown             EventKind                  // the kind of the last line; 0 before the first one
	showsPause        bool                       // that line is about the pause after a restart or a failover
	writing           bool                       // a goroutine writes a line, and then calls correct
	delayed           bool                       // a timer will call correct
}

// handle logs a NodeFailed or NodeRecovered event.
func (n *nodeLog) handle(ctx context.Context, e Event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.latest = e
	n.health = weak.Make(health.FromContext(ctx))
	n.timers = logTimersOf(ctx)
	if restart.PauseOf(e.Err) != nil && !n.showsPause { // the line about the outage has usually just used up the limit
		n.failed.next = time.Time{}
	}
	if n.enabled(ctx, e) {
		n.writeLatest(ctx)
	}
}

// correct logs the server's state if the last line is no longer true.
func (n *nodeLog) correct(ctx context.Context) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for !n.writing && n.isOutdated() && n.enabled(ctx, n.latest) {
		t := n.throttleOfLatest()
		if wait := time.Until(t.next); wait > 0 {
			if n.correctAfter(wait) {
				return
			}
			if _, ok := n.early.allow(); !ok {
				return
			}
			t.next = time.Time{}
		}
		n.writeLatest(ctx)
	}
}

// isOutdated updates n.latest, and reports whether the last line contradicts it. The caller holds mu.
func (n *nodeLog) isOutdated() bool {
	if state := n.health.Value(); state != nil {
		n.latest.Kind = NodeFailed
		n.latest.Err = state.Failure()
		if n.latest.Err == nil {
			n.latest.Kind = NodeRecovered
		}
	}
	return n.shown != 0 && n.shown != n.latest.Kind
}

// correctAfter calls correct later, because an idle program has no further event. It returns false if the Locker is
// closed. The caller holds mu.
func (n *nodeLog) correctAfter(wait time.Duration) bool {
	if n.delayed {
		return true
	}
	n.delayed = n.timers.AfterFunc(wait, func() {
		n.mu.Lock()
		n.delayed = false
		n.mu.Unlock()
		n.correct(context.Background()) // the call is over, and a framework may have reused its context
	})
	return n.delayed
}

// writeLatest logs n.latest if its throttle allows that. The caller holds mu, which is unlocked during the write.
func (n *nodeLog) writeLatest(ctx context.Context) {
	e, t := n.latest, n.throttleOfLatest()
	if n.writing { // a second line could overtake the first
		t.skipped++
		return
	}
	skipped, ok := t.allow()
	if !ok {
		return
	}
	if e.Kind == NodeRecovered {
		n.failed.next = time.Time{} // the next failure must correct this line at once
	}
	n.shown = e.Kind
	n.showsPause = restart.PauseOf(e.Err) != nil
	n.writing = true
	n.mu.Unlock()
	defer func() { // even if the logger panics
		n.mu.Lock()
		n.writing = false
	}()
	n.write(ctx, e, skipped)
}

func (n *nodeLog) throttleOfLatest() *throttle {
	if n.latest.Kind == NodeRecovered {
		return &n.recovered
	}
	return &n.failed
}
