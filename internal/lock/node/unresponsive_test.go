package node_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// Even if a driver reports at once that a node does not answer, the calls do not cause a probe each.
func TestProbesAreSpaced(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		unanswered := locktest.PoolFunc(func(context.Context, protocol.Request) (protocol.Answer, error) {
			asked.Add(1)
			return protocol.Answer{}, protocol.NoAnswer(0)
		})
		m := redlatch.New(memory.New(), memory.New(), unanswered).NewMutex(locktest.Name, locktest.Unrenewed)
		if err := m.Lock(t.Context()); err != nil {
			t.Error(err)
		}
		for range 100 {
			locktest.Valid(m)
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		if got := asked.Load(); got < 2 || got > 60 {
			t.Errorf("the node received %d requests, want 2 to 60", got)
		}
	})
}

// An unresponsive node receives only a few probes. A probe changes nothing on the node. Neither goroutines nor
// keys accumulate. When the node recovers, it grants locks again.
func TestUnresponsiveNodeIsProbed(t *testing.T) {
	for driver, run := range locktest.Drivers {
		t.Run(driver, func(t *testing.T) {
			run(t, 3, func(w *locktest.World) {
				w.Faulty[2].Hang()
				w.Must(w.Lock().Unlock(w.Context()))
				time.Sleep(locktest.NodeTimeout + 1)
				synctest.Wait()
				w.Faulty[2].ClearRequests()
				before := runtime.NumGoroutine()
				start := time.Now()
				for range 500 {
					m := w.Lock()
					w.Must(m.Extend(w.Context()))
					w.Must(m.Unlock(w.Context()))
					time.Sleep(10 * time.Millisecond)
				}
				synctest.Wait()
				w.WantGoroutines(before + 10)
				asked := w.Faulty[2].Requests()
				for _, req := range asked {
					if req.Op != protocol.Check {
						w.Errorf("the node received %v, want only probes", req.Op)
					}
				}
				if most := int(time.Since(start)/locktest.NodeTimeout) + 2; len(asked) > most {
					w.Errorf("the node received %d probes in %v, want at most %d", len(asked), time.Since(start), most)
				}
				w.Faulty[2].ClearRequests()
				w.Faulty[2].Resume()
				time.Sleep(2 * time.Second)
				w.WantNoKeys()
				if got := len(w.TakeSent(2)); got > 4 {
					w.Errorf("the node received %d requests when it recovered, want a probe and the releases of the first lock", got)
				}
				m := w.Lock() // the node grants this lock, too
				w.WantKeys(m.Value(), m.Value(), m.Value())
			})
		})
	}
}

// Even if a driver never returns from one command, the node receives requests again after a while.
func TestNodeRecoversFromAStuckCommand(t *testing.T) {
	locktest.RunUnbounded(t, 3, func(w *locktest.World) {
		w.Faulty[2].LoseReplies(1)
		w.Lock(redlatch.WithExpiry(time.Second))
		time.Sleep(10 * time.Second)
		m := w.Lock()
		w.WantKeys(m.Value(), m.Value(), m.Value())
	})
}

// An unresponsive node receives probes only as long as calls keep trying to use it. Once the probes have stopped, the
// next call sends a normal request to the node.
func TestUnusedNodeIsNotProbed(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Hang()
		w.Lock(redlatch.WithExpiry(time.Second))
		time.Sleep(5 * time.Second)
		w.TakeSent(2)
		time.Sleep(5 * time.Second)
		if got := w.TakeSent(2); len(got) != 0 {
			w.Errorf("the node still receives %v, although no call needs it", got)
		}
		w.Faulty[2].Resume()
		time.Sleep(10 * time.Second)
		w.Faulty[2].ClearRequests()
		m := w.Lock()
		w.WantKeys(m.Value(), m.Value(), m.Value())
		if got := w.TakeSent(2); len(got) != 1 || got[0] != protocol.Acquire {
			w.Errorf("the node received %v, want one acquire", got)
		}
	})
}

// If a majority does not respond, calls fail after the node timeout at the latest, and leave no keys.
func TestMajorityUnresponsive(t *testing.T) {
	for driver, run := range locktest.Drivers {
		t.Run(driver, func(t *testing.T) {
			for _, n := range []int{1, 3, 5} {
				run(t, n, func(w *locktest.World) {
					const timeout = 600 * time.Millisecond
					m := w.Lock(redlatch.WithExpiry(time.Minute), redlatch.WithNodeTimeout(timeout))
					synctest.Wait()
					for _, faulty := range w.Faulty[n/2:] {
						faulty.Hang()
					}
					w.WantDuration(timeout, func() { w.WantErr(m.Extend(w.Context()), redlatch.ErrNoQuorum, pool.ErrNoAnswer) })
					for range 5 { // the nodes now count as unresponsive
						start := time.Now()
						w.WantErr(m.Extend(w.Context()), pool.ErrNoAnswer)
						w.WantErr(locktest.Valid(m), pool.ErrNoAnswer)
						other := w.Locker.NewMutex("other", redlatch.WithNodeTimeout(locktest.NodeTimeout))
						w.WantErr(other.TryLock(w.Context()), pool.ErrNoAnswer)
						if got, most := time.Since(start), 2*timeout+400*time.Millisecond; got > most {
							w.Errorf("three calls took %v, want at most %v", got, most)
						}
					}
					ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
					defer cancel()
					start := time.Now()
					w.WantErr(m.Unlock(ctx), redlatch.ErrNotReleased)
					if got := time.Since(start); got > 50*time.Millisecond+locktest.Cleanup {
						w.Errorf("Unlock took %v, want little more than the context's 50ms", got)
					}
					for _, faulty := range w.Faulty {
						faulty.Resume()
					}
					time.Sleep(3 * time.Second)
					w.WantNoKeys()
				})
			}
		})
	}
}

// If the only node does not respond, a call returns after 3 s, or earlier if its context ends.
func TestOnlyNodeUnresponsive(t *testing.T) {
	for driver, run := range locktest.Drivers {
		t.Run(driver, func(t *testing.T) {
			run(t, 1, func(w *locktest.World) {
				m := w.Lock()
				w.Faulty[0].Hang()
				calls := []func(context.Context) error{m.Extend, private.Of(m).Valid, w.Locker.NewMutex("other").TryLock, m.Unlock}
				for _, call := range calls {
					start := time.Now()
					w.WantErr(call(context.Background()))
					if got := time.Since(start); got > locktest.Patience {
						w.Errorf("the call took %v, want at most %v", got, locktest.Patience)
					}
				}
				for _, call := range calls {
					ctx, cancel := context.WithTimeout(context.Background(), 30*time.Millisecond)
					start := time.Now()
					w.WantErr(call(ctx))
					if got := time.Since(start); got > 30*time.Millisecond {
						w.Errorf("the call took %v, want at most the context's 30ms", got)
					}
					cancel()
				}
			})
		})
	}
}

// With a single node, every call sends a request, even if the node has not answered for a long time.
func TestOnlyNodeIsAlwaysAsked(t *testing.T) {
	for driver, run := range locktest.Drivers {
		t.Run(driver, func(t *testing.T) {
			run(t, 1, func(w *locktest.World) {
				w.Faulty[0].Hang()
				w.WantDuration(2*locktest.Patience, func() {
					for range 2 {
						w.WantErr(w.Locker.NewMutex("other").TryLock(w.Context()), pool.ErrNoAnswer)
					}
				})
				time.AfterFunc(locktest.NodeTimeout/2, w.Faulty[0].Resume)
				w.WantDuration(locktest.NodeTimeout/2, func() { w.Must(w.NewMutex().TryLock(w.Context())) })
			})
		})
	}
}

// If the driver of the only node does not return, the number of goroutines that wait for it stays bounded.
func TestStuckDriverLeavesFewGoroutines(t *testing.T) {
	locktest.RunUnbounded(t, 1, func(w *locktest.World) {
		before := runtime.NumGoroutine()
		w.Faulty[0].Hang()
		for range 100 {
			w.WantErr(w.NewMutex().TryLock(w.Context()), pool.ErrNoAnswer)
			w.WantGoroutines(before + 60)
		}
		w.Faulty[0].Resume()
		time.Sleep(3 * time.Second)
		w.WantNoKeys()
		w.WantDuration(0, func() { w.Must(w.Lock().Unlock(w.Context())) })
	})
}
