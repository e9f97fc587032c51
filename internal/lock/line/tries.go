package line

import (
	"math"
	"time"
)

// tries counts the tries of a call. A try is the end of a retry delay, whether or not the goroutine then sends a request.
// Requests for other reasons do not count.
type tries struct {
	current int
	limit   int
	until   time.Time // when the last try is due, because of MaxWait
	due     time.Time // when the next try is due; zero if its delay has not begun

	padding time.Duration // how much longer than its retry delay the latest request was put off: see [waiter.saved]

	// observable means that the user can tell how many tries there were. Otherwise, tries without a request are left out.
	observable bool
}

func newTries(s *waitRules) tries {
	t := tries{current: 1, limit: s.Tries, until: s.Span.since.Add(s.MaxWait), observable: s.Tries != math.MaxInt || s.CustomDelays}
	t.count(time.Now())
	return t
}

// count reports whether a retry delay has ended, and then counts a try.
func (t *tries) count(now time.Time) bool {
	switch {
	case !now.Before(t.until):
		t.current = t.limit
	case t.isDue(now):
		t.current++
	default:
		return false
	}
	t.due = time.Time{}
	return true
}

// isDue reports whether a retry delay has ended.
func (t *tries) isDue(now time.Time) bool { return !t.due.IsZero() && !now.Before(t.due) }

// isLast reports whether the call fails if its next request does not lead to the lock.
func (t *tries) isLast() bool { return t.current >= t.limit }

// over reports whether the call may not wait any longer.
func (t *tries) over() bool { return t.isLast() || !time.Now().Before(t.until) }

// outlasts reports whether the call is sure to keep trying for longer than d.
func (w *waiter) outlasts(d time.Duration) bool {
	t := &w.tries
	hasTime := time.Until(earliest(t.until, w.Span.deadline)) > d
	hasTries := t.limit-t.current > int(d/max(w.ShortestDelay, 1))
	return hasTime && hasTries
}

// nextTry begins the retry delay if needed, and returns when the next try is due. The argument tells whether that try
// will send a request.
func (w *waiter) nextTry(sends bool) time.Time {
	t := &w.tries
	switch {
	case !sends && !t.observable:
		t.due = time.Time{}
	case !t.due.IsZero():
	case sends:
		t.padding = min(w.saved(1), t.padding+paddingStep)
		t.due = time.Now().Add(w.lock.WaitingDelay(t.current)).Add(t.padding)
	default: // a delay of 0 without a request would be a busy loop
		t.due = time.Now().Add(max(w.lock.WaitingDelay(t.current), minPoll)).Add(w.saved(2))
	}
	return earliest(t.due, t.until)
}
