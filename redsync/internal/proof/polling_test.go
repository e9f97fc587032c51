package proof_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

// The tests in this file run the programs that the migration guide warns about. Each program has a bug that the slow handoffs
// of redsync hide.

// A replica returns the mutexes of one process.
type replica func(name string) *redsync.Mutex

// replicas returns processes whose servers are a millisecond away.
func (w *world) replicas(n int, options ...redsync.Option) (all []replica) {
	for range n {
		var pools []redis.Pool
		for _, node := range w.nodes {
			link := protocoltest.Wrap(node)
			link.Delay(time.Millisecond/2, time.Millisecond/2)
			pools = append(pools, native{link})
		}
		rs := redsync.New(pools...)
		all = append(all, func(name string) *redsync.Mutex { return rs.NewMutex(name, options...) })
	}
	return all
}

// wantHiddenByPolling checks that a program fails in most rounds with the wait queue, and in few rounds with WithPolling.
func wantHiddenByPolling(t *testing.T, fails func(w *world, name string, options ...redsync.Option) bool) {
	const rounds = 60
	count := func(options ...redsync.Option) (failed int) {
		inWorld(t, 1, func(w *world) {
			for round := range rounds {
				if fails(w, fmt.Sprint("round ", round), options...) {
					failed++
				}
				time.Sleep(time.Second / 3)
			}
		})
		return failed
	}
	queued, polling := count(), count(redsync.WithRedlatch(redlatch.WithPolling(150*time.Millisecond)))
	t.Logf("failed rounds of %d: %d with the wait queue, %d with polling", rounds, queued, polling)
	if queued <= rounds/2 || polling >= rounds/3 {
		t.Error("want most rounds with the wait queue, and few with polling")
	}
}

func TestPollingHidesCommitAfterUnlock(t *testing.T) {
	wantHiddenByPolling(t, func(w *world, name string, options ...redsync.Option) bool {
		var row atomic.Int32
		var requests sync.WaitGroup
		for _, newMutex := range w.replicas(2, options...) {
			requests.Go(func() {
				m := newMutex(name)
				if err := m.Lock(); err != nil {
					w.Errorf("Lock: %v", err)
				}
				read := row.Load()
				time.Sleep(20 * time.Millisecond)
				w.wantTrue(m.Unlock())
				time.Sleep(3 * time.Millisecond)
				row.Store(read + 1)
			})
			time.Sleep(5 * time.Millisecond)
		}
		requests.Wait()
		return row.Load() != 2
	})
}

func TestPollingHidesUnsortedNames(t *testing.T) {
	wantHiddenByPolling(t, func(w *world, name string, options ...redsync.Option) bool {
		a, b := name+" a", name+" b"
		orders := [][]string{{a, b}, {a, b}, {b, a}}
		var failed atomic.Bool
		var transfers sync.WaitGroup
		for i, newMutex := range w.replicas(len(orders), options...) {
			transfers.Go(func() {
				for _, account := range orders[i] {
					m := newMutex(account)
					if m.Lock() != nil {
						failed.Store(true)
						return
					}
					defer m.Unlock()
				}
				time.Sleep(40 * time.Millisecond)
			})
			time.Sleep(10 * time.Millisecond)
		}
		transfers.Wait()
		return failed.Load()
	})
}

func TestPollingLeavesRoomForTryLock(t *testing.T) {
	wantHiddenByPolling(t, func(w *world, name string, options ...redsync.Option) bool {
		all := w.replicas(4, options...)
		var done atomic.Bool
		var workers sync.WaitGroup
		defer workers.Wait()
		defer done.Store(true)
		for _, newMutex := range all[1:] {
			workers.Go(func() {
				for m := newMutex(name); !done.Load(); time.Sleep(20 * time.Millisecond) {
					if m.Lock() == nil {
						time.Sleep(20 * time.Millisecond)
						m.Unlock()
					}
				}
			})
		}
		m := all[0](name)
		for range 10 {
			time.Sleep(53 * time.Millisecond)
			if m.TryLock() == nil {
				w.wantTrue(m.Unlock())
				return false
			}
		}
		return true
	})
}
