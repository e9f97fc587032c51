package main

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// heldLocks is the number of locks that each of the heldPeers holds on a distant server.
const heldLocks = 10_000

var heldPeers = []peer.Peer{peer.Default.On(peer.Rueidis), batching}

// held measures how many of their locks the heldPeers lose.
func held(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), 100*time.Millisecond)
	if err != nil {
		return err
	}
	for _, name := range heldPeers {
		if err := b.holdMany(ctx, name, proxies); err != nil {
			return err
		}
	}
	return nil
}

// holdMany starts a process that holds many locks, and measures how many of them it loses.
func (b *bench) holdMany(ctx context.Context, name peer.Peer, servers []string) error {
	ctx, end := context.WithCancel(ctx) // kills the process
	defer end()
	p, err := open(ctx, name, servers, expiry)
	if err != nil {
		return err
	}
	lost, err := process.Call[int](p, "Hold", worker.HoldArgs{Prefix: string(name), Number: heldLocks})
	b.results.Add(key("held lost", name), float64(lost))
	return err
}
