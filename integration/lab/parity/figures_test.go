package main

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/soak"
)

func held(lock int, called, from, to time.Duration) workload.Call {
	return workload.Call{Lock: lock, Called: called, Answered: from, Held: true, Ended: to}
}

func TestSecondHolders(t *testing.T) {
	for name, c := range map[string]struct {
		calls []workload.Call
		want  int
	}{
		"in turn":                 {[]workload.Call{held(0, 1, 10, 20), held(0, 1, 20, 30)}, 0},
		"overlap":                 {[]workload.Call{held(0, 1, 19, 30), held(0, 1, 10, 20)}, 1},
		"two during one hold":     {[]workload.Call{held(0, 1, 10, 90), held(0, 1, 20, 30), held(0, 1, 40, 50)}, 2},
		"different locks":         {[]workload.Call{held(0, 1, 10, 20), held(1, 1, 15, 30)}, 0},
		"expired before it began": {[]workload.Call{held(0, 1, 10, 20), held(0, 1, 15, 9)}, 0},
		"failed call":             {[]workload.Call{held(0, 1, 10, 20), {Called: 1, Answered: 15, Error: "taken"}}, 0},
	} {
		var logs []Log
		for _, call := range c.calls {
			logs = append(logs, Log{Calls: []workload.Call{call}})
		}
		if got := evaluate(logs, 1, span{0, 100}, 100).secondHolders; got != c.want {
			t.Errorf("%s: got %d second holders, want %d", name, got, c.want)
		}
	}
}

func TestDisplacedHolderHasLostItsLock(t *testing.T) {
	first, second := held(0, 1, 10, 50), held(0, 1, 20, 30)
	unconfirmed, reported, inTime := first, first, first
	unconfirmed.Error = "no answer"
	reported.Error, reported.Lost = "taken", true
	inTime.InTime = true
	type counts struct{ lost, failed, inTime int }
	for name, c := range map[string]struct {
		calls   []workload.Call
		permits int
		want    counts
	}{
		"unnoticed":                 {[]workload.Call{second, first}, 1, counts{lost: 1}},
		"with a failed release":     {[]workload.Call{unconfirmed, second}, 1, counts{lost: 1}},
		"reported by the library":   {[]workload.Call{reported, second}, 1, counts{lost: 1}},
		"before the deadline":       {[]workload.Call{inTime, second}, 1, counts{lost: 1}},
		"twice":                     {[]workload.Call{first, second, held(0, 1, 35, 40)}, 1, counts{lost: 1}},
		"the second holder too":     {[]workload.Call{first, second, held(0, 1, 25, 40)}, 1, counts{lost: 2}},
		"after the work":            {[]workload.Call{unconfirmed, held(0, 1, 50, 60)}, 1, counts{failed: 1}},
		"as many holds as permits":  {[]workload.Call{inTime, second}, 2, counts{inTime: 1}},
		"more holders than permits": {[]workload.Call{inTime, second, held(0, 1, 25, 40)}, 2, counts{lost: 1}},
	} {
		f := evaluate([]Log{{Calls: c.calls}}, c.permits, span{0, 100}, 100)
		if got := (counts{f.lost, f.failed, f.inTime}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestEvaluate(t *testing.T) {
	lost, staged := held(0, 30, 60, 70), held(0, 70, 80, 90)
	lost.Lost, lost.Error, staged.Staged = true, "expired", true
	f := evaluate([]Log{
		{Calls: []workload.Call{held(0, 1, 10, 20), held(0, 21, 22, 40), held(0, 41, 42, 50), staged}, Connections: Connections{Peak: 2}},
		{Calls: []workload.Call{lost, {Called: 5, Answered: 12, Error: "taken"}, {Called: 50, Error: "no answer"}}, Connections: Connections{Peak: 3}},
		{Crashed: true},
	}, 1, span{15, 100}, 200)
	got, want := []int{f.calls, f.failed, f.lost, f.turns, f.connections, f.crashes}, []int{6, 2, 1, 3, 5, 1}
	if !slices.Equal(got, want) || f.p99() != 150 {
		t.Errorf("got %v and a p99 of %d, want %v and 150", got, f.p99(), want)
	}
	if !slices.Equal(f.handoffs, []time.Duration{20}) { // the call from 30 was overtaken after the release at 40
		t.Errorf("got the handoffs %d, want one of 20", f.handoffs)
	}
}

// Ordinary commands have their own figures, and change none of the figures of the locks.
func TestEvaluateTheRestOfTheProgram(t *testing.T) {
	logs := []Log{
		{Gets: []Get{{Latency: 3}, {Latency: 1, Error: "EOF"}}, Connections: Connections{Opened: 4, Closed: 1}},
		{Gets: []Get{{Latency: 7}}, Connections: Connections{Opened: 2, Closed: 3}},
	}
	got := evaluate(logs, 1, span{0, 100}, 100)
	want := figures{opened: 6, closed: 4, getLatencies: []time.Duration{3, 1, 7}, getErrors: []string{"EOF"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	want = figures{opened: 12, closed: 8, getLatencies: []time.Duration{3, 1, 7, 3, 1, 7}, getErrors: []string{"EOF", "EOF"}}
	if sum := got.plus(got); !reflect.DeepEqual(sum, want) {
		t.Errorf("got the sum %+v, want %+v", sum, want)
	}
}

// The records of a worker reveal a lock that does not exclude. A holder whose lock has expired is not a second holder.
func TestWorkerRecordsSecondHolders(t *testing.T) {
	for validity, want := range map[time.Duration][2]int{time.Hour: {1, 1}, -time.Hour: {0, 2}} {
		w := callerWith(validity, func(ctx context.Context, _ string, fn func(context.Context) error) error { return fn(ctx) })
		w.Call(t.Context(), workload.Call{Called: soak.Clock()}, func(ctx context.Context) {
			w.Call(ctx, workload.Call{Called: soak.Clock()}, workload.Working(time.Microsecond))
		})
		f := evaluate([]Log{{Calls: w.Calls()}}, 1, span{}, soak.Clock())
		if got := [2]int{f.secondHolders, f.lost}; got != want {
			t.Errorf("validity %v: got %v second holders and lost locks, want %v", validity, got, want)
		}
	}
}

// callerWith returns a Caller whose locks have the given validity left at the end of the work.
func callerWith(validity time.Duration, do peer.Do) *workload.Caller {
	until := func(context.Context) time.Time { return time.Now().Add(validity) }
	return &workload.Caller{Do: do, Nodes: 1, Until: until, Name: Config{Tags: []string{"a"}}.name, MaxWait: time.Hour}
}

func TestUnservedCalls(t *testing.T) {
	calls := []workload.Call{
		{Called: 1, Answered: 11}, // cancelled at the limit
		{Called: 1},               // has never returned
		{Called: 1, Answered: 5},  // has failed by itself
		{Called: 1, Answered: 11, Staged: true},
		held(0, 1, 11, 20),
	}
	if got := unservedCalls([]Log{{Calls: calls}}, 10); got != 2 {
		t.Errorf("got %d, want 2", got)
	}
}
