package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/servers"
)

var (
	extending = peer.Extending.On(peer.GoRedis)
	restoring = peer.Restoring.On(peer.GoRedis)

	earlyFaultDuel = duel{
		what: "locks lost if one of three servers fails early in a hold", figure: "early fault",
		ours: ours, peers: []peer.Peer{extending, restoring}, unit: inPercent,
	}
)

// faultLocks is the number of locks for each peer and fault.
const faultLocks = 25

// earlyFault measures how many locks are lost that have won only two of three servers, if one of the two dies or hangs.
func earlyFault(ctx context.Context, b *bench) error {
	faults := []func(*servers.Server) error{(*servers.Server).Kill, (*servers.Server).Pause}
	lost := make(map[peer.Peer]int)
	for i, fault := range faults {
		if err := b.countLosses(ctx, fmt.Sprint("fault ", i), fault, lost); err != nil {
			return err
		}
	}
	shares := make(samples)
	for _, name := range earlyFaultDuel.all() {
		shares.add(name, 100*float64(lost[name])/float64(len(faults)*faultLocks))
	}
	b.record(earlyFaultDuel.figure, shares)
	return nil
}

// countLosses causes a fault on a new server while all peers hold locks, and adds the lost locks of each peer to lost.
func (b *bench) countLosses(ctx context.Context, prefix string, fault func(*servers.Server) error, lost map[peer.Peer]int) (err error) {
	victim, err := b.engine.StartLocal(image)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, victim.Remove()) }()
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	holders := make(map[peer.Peer]*process.Process)
	for _, name := range earlyFaultDuel.all() {
		if holders[name], err = b.holdNarrowly(ctx, name, key(prefix, name), victim); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	time.Sleep(time.Second)
	if err := fault(victim); err != nil {
		return err
	}
	select {
	case <-time.After(expiry + 2*time.Second):
	case <-ctx.Done():
	}
	for name, p := range holders {
		n, err := process.Call[int](p, "Lost", worker.None{})
		if err != nil {
			return err
		}
		lost[name] += n
	}
	return nil
}

// holdNarrowly starts a process that acquires its locks while a competitor has their keys on the first server, as after a
// split vote. The competitor then leaves, and a second process waits for each lock.
func (b *bench) holdNarrowly(ctx context.Context, name peer.Peer, prefix string, victim *servers.Server) (*process.Process, error) {
	config := peer.Config{Servers: append(b.addresses(2), victim.Addr()), Expiry: expiry}
	holder, err := openWarm(ctx, config, []peer.Peer{name})
	if err != nil {
		return nil, err
	}
	waiter, err := openWarm(ctx, config, []peer.Peer{name})
	if err != nil {
		return nil, err
	}
	var group errgroup.Group
	for i := range faultLocks {
		lock := fmt.Sprint(prefix, i)
		group.Go(func() error {
			if _, err := b.servers[0].Do("SET", lock, "competitor", "PX", expiry.Milliseconds()); err != nil {
				return err
			}
			if _, err := process.Call[worker.Turn](holder, "Lock", lock); err != nil {
				return err
			}
			time.Sleep(50 * time.Millisecond) // the call can return before the first server has refused the lock
			_, err := b.servers[0].Do("DEL", lock)
			go process.Call[worker.Turn](waiter, "Lock", lock) // ends with its process at the latest
			return err
		})
	}
	return holder, group.Wait()
}
