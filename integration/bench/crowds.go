package main

import (
	"context"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
)

var crowdSizes = []int{3000, 30_000}

// crowds measures the commands of a process in which thousands of goroutines wait for five permits on a distant server.
func crowds(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), 40*time.Millisecond)
	if err != nil {
		return err
	}
	for _, n := range crowdSizes {
		if err := b.crowd(ctx, proxies[0], n); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) crowd(ctx context.Context, server string, goroutines int) error {
	const permits, warmUp, period = 5, 2 * time.Second, 7 * time.Second
	ctx, end := context.WithCancel(ctx) // kills the process
	defer end()
	p, err := process.Start(ctx)
	if err != nil {
		return err
	}
	start := time.Now().Add(warmUp)
	s, err := process.Call[worker.Shares](p, "Share", worker.ShareArgs{
		Server: server, Permits: permits, Goroutines: goroutines, Hold: 200 * time.Millisecond, Start: start, End: start.Add(period),
	})
	if err != nil {
		return err
	}
	b.results.Add(fmt.Sprint("crowd busy ", goroutines), 100*s.Held.Seconds()/period.Seconds()/permits)
	b.results.Add(fmt.Sprint("crowd commands ", goroutines), float64(s.Commands)/float64(max(1, s.Permits)))
	return nil
}
