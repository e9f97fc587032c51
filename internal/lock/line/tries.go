package line

import (
	"math"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// tries counts the tries of a call. A try is the end of a retry delay, whether or not the goroutine then sends a request.
// Requests for other reasons do not count, and neither do the tries during the pause after a restart.
type tries struct {
	lock    *lease.Lock
	rules   *waitRules
	redsync compat
	until   time.Time    // when the last try is due, because of MaxWait
	pause   *serverPause // see call.pause

	current int
	due     time.Time     // when the next try is due; zero if its delay has not begun
	padding time.Duration // how much longer than its retry delay the latest request was put off: see [compat.padding]
}

func newTries(lock *lease.Lock, rules *waitRules, redsync compat, pause *serverPause) tries {
	t := tries{lock: lock, rules: rules, redsync: redsync, until: rules.Span.since.Add(rules.MaxWait), pause: pause, current: 1}
	t.count(time.Now(), true)
	return t
}

// count reports whether a retry delay has ended, and then counts a try. The parameter seated tells whether the goroutine has
// a seat.
func (t *tries) count(now time.Time, seated bool) bool {
	if !seated && t.isDue(now) && t.redsync.waitsOutStall(now) {
		t.due = now.Add(stallStep)
	}
	switch {
	case !now.Before(t.until):
		t.current = t.rules.Tries
	case !t.isDue(now):
		return false
	case t.due.After(t.pause.end) || !t.kept():
		t.current++
	}
	t.due = time.Time{}
	return true
}

// schedule begins the retry delay if needed, and returns when the next try is due. The parameter sends tells whether that try
// will send a request.
func (t *tries) schedule(sends bool) time.Time {
	switch {
	case !sends && !t.observable():
		t.due = time.Time{}
	case t.pause.lasts() && t.kept(): // the user's delays are for the tries that count
		t.due = earliest(t.due, t.pause.nextTry())
	case !t.due.IsZero():
	case sends:
		t.padding = t.redsync.padding(t.padding)
		t.due = time.Now().Add(t.lock.WaitingDelay(t.current)).Add(t.padding)
	default: // a delay of 0 without a request would be a busy loop
		t.due = time.Now().Add(max(t.lock.WaitingDelay(t.current), minPoll)).Add(t.redsync.saved(2))
	}
	return earliest(t.due, t.until, t.givesUp())
}

// kept reports whether the remaining tries wait for the end of a pause. The last one always does.
func (t *tries) kept() bool { return !t.pause.countsTries || t.current >= t.rules.Tries-1 }

// givesUp returns when a nested call makes its last try, or the zero time. Without any delay, a loop around the call would be
// a busy one.
func (t *tries) givesUp() time.Time {
	if t.pause.givesUp.IsZero() {
		return time.Time{}
	}
	return latest(t.pause.givesUp, t.rules.Span.since.Add(lease.MinRetryDelay))
}

// observable reports whether the user can tell how many tries there were. Otherwise, tries without a request are left out.
func (t *tries) observable() bool { return t.rules.Tries != math.MaxInt || t.rules.CustomDelays }

// isDue reports whether a retry delay has ended.
func (t *tries) isDue(now time.Time) bool { return !t.due.IsZero() && !now.Before(t.due) }

// isLast reports whether the call fails if its next request does not lead to the lock.
func (t *tries) isLast() bool {
	if at := t.givesUp(); !at.IsZero() && !time.Now().Before(at) {
		return true
	}
	return t.current >= t.rules.Tries && !t.outwaitsPause()
}

// outwaitsPause reports whether a server pauses, and the maximum wait is not over.
func (t *tries) outwaitsPause() bool { return t.pause.lasts() && time.Now().Before(t.until) }

// over reports whether the call may not wait any longer.
func (t *tries) over() bool { return t.isLast() || !time.Now().Before(t.until) }

// end returns when the maximum wait ends, or when the caller leaves, whichever comes first.
func (t *tries) end() time.Time { return earliest(t.until, t.rules.Span.deadline) }

// outlasts reports whether the call is sure to keep trying for longer than d.
func (t *tries) outlasts(d time.Duration) bool {
	hasTime := time.Until(t.end()) > d
	hasTries := t.rules.Tries-t.current > int(d/max(t.rules.ShortestDelay, 1))
	return hasTime && hasTries
}
