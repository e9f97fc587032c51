package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	timeLimit  = 26 * time.Minute // a full run starts no repetition that would end later
	idleAtOnce = 3                // how many idle situations run at the same time
)

// idle reports whether the processes of a situation wait for the network most of the time.
func (s situation) idle() bool { return s.Deployment == distantTLS && s.Load != manyNames }

// doubtful reports whether a second run should confirm the verdict. With long holds, the pause fails calls in every run.
func (r row) doubtful() bool { return r.verdict() == worse && r.Load != longHolds }

// measure plays each situation. It then plays the situations again that have failed or are doubtful.
func measure(ctx context.Context, s settings, play func(situation) (run, error)) []row {
	began := time.Now()
	rows := make([]row, len(s.situations))
	for i := range rows {
		rows[i].situation = s.situations[i]
	}
	took := make([]time.Duration, len(rows))
	attempt := func(i int, label string) {
		r, start := &rows[i], time.Now()
		if ctx.Err() != nil || s.full && took[i] > 0 && start.Sub(began)+took[i] > timeLimit {
			return
		}
		one, err := play(r.situation)
		if ctx.Err() != nil {
			return
		}
		took[i] = time.Since(start)
		label += fmt.Sprintf("%d of %d, %.0f s: %s:", i+1, len(rows), took[i].Seconds(), r.situation)
		if r.err = err; err != nil {
			fmt.Fprintln(s.progress, label, err)
			return
		}
		r.runs = append(r.runs, one)
		fmt.Fprintf(s.progress, "%s [%s] %s\n%s", label, r.verdict(), r.reason(), one.details(r.Load, s.verbose))
	}
	pass := func(due func(row) bool, label string) {
		for i, r := range rows {
			if due(r) && !r.idle() {
				attempt(i, label)
			}
		}
		var group errgroup.Group
		group.SetLimit(idleAtOnce)
		for i := range rows {
			if due(rows[i]) && rows[i].idle() {
				group.Go(func() error {
					attempt(i, label)
					return nil
				})
			}
		}
		group.Wait()
	}
	pass(row.missing, "")
	if !s.once {
		pass(row.missing, "again: ")
		pass(row.doubtful, "again: ")
	}
	return rows
}
