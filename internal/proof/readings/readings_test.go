package readings

import (
	"testing"
	"time"
)

// The With function sets the monotonic reading and the wall clock reading independently.
func TestWith(t *testing.T) {
	origin := time.Now()
	got := With(origin.Add(time.Minute), origin.Add(-time.Hour))
	if d := got.Sub(origin); d != time.Minute {
		t.Errorf("monotonic reading: got %v after origin, want 1m", d)
	}
	if d := got.Round(0).Sub(origin.Round(0)); d != -time.Hour {
		t.Errorf("wall clock reading: got %v after origin, want -1h", d)
	}
}
