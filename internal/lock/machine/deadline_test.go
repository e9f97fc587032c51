package machine

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/proof/readings"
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
		{"neither clock", NewDeadline(readings.With(future, future)), false},
		{"the monotonic clock", NewDeadline(readings.With(past, future)), true},
		{"the wall clock", NewDeadline(readings.With(future, past)), true},
		{"both clocks", NewDeadline(readings.With(past, past)), true},
		{"at the deadline", NewDeadline(now), true},
		{"just before", NewDeadline(future), false},
		{"the zero deadline", Deadline{}, true},
	} {
		if got := test.d.Passed(now); got != test.want {
			t.Errorf("%s: Passed returned %v, want %v", test.name, got, test.want)
		}
	}
}
