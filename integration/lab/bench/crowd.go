package main

import (
	"context"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

const (
	crowdPatience = 2 * time.Second
	crowdWarmUp   = 500 * time.Millisecond
	crowdPeriod   = 2 * time.Second
)

// A crowdSize is a number of Lockers that wait for one lock.
type crowdSize int

var crowdSizes = []crowdSize{100, 300, 1000}

// crowd measures how the cost of a turn on three servers grows with the number of waiting Lockers.
func crowd(ctx context.Context, b *bench) error {
	for _, n := range crowdSizes {
		result, err := n.measure(ctx, b.addresses(3))
		if err != nil {
			return fmt.Errorf("%d Lockers: %w", n, err)
		}
		n.record(b.results, result)
	}
	return nil
}

func (n crowdSize) measure(ctx context.Context, servers []string) (worker.CrowdResult, error) {
	ctx, end := context.WithCancel(ctx) // kills the process
	defer end()
	p, err := process.Start(ctx)
	if err != nil {
		return worker.CrowdResult{}, err
	}
	args := worker.CrowdArgs{Servers: servers, Lockers: int(n), Hold: hotLockHold, Patience: crowdPatience, WarmUp: crowdWarmUp, Lasts: crowdPeriod}
	return process.Call[worker.CrowdResult](p, "Crowd", args)
}

// record adds the figures of one run to r.
func (n crowdSize) record(r report.Results, c worker.CrowdResult) {
	r.Add(n.queued(), float64(c.Queued))
	r.Add(n.turns(), float64(c.Turns)/c.Took.Seconds())
	if c.Turns > 0 {
		r.Add(n.commands(), float64(c.Commands)/float64(c.Turns))
	}
	r.Add(n.failures(), float64(c.Failed))
}

// These methods return the names of the figures.
func (n crowdSize) queued() string   { return n.figure("queued at the start") }
func (n crowdSize) turns() string    { return n.figure("turns") }
func (n crowdSize) commands() string { return n.figure("commands for a turn") }
func (n crowdSize) failures() string { return n.figure("failed calls") }

func (n crowdSize) figure(what string) string { return fmt.Sprintf("%s, %d waiting Lockers", what, n) }
