package round_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A node receives the release after the acquire, even if the acquire takes long to arrive.
func TestReleaseDoesNotOvertakeAcquire(t *testing.T) {
	locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
		w.Faulty[0].Delay(200*time.Millisecond, 0)
		m := w.Lock()
		synctest.Wait()
		w.Faulty[0].Delay(0, 0)
		w.Must(m.Unlock(w.Context()))
		time.Sleep(locktest.NodeTimeout)
		w.WantNoKeys()
	})
}

// Extend can set a missing key on a node. The node receives the release after this request, even if the request is
// slow.
func TestReleaseDoesNotOvertakeRepair(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[0].Refuse(locktest.ErrDown)
		m := w.Lock()
		synctest.Wait()
		w.Faulty[0].Refuse(nil)
		w.Faulty[0].Delay(100*time.Millisecond, 100*time.Millisecond)
		w.Must(m.Extend(w.Context()))
		synctest.Wait()
		w.Faulty[0].Delay(0, 0)
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// If Lock is called right after Unlock, each node receives their requests in that order.
func TestAcquireDoesNotOvertakeRelease(t *testing.T) {
	locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
		m := w.Lock()
		synctest.Wait()
		w.Faulty[0].Delay(50*time.Millisecond, 0)
		w.Must(m.Unlock(w.Context()))
		w.Faulty[0].Delay(0, 0)
		w.Must(m.Lock(w.Context()))
		time.Sleep(time.Second)
		for i, node := range w.Nodes {
			if got := node.Keys()[locktest.Name]; got != m.Value() {
				w.Errorf("node %d has the key %q, want %q", i, got, m.Value())
			}
		}
	})
}

// If a driver hangs during an acquire, the release is sent when the driver returns, however long this takes.
func TestReleaseFollowsAnAcquireThatIsStuck(t *testing.T) {
	locktest.RunUnbounded(t, 3, func(w *locktest.World) {
		w.Faulty[0].Hang()
		m := w.Lock()
		time.Sleep(time.Second) // until the node is known to be unresponsive
		w.Must(m.Unlock(w.Context()))
		w.Must(w.Lock().Unlock(w.Context()))
		time.Sleep(time.Minute)
		w.Faulty[0].Resume()
		w.WantNoKeys()
	})
}

// Lock does not wait for a slow node. The node sets its key afterwards.
func TestSlowNodeReceivesTheLockAfterwards(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Delay(50*time.Millisecond, 50*time.Millisecond)
		m := w.NewMutex()
		w.WantDuration(0, func() { w.Must(m.Lock(w.Context())) })
		w.WantKeys(m.Value(), m.Value(), "")
		time.Sleep(time.Second)
		w.WantKeys(m.Value(), m.Value(), m.Value())
	})
}

// A mutex sends its commands to a node one after the other. If a command has already waited for the whole node timeout,
// it is not sent. Each command that is sent gets the full node timeout. With a shorter timeout, a missing answer would
// not show that the node is unresponsive.
func TestCommandsToOneNodeWaitForEachOther(t *testing.T) {
	for _, test := range []struct {
		delay time.Duration
		want  int // commands that are sent within the node timeout of 400 ms
	}{{150 * time.Millisecond, 3}, {200 * time.Millisecond, 2}} {
		locktest.Run(t, 3, func(w *locktest.World) {
			m := w.Lock(redlatch.WithNodeTimeout(locktest.NodeTimeout))
			synctest.Wait()
			for i, faulty := range w.Faulty {
				faulty.Delay(0, test.delay)
				w.TakeSent(i)
			}
			for range 4 {
				go locktest.Valid(m)
				synctest.Wait()
			}
			time.Sleep(time.Second)
			for i, faulty := range w.Faulty {
				requests := faulty.Requests()
				if len(requests) != test.want {
					w.Errorf("node %d received %d requests, want %d", i, len(requests), test.want)
				}
				for _, req := range requests {
					if req.Timeout != locktest.NodeTimeout {
						w.Errorf("%v has the timeout %v, want %v", req.Op, req.Timeout, locktest.NodeTimeout)
					}
				}
			}
		})
	}
}

// If a waiting client asks faster than a slow node answers, the node receives only the latest request.
func TestSlowNodeReceivesTheLatestRequest(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(w.All()...)
		start := time.Now()
		l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
			if i == 2 && req.Wait {
				if age := time.Since(start) - req.Waited; age > 100*time.Millisecond { // the client asks every 50 ms
					t.Errorf("node 2 received a request that is %v old, want at most 100ms", age)
				}
				time.Sleep(150 * time.Millisecond)
			}
			return ask()
		})
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		w.WantErr(l.NewMutex(locktest.Name).Lock(ctx), context.DeadlineExceeded)
	})
}

// The context of a command has the values of the caller's context, but is not cancelled with it.
func TestCommandsOutliveTheContext(t *testing.T) {
	type key struct{}
	locktest.Run(t, 3, func(w *locktest.World) {
		ctx, cancel := context.WithCancel(context.WithValue(context.Background(), key{}, "trace"))
		var pools []pool.Pool
		for _, node := range w.Nodes {
			pools = append(pools, locktest.PoolFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
				ctx.Value(key{})
				cancel()
				time.Sleep(locktest.NodeTimeout / 2)
				if ctx.Value(key{}) != "trace" || ctx.Err() != nil {
					w.Errorf("%v: got a context with the value %v, want trace; error: %v", req.Op, ctx.Value(key{}), ctx.Err())
				}
				return node.Ask(ctx, req)
			}))
		}
		w.WantErr(redlatch.New(pools...).NewMutex(locktest.Name).Lock(ctx), context.Canceled)
		cancel()
	})
}

// Concurrent calls of Extend do not wait for each other, even if nodes have lost the key. A failed call can wait briefly for
// a remaining node, because a later extension can replace the call's request in that node's lane.
func TestConcurrentExtends(t *testing.T) {
	const remainingWait = 20 * time.Millisecond
	for _, n := range []int{3, 5} {
		locktest.Run(t, n, func(w *locktest.World) {
			m := w.Lock(locktest.WithShufflePools())
			synctest.Wait()
			for _, node := range w.Nodes[:n/2+1] {
				node.Clear()
			}
			for range 2000 {
				w.WantWithin(remainingWait, func() {
					var group sync.WaitGroup
					for range 2 {
						group.Go(func() { w.WantErr(m.Extend(w.Context()), redlatch.ErrLost) })
					}
					group.Wait()
				})
			}
		})
	}
}

// Lock and Unlock of the same mutex can run at the same time. The events of Unlock then have the HoldID of the earlier
// lock.
func TestEventsOfConcurrentUnlockAndLock(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var recorder locktest.Recorder
		m := w.Lock(redlatch.WithHooks(recorder.Hook))
		for _, faulty := range w.Faulty {
			faulty.Delay(0, 100*time.Millisecond)
		}
		go m.Unlock(w.Context())
		synctest.Wait()
		for _, faulty := range w.Faulty {
			faulty.Delay(0, 0)
		}
		time.Sleep(10 * time.Millisecond)
		w.Must(m.Lock(w.Context()))
		if len(w.Nodes) > 1 { // the nodes receive the release first
			for _, e := range recorder.Take() {
				if e.Kind == redlatch.Released && (e.HoldID != 1 || e.Held != 100*time.Millisecond) || e.Kind == redlatch.Acquired && e.HoldID == 0 {
					t.Error(locktest.Describe(e))
				}
			}
		} else {
			took, until := 100*time.Millisecond, time.Now().Add(locktest.Validity)
			time.Sleep(time.Second)
			w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Acquired, HoldID: 1, Until: until.Add(-10 * time.Millisecond)},
				redlatch.Event{Kind: redlatch.Acquired, HoldID: 2, Until: until},
				redlatch.Event{Kind: redlatch.Released, HoldID: 1, Took: took, Held: took})
		}
		w.Must(m.Unlock(w.Context()))
	})
}
