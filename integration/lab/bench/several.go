package main

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// several compares DoAll of 100 free names with nested calls of Do and with redislock, on a server that is 1 ms away.
func several(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), time.Millisecond)
	if err != nil {
		return err
	}
	p, err := open(ctx, ours, proxies, expiry)
	if err != nil {
		return err
	}
	t, err := process.Call[worker.SeveralTimes](p, "Several", worker.SeveralArgs{Names: 100, Rounds: 5})
	if err != nil {
		return err
	}
	b.results.Add("several nested", float64(report.Quantile(t.Nested, 0.5)))
	b.results.Add("several / nested", float64(report.Quantile(t.DoAll, 0.5))/float64(report.Quantile(t.Nested, 0.5)))
	b.record(severalDuel.figure, samples{
		ours:      {float64(report.Quantile(t.DoAll, 0.5))},
		redislock: {float64(report.Quantile(t.ObtainMulti, 0.5))},
	})
	return nil
}

var severalDuel = duel{
	what: "time for 100 names", figure: "several", ours: ours, peers: []peer.Peer{redislock}, unit: inNanoseconds,
	cause: locksEachName,
}
