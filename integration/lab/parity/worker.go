package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/soak"
)

// None is an empty type for methods without arguments or without a reply.
type None struct{}

// A Worker has the methods that the benchmark calls in a worker process. Open must return before other calls begin.
type Worker struct {
	dialer  *dialer
	caller  *workload.Caller
	traffic *traffic
	unblock chan struct{}
}

// A Config describes a worker process.
type Config struct {
	Situation situation
	Access    Access
	Library   contender
	Team      contender     // the processes of a team use the same locks
	Tags      []string      // the hash tag of each lock; further locks repeat the list
	Duration  time.Duration // of the load
}

func (c Config) peer() peer.Config {
	config := peer.Config{
		Peer: c.Library.on(c.Situation.Client), Expiry: peer.Expiry, Permits: demands[c.Situation.Load].Permits, Judged: true,
		Servers: c.Access.Addrs, Cluster: c.Situation.Deployment == cluster, User: c.Access.User, Password: c.Access.Password, Untuned: true,
		Careful: c.Situation.Load == longHolds,
	}
	if c.Situation.Deployment == sentinel {
		config.Master = masterName
	}
	return config
}

func (c Config) name(lock int) string {
	return fmt.Sprintf("%s-%d{%s}", c.Team, lock, c.Tags[lock%len(c.Tags)])
}

// Open connects to the servers. It acquires and releases a private lock on the server of lock 0, so that the load starts
// with a connection.
func (w *Worker) Open(c Config, _ *None) error {
	w.dialer, w.unblock = newDialer(c.Access), make(chan struct{})
	clients, config := peer.Clients{Dial: w.dialer.dial}, c.peer()
	lock, err := clients.Open(config)
	if err != nil {
		return err
	}
	get, err := clients.Getter(config)
	if err != nil {
		return err
	}
	w.caller = &workload.Caller{
		Do: lock, Nodes: config.Nodes(), Until: peer.Until, Name: c.name,
		Demand: demands[c.Situation.Load], MaxWait: c.Situation.Deployment.maxWait(),
	}
	if c.Situation.Load == longHolds {
		w.caller.WholeWork = true
		w.caller.MaxWait += c.Duration // a standby outwaits its holder
	}
	w.traffic = &traffic{get: get, key: "ordinary{" + c.Tags[0] + "}"}
	if c.Situation.Load == idlePool {
		w.fillPool()
	}
	for try := range 3 { // many processes start at once, which can cause timeouts
		name := fmt.Sprintf("first-%d-%d{%s}", os.Getpid(), try, c.Tags[0])
		ctx, cancel := context.WithTimeout(context.Background(), w.caller.MaxWait)
		err = lock(ctx, name, func(context.Context) error { return nil })
		cancel()
		if err == nil {
			break
		}
	}
	return err
}

// fillPool sends bursts of ordinary commands until the client has idleConnections connections. The number of bursts is
// limited, because some clients keep fewer connections.
func (w *Worker) fillPool() {
	for range 100 {
		if w.dialer.connections().Peak >= idleConnections {
			return
		}
		var burst sync.WaitGroup
		for range idleConnections {
			burst.Go(func() { w.traffic.send(context.Background(), time.Now()) })
		}
		burst.Wait()
	}
}

// A Schedule says when a process follows its plan. The times are those of soak.Clock.
type Schedule struct {
	Plan       workload.Plan
	Start, End time.Duration // calls begin between these times
	Deadline   time.Duration // a call that has not returned by this time has failed
	FirstGet   time.Duration // when the first ordinary command is due
}

// Run makes the calls of a plan, and sends ordinary commands meanwhile.
func (w *Worker) Run(s Schedule, _ *None) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	w.dialer.resetChanges()
	var group sync.WaitGroup
	group.Go(func() { w.traffic.run(ctx, workload.TimeOf(s.FirstGet), workload.TimeOf(s.End)) })
	group.Go(func() { w.caller.Follow(ctx, s.Plan, s.Start, s.End) })
	done := make(chan struct{})
	go func() {
		group.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(s.Deadline - soak.Clock()):
	}
	return nil
}

// Block acquires lock 0, and holds the lock until Unblock is called. It tries again after a failure.
func (w *Worker) Block(None, *None) error {
	held := make(chan error, 1)
	go func() {
		for range 5 {
			if w.caller.Call(context.Background(), workload.Call{Called: soak.Clock(), Staged: true}, func(context.Context) {
				held <- nil
				<-w.unblock
			}) {
				return
			}
		}
		held <- errors.New("the lock cannot be acquired")
	}()
	return <-held
}

// Unblock ends the hold of Block.
func (w *Worker) Unblock(None, *None) error {
	close(w.unblock)
	return nil
}

// A Log contains the records of one process.
type Log struct {
	Calls       []workload.Call
	Gets        []Get
	Connections Connections
	Crashed     bool // the process has ended by itself, and its records are lost
}

// Log returns the records of the process.
func (w *Worker) Log(_ None, l *Log) error {
	*l = Log{Calls: w.caller.Calls(), Gets: w.traffic.records(), Connections: w.dialer.connections()}
	return nil
}
