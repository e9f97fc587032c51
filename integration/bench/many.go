package main

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/integration/bench/internal/peer"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
)

func free(ctx context.Context, b *bench) error {
	p, err := open(ctx, peer.RedlatchRedigo, b.addresses(1), expiry)
	if err != nil {
		return err
	}
	waited, err := process.Call[int](p, "Free", worker.FreeArgs{All: 20_000, Contended: 200})
	b.results.Add("free", float64(waited))
	return err
}

func held(ctx context.Context, b *bench) error {
	network, err := process.Start(ctx)
	if err != nil {
		return err
	}
	proxies, err := process.Call[[]string](network, "Delay", worker.Distance{Servers: b.addresses(1), RoundTrip: 100 * time.Millisecond})
	if err != nil {
		return err
	}
	for _, name := range []string{peer.RedlatchRueidis, peer.Batching + "/go-redis"} {
		if err := b.holdMany(ctx, name, proxies); err != nil {
			return err
		}
	}
	return nil
}

// holdMany starts a process that holds 10,000 locks, and measures how many of them it loses.
func (b *bench) holdMany(ctx context.Context, name string, servers []string) error {
	ctx, end := context.WithCancel(ctx) // kills the process
	defer end()
	p, err := open(ctx, name, servers, expiry)
	if err != nil {
		return err
	}
	lost, err := process.Call[int](p, "Hold", worker.HoldArgs{Prefix: name, Number: 10_000})
	b.results.Add("held "+name, float64(lost))
	return err
}
