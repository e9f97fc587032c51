package main

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/soak"
)

func TestLoadsWithDeadlinesUseTheirShare(t *testing.T) {
	const duration = 200 * time.Second
	for _, l := range deadlineLoads {
		calls, m := 0, demands[l]
		for _, p := range l.plans(threeServers, duration) {
			calls += len(p.Arrivals)
		}
		if got := float64(calls) / duration.Seconds() / m.Capacity(threeServers.roundTrip()); !(math.Abs(got/m.Share-1) < 0.05) {
			t.Errorf("%s: got %.2f of the capacity, want %.2f", l, got, m.Share)
		}
	}
}

// An acquisition is not a finished request.
func TestWorkerRecordsRequestsInTime(t *testing.T) {
	for name, c := range map[string]struct {
		arrival   time.Duration // from now
		cancelled bool
		want      [2]int
	}{
		"in time":            {time.Hour, false, [2]int{1, 0}},
		"after the deadline": {-time.Hour, false, [2]int{0, 1}},
		"interrupted":        {time.Hour, true, [2]int{0, 1}},
	} {
		lock := func(ctx context.Context, _ string, fn func(context.Context) error) error {
			if _, ok := ctx.Deadline(); !ok {
				t.Errorf("%s: the library receives no deadline", name)
			}
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			if c.cancelled {
				cancel()
			}
			return fn(ctx)
		}
		w := callerWith(time.Hour, lock)
		w.Demand = demands[deadlines200]
		w.Call(t.Context(), workload.Call{Called: soak.Clock() + c.arrival}, func(context.Context) {})
		f := evaluate([]Log{{Calls: w.Calls()}}, 1, span{0, math.MaxInt64}, 0)
		if got := [2]int{f.inTime, f.late}; got != c.want {
			t.Errorf("%s: got %v requests in time and late, want %v", name, got, c.want)
		}
	}
}

func TestOrderAndHandoffs(t *testing.T) {
	const ms = time.Millisecond
	calls := []workload.Call{
		held(0, 10*ms, 10*ms, 60*ms),
		held(0, 50*ms, 61*ms, 70*ms),
		held(0, 20*ms, 72*ms, 80*ms), // overtaken
		held(0, 40*ms, 83*ms, 90*ms), // within the tolerance
		held(0, 95*ms, 99*ms, 110*ms),
	}
	for i := range calls {
		calls[i].InTime = true
	}
	f := evaluate([]Log{{Calls: calls}}, 1, span{65 * ms, 100 * ms}, 0)
	if want := []time.Duration{ms, 2 * ms, 3 * ms}; f.overtaken != 1 || f.inTime != 3 || !slices.Equal(f.gaps, want) {
		t.Errorf("got %d overtaken, %d in time and the gaps %v, want 1, 3 and %v", f.overtaken, f.inTime, f.gaps, want)
	}
}

func TestHoldersBeyondThePermits(t *testing.T) {
	holds := []workload.Call{held(0, 1, 10, 50), held(0, 1, 20, 30), held(0, 1, 30, 60), held(0, 1, 40, 45)}
	if got := markDisplaced(holds, 2); got != 1 {
		t.Errorf("got %d holders too many, want 1", got)
	}
}

func TestVerdictWithDeadlines(t *testing.T) {
	for _, c := range []struct {
		load load
		ours figures
		want verdict
	}{
		{deadlines200, figures{inTime: 100, failed: 50, connections: 50}, notWorse},
		{deadlines200, figures{inTime: 98}, withinNoise},
		{deadlines200, figures{inTime: 97}, worse},
		{deadlines200, figures{inTime: 100, getErrors: []string{"timeout"}}, worse},
		{permits200, figures{}, notWorse}, // redsync has no permits
	} {
		one := run{figures: [contenders]figures{{inTime: 100}, {inTime: 100}, c.ours}}
		if got := (row{situation: situation{Load: c.load}, runs: []run{one}}).verdict(); got != c.want {
			t.Errorf("%s, %+v: got %q, want %q", c.load, c.ours, got, c.want)
		}
	}
}
