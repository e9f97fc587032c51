package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

var (
	allocationDuel = duel{
		what: "memory that one free call allocates", figure: "allocated",
		ours: ours, peers: []peer.Peer{redsync}, unit: inBytes, cause: preparesRenewal,
	}
	binaryDuel = duel{
		what: "size added to a binary that has go-redis", figure: "binary",
		ours: ours, peers: []peer.Peer{redsync}, unit: inMegabytes,
		cause: hasMoreCode,
	}
)

// weight measures what a library adds to the allocations and to the binary of a program.
func weight(ctx context.Context, b *bench) error {
	return errors.Join(allocations(ctx, b), binaries(ctx, b))
}

func allocations(ctx context.Context, b *bench) error {
	p, err := openAll(ctx, peer.Config{Servers: b.addresses(1), Expiry: expiry}, allocationDuel.all())
	if err != nil {
		return err
	}
	bytes, err := inTurns(allocationDuel.all(), 5, func(name peer.Peer) (float64, error) {
		return process.Call[float64](p, "Allocated", worker.Pairs{Peer: name, Number: 1000})
	})
	b.record(allocationDuel.figure, bytes)
	return err
}

// binaries builds the programs in testdata. The working directory must be in the repository.
func binaries(ctx context.Context, b *bench) error {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	megabytes := make(map[string]float64)
	for _, program := range []string{"plain", "redlatch", "redsync"} {
		binary, source := filepath.Join(dir, program), "github.com/redlatch/redlatch/integration/lab/bench/testdata/"+program
		if output, err := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-o", binary, source).CombinedOutput(); err != nil {
			return fmt.Errorf("go build: %w: run the benchmark in the repository\n%s", err, output)
		}
		info, err := os.Stat(binary)
		if err != nil {
			return err
		}
		megabytes[program] = float64(info.Size()) / 1e6
	}
	plain := megabytes["plain"]
	b.record(binaryDuel.figure, samples{ours: {megabytes["redlatch"] - plain}, redsync: {megabytes["redsync"] - plain}})
	return nil
}
