package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
)

// A scaling measures what each lock or each waiter costs as their number grows.
type scaling struct {
	what    string
	method  string // the method of the worker
	numbers []int
	repeats []int // how many processes measure each number in a run; a short measurement is noisy
	costs   []cost
}

// A cost is one figure of a scaling.
type cost struct {
	name    string // a key of worker.Costs
	heading string
	unit    unit
}

var (
	lockScaling = scaling{"held locks", "HoldCosts", []int{1000, 10_000, 100_000}, []int{2, 1, 1}, []cost{
		{worker.Acquire, "time to acquire", inNanoseconds}, {worker.Renew, "time to renew", inNanoseconds}, {worker.Memory, "memory", inBytes},
	}}
	waiterScaling = scaling{"waiters", "WaitCosts", []int{200, 2000, 20_000}, []int{7, 3, 1}, []cost{
		{worker.Join, "time to join", inNanoseconds}, {worker.Serve, "time of a turn", inNanoseconds},
		{worker.Cancel, "time to cancel", inNanoseconds}, {worker.Memory, "memory", inBytes},
	}}
)

func (s scaling) figure(cost string, n int) string { return fmt.Sprint(s.what, " ", n, ": ", cost) }

// growth returns the name of the figure that divides the greatest median of a cost by the least one.
func (s scaling) growth(c cost) string { return s.what + ": growth of " + c.name }

func (s scaling) run(ctx context.Context, b *bench) error {
	for i, n := range s.numbers {
		for range s.repeats[i] {
			if err := s.measure(ctx, b, n); err != nil {
				return fmt.Errorf("%d %s: %w", n, s.what, err)
			}
		}
	}
	for _, c := range s.costs {
		var medians []float64
		for _, n := range s.numbers {
			medians = append(medians, b.results.Median(s.figure(c.name, n)))
		}
		b.results[s.growth(c)] = []float64{slices.Max(medians) / slices.Min(medians)} // covers all runs so far
	}
	return nil
}

// measure uses a new process and an empty server, because a process would reuse the memory of an earlier measurement.
func (s scaling) measure(ctx context.Context, b *bench, n int) error {
	ctx, end := context.WithCancel(ctx) // kills the process
	defer end()
	if _, err := b.servers[0].Do("FLUSHALL"); err != nil {
		return err
	}
	p, err := open(ctx, ours, b.addresses(1), expiry)
	if err != nil {
		return err
	}
	costs, err := process.Call[worker.Costs](p, s.method, n)
	for name, value := range costs {
		b.results.Add(s.figure(name, n), value)
	}
	return err
}
