package behavior_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// A queueingPool stands for a client whose commands wait for a connection in the order of their arrival.
type queueingPool struct {
	node        pool.Pool
	connections chan struct{}
	checkouts   atomic.Uint32
}

// newQueueingPool returns a client that serves 100 commands a second.
func newQueueingPool(node pool.Pool) *queueingPool {
	p := &queueingPool{node: node, connections: make(chan struct{}, 2)}
	p.checkouts.Store(math.MaxUint32 - 500) // wraps around during the test
	return p
}

const queueingRoundTrip = 20 * time.Millisecond

func (p *queueingPool) Bounded() bool         { return true }
func (p *queueingPool) Connections() int      { return cap(p.connections) }
func (p *queueingPool) Traits() traits.Traits { return traits.Traits{Checkouts: p.checkouts.Load} }

func (p *queueingPool) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	select {
	case p.connections <- struct{}{}:
	case <-ctx.Done():
		return protocol.Answer{}, protocol.NotSent(ctx.Err())
	case <-time.After(req.Timeout):
		return protocol.Answer{}, protocol.NotSent(protocol.NoAnswer(req.Timeout))
	}
	p.useConnection()
	return p.node.Ask(context.WithoutCancel(ctx), req)
}

// useConnection returns the caller's connection after one round trip.
func (p *queueingPool) useConnection() {
	p.checkouts.Add(1)
	time.Sleep(queueingRoundTrip)
	<-p.connections
}

// get sends a command of the program, and returns its duration.
func (p *queueingPool) get() time.Duration {
	start := time.Now()
	p.connections <- struct{}{}
	p.useConnection()
	return time.Since(start)
}

// flood lets so many goroutines of the program send commands for 20 s. It returns the duration of the slowest command.
func (p *queueingPool) flood(goroutines int) time.Duration {
	end := time.Now().Add(20 * time.Second)
	slowest := make([]time.Duration, goroutines)
	var running sync.WaitGroup
	for i := range slowest {
		running.Go(func() {
			for time.Now().Before(end) {
				slowest[i] = max(slowest[i], p.get())
			}
		})
	}
	running.Wait()
	return slices.Max(slowest)
}

// callBriefly starts calls for free locks with the given pause between them, and returns how many have failed.
func callBriefly(w *locktest.World, n int, apart time.Duration) int32 {
	var calls sync.WaitGroup
	var failed atomic.Int32
	for i := range n {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(w.Context(), 300*time.Millisecond)
			defer cancel()
			if err := w.Locker.Do(ctx, fmt.Sprint("message:", i), func(context.Context) error { return nil }); err != nil {
				failed.Add(1)
			}
		})
		time.Sleep(apart)
	}
	calls.Wait()
	return failed.Load()
}

// A publicPool has only the methods that a program's own pool would have.
type publicPool interface {
	pool.Pool
	protocol.Bounded
	protocol.Limited
}

// The renewals need a third of the client's capacity, and the new calls more than the rest.
func TestManyLocksOutlastAPeakOfBriefCalls(t *testing.T) {
	for _, hasStatistics := range []bool{true, false} {
		locktest.Run(t, 1, func(w *locktest.World) {
			var p publicPool = newQueueingPool(w.Nodes[0])
			if !hasStatistics {
				p = &struct{ publicPool }{p}
			}
			w.Locker = redlatch.New(p)
			defer holdMany(w, 90)()
			if failed := callBriefly(w, 1200, 9*time.Millisecond); failed == 0 {
				t.Error("no call has failed, want a peak")
			}
		})
	}
}

// Some renewals are always due, because they need more than the client's capacity.
func TestRenewalsDoNotProlongAPeak(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Locker = redlatch.New(newQueueingPool(w.Nodes[0]))
		defer holdMany(w, 300)()
		callBriefly(w, 100, time.Millisecond)
		if failed := callBriefly(w, 60, 250*time.Millisecond); failed > 10 {
			t.Errorf("%d of 60 calls after the peak have failed, want at most 10", failed)
		}
	})
}

// Each command waits half a second for a connection. The third node, if any, has no peak.
func TestLocksOutlastAPeakOfTheProgramsCommands(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		locktest.Run(t, nodes, func(w *locktest.World) {
			var pools []pool.Pool
			for _, node := range w.Nodes {
				pools = append(pools, newQueueingPool(node))
			}
			w.Locker = redlatch.New(pools...)
			defer holdMany(w, 90)()
			var floods sync.WaitGroup
			for _, p := range pools[:nodes/2+1] {
				floods.Go(func() { p.(*queueingPool).flood(50) })
			}
			floods.Wait()
		})
	}
}

// Ten goroutines delay each other by 100 ms, and each concurrent renewal adds 10 ms.
func TestRenewalsLeaveTheProgramItsShareOfAPeak(t *testing.T) {
	for _, test := range []struct {
		name  string
		locks int
		want  time.Duration
	}{
		{"no lock is in danger", 30, 140 * time.Millisecond}, // behind one renewal and one beat,
		{"renewals are urgent", 250, 260 * time.Millisecond},
	} {
		t.Run(test.name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				p := newQueueingPool(w.Nodes[0])
				w.Locker = redlatch.New(p)
				defer holdMany(w, test.locks)()
				if got := p.flood(10); got > test.want {
					t.Errorf("a command has taken %v, want at most %v", got, test.want)
				}
			})
		})
	}
}

// Ten commands of the program, as many renewals, and two more renewals for each Locker take 280 ms.
func TestLockersDivideTheirShareOfAPeak(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newQueueingPool(w.Nodes[0])
		lockers := []*redlatch.Locker{redlatch.New(p), redlatch.New(p), redlatch.New(p), redlatch.New(p)}
		for i := range 380 {
			held, err := lockers[i%len(lockers)].Hold(w.Context(), fmt.Sprint(i))
			w.Must(err)
			defer func() { w.Must(held.Release()) }()
		}
		if got, want := p.flood(10), 350*time.Millisecond; got > want {
			t.Errorf("a command has taken %v, want at most %v", got, want)
		}
	})
}
