package main

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
)

func TestOutcome(t *testing.T) {
	const s = time.Second
	calls := []workload.Call{
		{Called: 1 * s, Answered: 6 * s, Ended: 7 * s, Held: true},       // overtaken, and too late
		{Called: 0, Answered: 0, Ended: 3 * s, Held: true, InTime: true}, // before the span
		{Called: 2 * s, Answered: 4 * s, Ended: 5 * s, Held: true, InTime: true},
		{Called: 2 * s, Answered: 9 * s, Error: "taken"},
	}
	want := outcome{inTime: 0.25, failed: 50, overtaken: 25, p99: 7 * s, handoff: s}
	if got := outcomeOf(calls, 4*s, 8*s); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
