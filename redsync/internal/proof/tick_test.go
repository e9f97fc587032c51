package proof_test

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

// A redialing pool leads to a dead server, and reports that after the given time. Like the pools of redsync, it does not tell
// that nothing was sent.
type redialing time.Duration

func (d redialing) Ask(ctx context.Context, _ protocol.Request) (protocol.Answer, error) {
	select {
	case <-ctx.Done():
		return protocol.Answer{}, ctx.Err()
	case <-time.After(time.Duration(d)):
		return protocol.Answer{}, pool.ErrClosed
	}
}

func (redialing) Get(context.Context) (redis.Conn, error) { return nil, syscall.ECONNREFUSED }

// splitters returns three processes. Two of them are near one of the first two nodes each, so their tries split the vote. The
// function third returns a pool for the last node.
func (w *world) splitters(third func() redis.Pool) []*redsync.Redsync {
	var all []*redsync.Redsync
	for zone := range 3 {
		var pools []redis.Pool
		for i, node := range w.nodes[:2] {
			link := protocoltest.Wrap(node)
			link.Delay(time.Millisecond, time.Millisecond)
			if i != zone {
				link.Delay(2*time.Millisecond, 2*time.Millisecond)
			}
			pools = append(pools, native{link})
		}
		all = append(all, redsync.New(append(pools, third())...))
	}
	return all
}

// wantOneWinnerPerTick lets all replicas try a new lock in each period.
func (w *world) wantOneWinnerPerTick(replicas []*redsync.Redsync, period time.Duration) {
	w.Helper()
	for tick := range 8 {
		next := time.Now().Add(period)
		var calls []func() error
		for _, rs := range replicas {
			calls = append(calls, rs.NewMutex(fmt.Sprint("tick ", tick)).TryLock)
		}
		w.wantOneWinner(calls)
		time.Sleep(time.Until(next))
	}
}

// The acquire and its release on the dead node would use up the time in which TryLock asks again.
func TestTicksBesideANodeThatFailsSlowly(t *testing.T) {
	for _, period := range []time.Duration{3 * time.Second, 5 * time.Second, time.Minute} {
		t.Run(period.String(), func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				dead := func() redis.Pool { return redialing(nodeTimeout - time.Millisecond) }
				w.wantOneWinnerPerTick(w.splitters(dead), period)
			})
		})
	}
}

// No later answer corrects the latency of a node that has failed.
func TestTicksBesideAFailedNodeWhoseLastAnswerWasSlow(t *testing.T) {
	for _, period := range []time.Duration{3 * time.Second, 5 * time.Second} {
		t.Run(period.String(), func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				var links []*protocoltest.Faulty
				replicas := w.splitters(func() redis.Pool {
					links = append(links, protocoltest.Wrap(w.nodes[2]))
					return native{links[len(links)-1]}
				})
				w.faulty = append(w.faulty, links...)
				for i, rs := range replicas {
					links[i].Delay(0, nodeTimeout/2)
					m := rs.NewMutex(name)
					if err := m.Lock(); err != nil {
						w.Fatal(err)
					}
					w.wantTrue(m.Unlock())
					time.Sleep(time.Second)
					links[i].Hang()
				}
				w.wantOneWinnerPerTick(replicas, period)
			})
		})
	}
}
