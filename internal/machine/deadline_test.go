package machine

import (
	"testing"
	"time"
)

// A deadline has passed when one of the two clocks has reached it.
func TestDeadline(t *testing.T) {
	now := time.Now()
	past, future := now.Add(-time.Nanosecond), now.Add(time.Nanosecond)
	for _, test := range []struct {
		name string
		d    Deadline
		want bool
	}{
		{"neither clock", Deadline{mono: future, wall: future.Round(0)}, false},
		{"the monotonic clock", Deadline{mono: past, wall: future.Round(0)}, true},
		{"the wall clock", Deadline{mono: future, wall: past.Round(0)}, true},
		{"both clocks", Deadline{mono: past, wall: past.Round(0)}, true},
		{"at the deadline", NewDeadline(now), true},
		{"just before", NewDeadline(future), false},
		{"the zero deadline", Deadline{}, true},
	} {
		if got := test.d.Passed(now); got != test.want {
			t.Errorf("%s: Passed returned %v, want %v", test.name, got, test.want)
		}
	}
}
