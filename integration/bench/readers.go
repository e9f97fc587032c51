package main

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
)

const (
	busyReaders = 8
	readerHold  = 20 * time.Millisecond

	readCommands = "commands for a free read"
	writerWait   = "median wait of a writer beside busy readers, in holds"
)

// readers measures WithShared.
func readers(ctx context.Context, b *bench) error {
	p, err := process.Start(ctx)
	if err != nil {
		return err
	}
	server := b.addresses(1)[0]
	commands, err := process.Call[float64](p, "FreeReads", server)
	if err != nil {
		return err
	}
	waits, err := process.Call[[]time.Duration](p, "Writes", worker.WriteArgs{Server: server, Readers: busyReaders, Hold: readerHold, Writes: 25})
	if err != nil {
		return err
	}
	b.results.Add(readCommands, commands)
	b.results.Add(writerWait, float64(report.Quantile(waits, 0.5))/float64(readerHold))
	return nil
}
