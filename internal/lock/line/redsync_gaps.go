package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
)

// Clients of redsync only poll. If other clients always hand a busy lock to the next client in the wait queue, clients
// of redsync never find the lock free. These rules prevent that:
//
//   - In the first 100 ms of every 2.5 s, calls with waitRules.YieldsToPollers leave a contended lock free for other clients. By
//     default, a call of redsync polls during about two of these periods before it fails.
//   - If a client that only polls holds the lock, calls with waitRules.YieldsToPollers leave the queues and poll like redsync for
//     the next minute, which gives every client the same chance to acquire the lock.
//   - If a client of redsync holds the lock, other calls stay in the queues, but poll there for the next minute. The lock
//     is then mostly released without a reservation. These calls must not leave the queues, because processes that have
//     not seen that holder would starve them.
const (
	freeEvery = 2500 * time.Millisecond
	freeFor   = 100 * time.Millisecond // clients of redsync poll every 50 to 250 ms
	pollerTTL = time.Minute
)

// handsOver is called before a release with waitRules.YieldsToPollers. It reports whether the release should hand the lock to the
// next client in the wait queue, or else leave it free. hasSuccessor tells whether the holder has seen such a client.
func (l *Line) handsOver(name string, hasSuccessor bool) bool {
	now := time.Now()
	end := afterFree(now)
	inGap := end.After(now)
	if inGap && hasSuccessor {
		l.observations().record(name, func(o *observation) { o.gap = period{end} })
	}
	return !inGap && !l.polled(name)
}

// afterFree returns the earliest time at which a call with waitRules.YieldsToPollers is allowed to acquire a contended lock. The
// result is never before t.
func afterFree(t time.Time) time.Time {
	if since := time.Duration(t.UnixNano()) % freeEvery; since < freeFor {
		return t.Add(freeFor - since)
	}
	return t
}

// nextGap returns the start of the first gap that ends after t. If t is in a gap, the result is not after t.
func nextGap(t time.Time) time.Time {
	sinceEnd := time.Duration(t.Add(-freeFor).UnixNano()) % freeEvery // of the previous gap
	return t.Add(freeEvery - freeFor - sinceEnd)
}

// waitOutGap blocks a call with waitRules.YieldsToPollers during the short, recurring period in which the lock is left to polling
// clients. It does so only if other calls are known to wait for this lock, and if the call can wait until the period
// ends. It returns false if ctx has ended or the Locker was closed meanwhile.
func (q *queued) waitOutGap(ctx context.Context) bool {
	end := afterFree(time.Now())
	inDemand := q.call.waited() || q.redsync.leftFree()
	if !q.rules.YieldsToPollers || !inDemand || q.tries.end().Before(end) {
		return true
	}
	if time.Now().Before(end) && len(q.nodes.All) > 1 {
		q.release(ctx, false) // the keys of a split vote would block the polling clients
	}
	return pause(ctx, q.line.closed, time.Until(end))
}

// leftFree reports whether the lock is in a gap of this process.
func (c compat) leftFree() bool { return c.line.observations().of(c.rules.Name).gap.lasts() }

// outsideGap returns when a call in the wait queues sends a request that is due at t.
func (c compat) outsideGap(t time.Time) time.Time {
	if c.rules.YieldsToPollers {
		return afterFree(t)
	}
	return t
}

// meetsGap reports whether a call in the wait queues would postpone a request that is due after the given delay.
func (c compat) meetsGap(delay time.Duration) bool {
	due := time.Now().Add(delay)
	return c.outsideGap(due).After(due)
}

// recordPoller checks whether the answers in t show that the lock is held by a client that polls instead of using wait
// queues. If so, it records this fact for the duration pollerTTL. A call with waitRules.YieldsToPollers takes each value of another
// library for such a client, because programs can generate the values of redsync themselves.
func (c compat) recordPoller(t *round.Tally) {
	for _, a := range t.Answers {
		if a.Owner == protocol.ReadersMarker {
			continue
		}
		if owner.IsRedsync(a.Owner) || (c.rules.YieldsToPollers && a.Owner != "" && !owner.IsOurs(a.Owner)) {
			c.line.observations().record(c.rules.Name, func(o *observation) { o.polled = periodOf(pollerTTL) })
		}
	}
}

// polled reports whether a client that only polls has held the lock in the last minute.
func (l *Line) polled(name string) bool { return l.observations().of(name).polled.lasts() }

// besidePoller is like [Line.polled] for the lock of the call.
func (c compat) besidePoller() bool { return c.line.polled(c.rules.Name) }
