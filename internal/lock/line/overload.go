package line

import (
	"sync"
	"time"
)

// A fair queue serves the call that has waited longest. If the lock is overloaded, that call is about to miss its
// deadline, so no call finishes in time. A process notices this when one of its calls misses its deadline. For a while,
// calls with similar time limits are then "pressed": they are served while they have time left, and not in the order of
// arrival. All other calls are "unpressed", and keep their order. [lockQueue] chooses between the two sorts.
//
// A caller that hangs up counts as a missed deadline: see [Line.spanOf].
const (
	// An overload lasts for calm, plus one time limit, after the latest miss.
	calm = 2 * time.Second

	// Serving out of order can itself cause misses. So after maxOverload, plus one time limit, the process tries the
	// order of arrival again.
	maxOverload = 8 * time.Second

	// maxShare is how many unpressed calls of other processes the pressed calls of one process count as.
	maxShare = 4

	// A release counts as caused by the deadline if it follows that deadline within the time limit divided by
	// overrunDivisor. Work that stops at the deadline is that prompt, whereas other work ends at any time. The value
	// affects only the order of waiting calls.
	overrunDivisor = 50
)

// An overload is a period in which the calls for one lock miss their deadlines. The zero value presses no call.
type overload struct {
	start, until time.Time
	limit        time.Duration // the longest time limit that a call has missed
	hangUp       time.Duration // how long the latest caller that has hung up had stayed, or 0

	// since is how long the pressed calls have waited as a group. They count as waiting that long in the queues of the nodes.
	// Otherwise, none of them would stay there long enough to get past the unpressed calls of other processes.
	since time.Time
}

// presses reports whether the call is pressed.
func (o overload) presses(s Span) bool {
	if s.deadline.IsZero() || !s.since.Before(o.until) || s.misjudged() {
		return false
	}
	return s.guessed || s.limit()/2 <= o.limit
}

// afterMiss returns the overload after the call has missed its deadline, or its caller has hung up.
func (o overload) afterMiss(s Span, now time.Time) overload {
	if !s.since.Before(o.until) {
		o = overload{start: now, since: s.since}
	}
	if s.missed(now) {
		o.limit = max(o.limit, s.limit())
	} else {
		o.hangUp = now.Sub(s.since)
	}
	o.until = earliest(now.Add(calm), o.start.Add(maxOverload)).Add(o.longest())
	return o
}

// afterTurn returns the overload after a pressed call has acquired the lock, while the given number of them still waits.
func (o overload) afterTurn(waiting int, now time.Time) overload {
	o.since = o.since.Add(now.Sub(o.since) / time.Duration(min(1+waiting, maxShare)))
	return o
}

// over reports whether the deadlines of all pressed calls have passed.
func (o overload) over(now time.Time) bool { return now.Sub(o.until)/2 > o.longest() }

func (o overload) longest() time.Duration { return max(o.limit, o.hangUp) }

// overloads contains the overload of each lock name. The zero value is ready for use.
type overloads struct {
	mu     sync.Mutex
	byName map[string]overload // guarded by mu
	kept   int                 // the size of byName after its latest cleanup; guarded by mu
}

func (all *overloads) of(name string) overload {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byName[name]
}

// recordMiss records that a call has missed its deadline because it had to wait.
func (all *overloads) recordMiss(name string, s Span) {
	all.mu.Lock()
	defer all.mu.Unlock()
	now := time.Now()
	if len(all.byName) >= 2*all.kept {
		current := make(map[string]overload)
		for name, o := range all.byName {
			if !o.over(now) {
				current[name] = o
			}
		}
		all.byName, all.kept = current, len(current)
	}
	all.byName[name] = all.byName[name].afterMiss(s, now)
}

// recordTurn records that a pressed call has acquired the lock: see [overload.afterTurn].
func (all *overloads) recordTurn(name string, waiting int) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if o, ok := all.byName[name]; ok {
		all.byName[name] = o.afterTurn(waiting, time.Now())
	}
}

// overloads returns the overloads of the Locker, which has at least one node.
func (l *Line) overloads() *overloads { return l.queue.overloads }

// finished is called when a call that has waited releases the lock, which it has held for the given time. Work that
// stops at the deadline frees the lock early, so under overload, it can happen that each call acquires the lock just in
// time, and none finishes. This counts as a miss if the call has spent most of its time waiting. A release long after the
// deadline is no miss: the deadline may have limited only the wait.
//
// Many programs always cancel their context before the release. A cancellation therefore counts only if the caller of an
// earlier holder has outlived its lock. A cancellation just after the acquisition never counts: that context has limited
// only the wait.
func (l *Line) finished(name string, s Span, held time.Duration) {
	now := time.Now()
	seen := l.observations()
	mostlyWaited := held < now.Sub(s.since)/2
	switch {
	case s.missed(now):
		if now.Sub(s.deadline) <= s.limit()/overrunDivisor && mostlyWaited {
			l.overloads().recordMiss(name, s)
		}
	case !s.ended():
		seen.amend(name, func(o *observation) {
			o.outlived = true
			o.hungUpAt = time.Time{}
		})
	case s.hungUp(now) && mostlyWaited && seen.of(name).outlived:
		if s.sawWork(held) && l.recordHangUp(name, s) {
			seen.amend(name, func(o *observation) { o.outlived = false })
		}
	default:
		seen.amend(name, func(o *observation) { o.hungUpAt = time.Time{} })
	}
}

// recordHangUp records that a caller has hung up, and reports whether that counts as a miss. A single impatient caller
// says nothing about the others, so an overload begins only with two hang-ups in a row.
func (l *Line) recordHangUp(name string, s Span) bool {
	var previous time.Time
	l.observations().record(name, func(o *observation) {
		previous = o.hungUpAt
		o.hungUpAt = time.Now()
	})
	inARow := s.since.Before(previous.Add(calm))
	if !inARow && !s.guessed {
		return false
	}
	l.overloads().recordMiss(name, s)
	return true
}

// earliest returns the earliest of the times that are not zero, or the zero time.
func earliest(times ...time.Time) (first time.Time) {
	for _, t := range times {
		if first.IsZero() || (!t.IsZero() && t.Before(first)) {
			first = t
		}
	}
	return first
}
