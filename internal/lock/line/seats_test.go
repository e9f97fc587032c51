package line

import (
	"testing"
	"time"
)

// Each call with a deadline has the time limit of a second, and the lock is overloaded.
func TestSeatUnderOverload(t *testing.T) {
	const ms = time.Millisecond
	now := time.Now()
	o := overload{until: now.Add(time.Minute), limit: time.Second}
	call := func(l *lockQueue, waited time.Duration, deadline bool) *member {
		p := &member{rules: &waitRules{Span: Span{since: now.Add(-waited)}}}
		if deadline {
			p.rules.Span.deadline = p.rules.Span.since.Add(time.Second)
		}
		l.add(p, o)
		return p
	}

	t.Run("the oldest fresh call comes first", func(t *testing.T) {
		l := &lockQueue{seats: 1}
		call(l, 400*ms, true)
		want := call(l, 200*ms, true)
		call(l, 100*ms, true)
		l.assignSeats(o, now)
		if got := l.seated.first(); got != want {
			t.Errorf("the call with the seat has waited for %v, want 200ms", now.Sub(got.rules.Span.since))
		}
	})

	t.Run("a stale call stands in for a patient one", func(t *testing.T) {
		l := &lockQueue{seats: 1}
		patient, stale := call(l, 900*ms, false), call(l, 600*ms, true)
		l.assignSeats(o, now)
		if l.seated.first() != stale || !stale.rank.Equal(patient.rules.Span.since) {
			t.Errorf("the stale call has the rank %v, want %v", stale.rank, patient.rules.Span.since)
		}
	})

	t.Run("a stale call gives way to a patient one after the turn of a pressed one", func(t *testing.T) {
		l := &lockQueue{seats: 1}
		patient := call(l, 900*ms, false)
		call(l, 600*ms, true)
		l.assignSeats(o, now)
		l.unpressedNext = true
		call(l, 0, true)
		l.assignSeats(o, now)
		if l.seated.first() != patient {
			t.Error("the patient call has no seat")
		}
	})

	t.Run("a call at the end of the nodes' queues gives way to a patient one", func(t *testing.T) {
		l := &lockQueue{seats: 1}
		call(l, 600*ms, true)
		l.assignSeats(o, now)
		patient := call(l, 0, false)
		l.assignSeats(o, now)
		if l.seated.first() != patient {
			t.Error("the patient call has no seat")
		}
	})
}
