package main

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

const hotNameRatio = "hot name / best peer"

var hotNameDuel = duel{
	what: "one hot name in one process, 1 ms away: turns", figure: "hot name",
	ours: ours, peers: []peer.Peer{redsync, redsyncPiped, rueidislock}, better: higher, unit: perSecond,
}

// hotName measures how fast 64 goroutines of one process take turns under a lock whose server is 1 ms away. Each turn
// includes some work, so that the other goroutines wait at each release.
func hotName(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), time.Millisecond)
	if err != nil {
		return err
	}
	p, err := openAll(ctx, peer.Config{Servers: proxies, Expiry: expiry}, hotNameDuel.all())
	if err != nil {
		return err
	}
	rates, err := inTurns(hotNameDuel.all(), 1, func(name peer.Peer) (float64, error) {
		return process.Call[float64](p, "Rate", worker.RateArgs{Peer: name, Goroutines: 64, Names: 1, Hold: hold, Lasts: 600 * time.Millisecond})
	})
	if err != nil {
		return err
	}
	b.record(hotNameDuel.figure, rates)
	var fastest float64
	for _, name := range hotNameDuel.peers {
		fastest = max(fastest, rates[name][0])
	}
	b.results.Add(hotNameRatio, rates[ours][0]/fastest)
	return nil
}
