package main

import (
	"context"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

var (
	waitingCommands = duel{
		what: "commands of 2,000 waiters", figure: "waiting commands",
		ours: oursOnRedigo, peers: []peer.Peer{redsyncOnRedigo, rueidislock}, unit: perSecond,
		cause: pollsAnyway,
	}
	waitingMemory = duel{
		what: "process memory for each of 2,000 waiters", figure: "waiting memory",
		ours: oursOnRedigo, peers: waitingCommands.peers, unit: inBytes,
	}
)

// The function waiting makes 2,000 goroutines in one process wait for a lock. It measures how much memory they use and
// how many commands they send per second.
func waiting(ctx context.Context, b *bench) error {
	memory, commands := make(samples), make(samples)
	for _, name := range shuffled(waitingMemory.all()) {
		ctx, end := context.WithCancel(ctx) // kills the processes
		defer end()
		holder, err := open(ctx, name, b.addresses(1), time.Minute)
		if err != nil {
			return err
		}
		if _, err := process.Call[worker.Turn](holder, "Lock", string(name)); err != nil {
			return err
		}
		p, err := open(ctx, name, b.addresses(1), expiry)
		if err != nil {
			return err
		}
		n, err := process.Call[int64](p, "Wait", worker.WaitArgs{Lock: string(name), Goroutines: 2000})
		if err != nil {
			return err
		}
		perSecond, err := countCommands(b.addresses(1)[0], time.Second)
		if err != nil {
			return err
		}
		memory.add(name, float64(n))
		commands.add(name, perSecond)
		end()
	}
	b.record(waitingMemory.figure, memory)
	b.record(waitingCommands.figure, commands)
	return nil
}

// countCommands returns how many commands per second clients send to a server. It does not count commands that scripts
// call.
func countCommands(server string, during time.Duration) (perSecond float64, err error) {
	conn, err := redis.Dial("tcp", server)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if _, err := conn.Do("MONITOR"); err != nil {
		return 0, err
	}
	n := 0
	for end := time.Now().Add(during); ; {
		line, err := redis.String(redis.ReceiveWithTimeout(conn, time.Until(end)))
		if time.Now().After(end) {
			return float64(n) / during.Seconds(), nil
		}
		if err != nil {
			return 0, err
		}
		if !strings.Contains(line, " lua] ") {
			n++
		}
	}
}
