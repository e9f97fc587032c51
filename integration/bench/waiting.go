package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/bench/internal/peer"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
)

// The function waiting makes 2,000 goroutines in one process wait for a lock. It measures how much memory they use and
// how many commands they send per second.
func waiting(ctx context.Context, b *bench) error {
	bytes := make(map[string]float64)
	for _, name := range shuffled(peer.RedlatchRedigo, peer.RedsyncRedigo) {
		ctx, end := context.WithCancel(ctx) // kills the processes
		defer end()
		holder, err := open(ctx, name, b.addresses(1), time.Minute)
		if err != nil {
			return err
		}
		if _, err := process.Call[worker.Turn](holder, "Lock", name); err != nil {
			return err
		}
		p, err := open(ctx, name, b.addresses(1), expiry)
		if err != nil {
			return err
		}
		n, err := process.Call[int64](p, "Wait", worker.WaitArgs{Lock: name, Goroutines: 2000})
		if err != nil {
			return err
		}
		bytes[name] = float64(n)
		if name == peer.RedlatchRedigo {
			commands, err := countCommands(b.addresses(1)[0], 2*time.Second)
			if err != nil {
				return err
			}
			b.results.Add("waiting commands", commands)
		}
		end()
	}
	b.results.Add("waiting memory", bytes[peer.RedlatchRedigo]/bytes[peer.RedsyncRedigo])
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

// The function crash kills a process that holds locks. It measures how soon after each lock expires another process
// acquires it.
func crash(ctx context.Context, b *bench) error {
	const (
		locks  = 10
		expiry = time.Second
	)
	next, err := open(ctx, peer.RedlatchRedigo, b.addresses(1), expiry)
	if err != nil {
		return err
	}
	holderCtx, kill := context.WithCancel(ctx)
	defer kill()
	holder, err := open(holderCtx, peer.RedlatchRedigo, b.addresses(1), expiry)
	if err != nil {
		return err
	}
	type outcome struct {
		late time.Duration
		err  error
	}
	outcomes := make(chan outcome, locks) // one for each lock
	for i := range locks {
		name := fmt.Sprint("crash-", i)
		if _, err := process.Call[worker.Turn](holder, "Lock", name); err != nil {
			return err
		}
		end, err := redis.Int64(b.servers[0].Do("PEXPIRETIME", name))
		if err != nil {
			return err
		}
		go func() {
			turn, err := process.Call[worker.Turn](next, "Lock", name)
			outcomes <- outcome{turn.Acquired.Sub(time.UnixMilli(end)), err}
		}()
		time.Sleep(20 * time.Millisecond) // so that the keys do not expire at the same time
	}
	kill()
	var times []time.Duration
	for range locks {
		o := <-outcomes
		if o.err != nil {
			return o.err
		}
		times = append(times, o.late)
	}
	b.results.Add("crash", report.Quantile(times, 0.5).Seconds()*1000)
	return nil
}
