package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

const capacityConnections = 10

var capacityLocks = []int{250, 500, 750, 1000}

// capacity measures how many locks a pool without batching keeps on a distant server. The processes mostly wait for the
// network, so they run at the same time.
func capacity(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), 100*time.Millisecond)
	if err != nil {
		return err
	}
	kept, errs := make([]int, len(capacityLocks)), make([]error, len(capacityLocks))
	var group sync.WaitGroup
	for i, locks := range capacityLocks {
		group.Go(func() { kept[i], errs[i] = keep(ctx, proxies, locks) })
	}
	group.Wait()
	for i, locks := range capacityLocks {
		b.results.Add(capacityFigure(locks), float64(kept[i]))
	}
	return errors.Join(errs...)
}

// keep starts a process that acquires the given number of locks, and returns how many of them the process keeps.
func keep(ctx context.Context, servers []string, locks int) (int, error) {
	p, err := process.Start(ctx)
	if err != nil {
		return 0, err
	}
	config := peer.Config{Peer: ours, Servers: servers, Expiry: expiry, Connections: capacityConnections}
	if _, err := process.Call[worker.None](p, "Open", config); err != nil {
		return 0, err
	}
	return process.Call[int](p, "Keep", worker.HoldArgs{Prefix: capacityFigure(locks) + "-", Number: locks})
}

func capacityFigure(locks int) string { return fmt.Sprint("capacity ", locks) }
