package soak

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// runWorkers runs 8 workers until they have acquired 50 locks and every kind of call has succeeded. The callback
// returns the node that worker i uses. runWorkers returns all calls.
func runWorkers(t *testing.T, node func(i int) pool.Pool) []history.Call {
	t.Helper()
	var mu sync.Mutex
	var calls []history.Call              // guarded by mu
	succeeded := make(map[history.Op]int) // the calls that succeeded; guarded by mu
	done := make(chan struct{})
	closeDone := sync.OnceFunc(func() { close(done) })
	var stop atomic.Bool
	var pace atomic.Int64
	pace.Store(1)
	var group sync.WaitGroup
	for i := range 8 {
		w := &worker{
			name:   fmt.Sprint(i),
			seed:   uint64(i),
			locker: redlatch.New(node(i)),
			pace:   &pace,
			send: func(m message) {
				if m.Call != nil {
					mu.Lock()
					defer mu.Unlock()
					calls = append(calls, *m.Call)
					if m.Call.OK {
						succeeded[m.Call.Op]++
					}
					if succeeded[history.Lock] >= 50 && len(succeeded) == int(history.Valid-history.Lock)+1 {
						closeDone()
					}
				}
			},
		}
		group.Go(func() { w.work(&stop) })
	}
	<-done
	stop.Store(true)
	group.Wait()
	return calls
}

func TestWorkersOnOneNode(t *testing.T) {
	node := memory.New()
	calls := runWorkers(t, func(int) pool.Pool { return node })
	if err := Check(calls, time.Minute).Err(); err != nil {
		t.Error(err)
	}
}

// Workers that use different nodes can hold the same lock at the same time. Check must report the overlaps, and must
// find that the calls are not linearizable.
func TestWorkersOnDifferentNodesAreReported(t *testing.T) {
	calls := runWorkers(t, func(int) pool.Pool { return memory.New() })
	v := Check(calls, time.Minute)
	if len(v.Overlaps) == 0 {
		t.Error("got no overlaps")
	}
	if v.Order != "Illegal" {
		t.Errorf("got order %s, want Illegal", v.Order)
	}
}
