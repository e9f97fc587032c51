package node_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// When a node begins to refuse connections, the hooks receive one NodeFailed. When the node works again, they receive
// one NodeRecovered. In between, they receive Degraded for each call.
func TestEventsOfANodeThatRefuses(t *testing.T) {
	locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
		var recorder locktest.Recorder
		m := w.NewMutex(redlatch.WithHooks(recorder.Hook))
		cycle := func() {
			w.Helper()
			w.Must(m.Lock(w.Context()))
			synctest.Wait() // the failing node may answer last
			w.Must(m.Extend(w.Context()))
			synctest.Wait()
			w.Must(m.Unlock(w.Context()))
			synctest.Wait()
		}
		cycle()
		recorder.Take()
		w.Faulty[2].Refuse(locktest.ErrDown)
		cycle()
		cycle()
		count := func(events []redlatch.Event) map[redlatch.EventKind]int {
			kinds := make(map[redlatch.EventKind]int)
			for _, e := range events {
				kinds[e.Kind]++
				switch e.Kind {
				case redlatch.NodeFailed, redlatch.NodeRecovered:
					if e.Node != 2 || e.HoldID != 0 || (e.Err != nil) != (e.Kind == redlatch.NodeFailed) {
						t.Error(locktest.Describe(e))
					}
				case redlatch.Degraded:
					var node *redlatch.NodeError
					if e.HoldID == 0 || !errors.As(e.Err, &node) || node.Node != 2 || !errors.Is(e.Err, locktest.ErrDown) {
						t.Error(locktest.Describe(e))
					}
					if edge := strings.Contains(e.Err.Error(), "if one more fails, no quorum is left"); edge != (len(w.Nodes) == 3) {
						t.Error(locktest.Describe(e))
					}
				}
			}
			return kinds
		}
		kinds := count(recorder.Take())
		if kinds[redlatch.NodeFailed] != 1 || kinds[redlatch.NodeRecovered] != 0 || kinds[redlatch.Degraded] < 5 || kinds[redlatch.Acquired] != 2 {
			t.Errorf("while the node fails: got the events %v", kinds)
		}
		w.Faulty[2].Refuse(nil)
		cycle()
		cycle()
		kinds = count(recorder.Take())
		if kinds[redlatch.NodeFailed] != 0 || kinds[redlatch.NodeRecovered] != 1 || kinds[redlatch.Degraded] > 1 || kinds[redlatch.Acquired] != 2 {
			t.Errorf("after the node has recovered: got the events %v", kinds)
		}
		cycle()
		if kinds = count(recorder.Take()); len(kinds) != 3 {
			t.Errorf("later: got the events %v, want three kinds", kinds)
		}
	})
}

// If a call fails because nodes have failed, the hooks receive NodeFailed for each node before AcquireFailed.
func TestEventsWhenAllNodesRefuse(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		for _, faulty := range w.Faulty {
			faulty.Refuse(locktest.ErrDown)
		}
		m := w.NewMutex(redlatch.WithHooks(recorder.Hook))
		for first := range 2 {
			err := m.TryLock(w.Context())
			w.WantErr(err, locktest.ErrDown)
			events := recorder.Take()
			last := events[len(events)-1]
			if last.Kind != redlatch.AcquireFailed || !errors.Is(last.Err, err) || last.Waited {
				t.Error(locktest.Describe(last))
			}
			failing := make(map[int]bool)
			for _, e := range events[:len(events)-1] {
				if e.Kind != redlatch.NodeFailed || !errors.Is(e.Err, locktest.ErrDown) || failing[e.Node] {
					t.Error(locktest.Describe(e))
				}
				failing[e.Node] = true
			}
			if want := []int{len(w.Nodes), 0}[first]; len(failing) != want {
				t.Errorf("got failures of the nodes %v, want %d of them", failing, want)
			}
		}
		for _, faulty := range w.Faulty {
			faulty.Refuse(nil)
		}
		w.Must(m.Lock(w.Context()))
		w.Must(m.Unlock(w.Context()))
		synctest.Wait()
		recovered := 0
		for _, e := range recorder.Take() {
			if e.Kind == redlatch.NodeRecovered {
				recovered++
			}
		}
		if recovered != len(w.Nodes) {
			t.Errorf("%d nodes have recovered, want %d", recovered, len(w.Nodes))
		}
	})
}

// If a node does not respond, the hooks receive NodeFailed after the node timeout, even if the call has already
// returned. If the driver does not return in time, the next call reports the failure.
func TestEventsOfAnUnresponsiveNode(t *testing.T) {
	for driver, run := range locktest.Drivers {
		t.Run(driver, func(t *testing.T) {
			run(t, 3, func(w *locktest.World) {
				var recorder locktest.Recorder
				w.Faulty[1].Hang()
				m := w.Lock(redlatch.WithHooks(recorder.Hook))
				w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Acquired, HoldID: 1, Until: time.Now().Add(locktest.Validity)})
				time.Sleep(locktest.NodeTimeout)
				if driver == "bounded" {
					w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.NodeFailed, Node: 1, Err: pool.ErrNoAnswer})
					w.Must(m.Extend(w.Context()))
				} else {
					w.WantEvents(&recorder)
					w.Must(m.Extend(w.Context()))
					if failed := recorder.Take(); len(failed) != 3 || failed[0].Kind != redlatch.NodeFailed || failed[0].Node != 1 || !errors.Is(failed[0].Err, pool.ErrNoAnswer) {
						t.Errorf("got the events %v, want NodeFailed and two others", failed)
					}
					w.Must(m.Extend(w.Context()))
				}
				w.WantEvents(&recorder,
					redlatch.Event{Kind: redlatch.Extended, HoldID: 1, Until: time.Now().Add(locktest.Validity)},
					redlatch.Event{Kind: redlatch.Degraded, HoldID: 1, Err: pool.ErrNoAnswer})
				w.Faulty[1].Resume()
				time.Sleep(2 * time.Second)
				w.Must(m.Extend(w.Context()))
				synctest.Wait()
				w.Must(m.Extend(w.Context()))
				recovered, degraded := 0, 0
				for _, e := range recorder.Take() {
					switch {
					case e.Kind == redlatch.NodeRecovered && e.Node == 1:
						recovered++
					case e.Kind == redlatch.Degraded:
						degraded++
					}
				}
				if recovered != 1 || degraded > 1 {
					t.Errorf("got %d NodeRecovered and %d Degraded, want 1 and at most 1", recovered, degraded)
				}
				w.Must(m.Unlock(w.Context()))
			})
		})
	}
}

// If no node responds, the hooks receive NodeFailed for every node after the node timeout. This works with any driver.
func TestEventsWhenAllNodesAreUnresponsive(t *testing.T) {
	for driver, run := range locktest.Drivers {
		for _, n := range []int{1, 3} {
			t.Run(driver, func(t *testing.T) {
				run(t, n, func(w *locktest.World) {
					var recorder locktest.Recorder
					for _, faulty := range w.Faulty {
						faulty.Hang()
					}
					w.WantErr(w.NewMutex(redlatch.WithHooks(recorder.Hook)).TryLock(w.Context()), pool.ErrNoAnswer)
					var failed, refused int
					for _, e := range recorder.Take() {
						switch {
						case e.Kind == redlatch.NodeFailed && errors.Is(e.Err, pool.ErrNoAnswer):
							failed++
						case e.Kind == redlatch.AcquireFailed && e.Took >= locktest.NodeTimeout:
							refused++
						default:
							t.Error(locktest.Describe(e))
						}
					}
					if failed != n || refused != 1 {
						t.Errorf("got %d NodeFailed and %d AcquireFailed, want %d and 1", failed, refused, n)
					}
				})
			})
		}
	}
}

// If the caller's context was cancelled before a node answered, the node has not failed, and the hooks do not receive
// NodeFailed. The same applies if there was nothing to send.
func TestCancelledCallsAreNotNodeFailures(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		m := w.NewMutex(redlatch.WithHooks(recorder.Hook))
		for _, faulty := range w.Faulty {
			faulty.Delay(100*time.Millisecond, 100*time.Millisecond)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel()
		w.WantErr(m.Lock(ctx), context.DeadlineExceeded)
		time.Sleep(time.Second)
		w.WantErr(m.Lock(ctx), context.DeadlineExceeded)
		w.Must(m.Lock(w.Context()))
		w.Must(m.Unlock(w.Context()))
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotHeld) // sends nothing, because no node has the key
		for _, e := range recorder.Take() {
			if e.Kind == redlatch.NodeFailed || e.Kind == redlatch.NodeRecovered || e.Kind == redlatch.Degraded {
				t.Error(locktest.Describe(e))
			}
		}
	})
}

// Failures and recoveries of a node are reported alternately, even if the state of the node changes while a hook runs.
func TestNodeEventsAlternate(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var recorder locktest.Recorder
		entered, leave := make(chan struct{}), make(chan struct{})
		first := true
		slow := func(ctx context.Context, e redlatch.Event) {
			if e.Kind == redlatch.NodeFailed && first {
				first = false
				close(entered)
				<-leave
			}
		}
		hooks := redlatch.WithHooks(slow, recorder.Hook)
		w.Faulty[0].Refuse(locktest.ErrDown)
		w.Locker.NewMutex("one", hooks).Lock(w.Context())
		<-entered
		w.Faulty[0].Refuse(nil)
		w.Locker.NewMutex("two", hooks).Lock(w.Context())
		synctest.Wait()
		w.Faulty[0].Refuse(locktest.ErrDown)
		w.Locker.NewMutex("three", hooks).Lock(w.Context())
		synctest.Wait()
		w.Faulty[0].Refuse(nil)
		w.Locker.NewMutex("four", hooks).Lock(w.Context())
		synctest.Wait()
		close(leave)
		var kinds []redlatch.EventKind
		for _, e := range recorder.Take() {
			if e.Kind == redlatch.NodeFailed || e.Kind == redlatch.NodeRecovered {
				kinds = append(kinds, e.Kind)
			}
		}
		if len(kinds) != 2 || kinds[0] != redlatch.NodeFailed || kinds[1] != redlatch.NodeRecovered {
			t.Errorf("got the events %v, want NodeFailed and NodeRecovered", kinds)
		}
	})
}

// If a node fails during a call without hooks, the next call with hooks reports the failure.
func TestNodeEventsNeedHooks(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Faulty[2].Refuse(locktest.ErrDown)
		w.Must(w.Locker.NewMutex("another").Lock(w.Context()))
		w.WantEvents(&recorder)
		w.Lock(redlatch.WithHooks(recorder.Hook))
		failed := 0
		for _, e := range recorder.Take() {
			if e.Kind == redlatch.NodeFailed {
				failed++
			}
		}
		if failed != 1 {
			t.Errorf("got %d NodeFailed, want 1", failed)
		}
	})
}

// If a call fails, its hooks receive the failure of the call, but not Degraded.
func TestFailedCallsAreNotDegraded(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Faulty[2].Refuse(locktest.ErrDown)
		m := w.Lock(redlatch.WithHooks(recorder.Hook))
		recorder.Take()
		w.Evict(w.All()...)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
		w.Take(0, 1)
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken)
		kinds := recorder.TakeKinds()
		if want := []redlatch.EventKind{redlatch.ExtendFailed, redlatch.Lost, redlatch.ReleaseFailed, redlatch.AcquireFailed}; !slices.Equal(kinds, want) {
			t.Errorf("got the events %v, want %v", kinds, want)
		}
		w.Faulty[2].Refuse(nil)
	})
}

// The hooks receive NodeFailed before AcquireFailed, even if a hook is slow.
func TestNodeEventPrecedesItsConsequence(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		for _, faulty := range w.Faulty {
			faulty.Refuse(locktest.ErrDown)
		}
		slow := func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.NodeFailed {
				time.Sleep(10 * time.Millisecond)
			}
		}
		w.WantErr(w.NewMutex(redlatch.WithHooks(slow, recorder.Hook)).TryLock(w.Context()), locktest.ErrDown)
		events := recorder.Take()
		if last := events[len(events)-1]; last.Kind != redlatch.AcquireFailed || len(events) != len(w.Nodes)+1 {
			t.Errorf("got the events %v, want NodeFailed for each node, and then AcquireFailed", events)
		}
	})
}

// A node that refuses one operation still counts as failing when it serves a different one. A node that was
// unresponsive, or temporarily refused every operation, recovers as soon as it serves any operation.
func TestNodeThatRefusesOneOperationHasNotRecovered(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var recorder locktest.Recorder
		var failure error
		node := memory.New()
		m := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if req.Op == protocol.Extend && failure != nil {
				return protocol.Answer{}, failure
			}
			return node.Ask(ctx, req)
		})).NewMutex(locktest.Name, redlatch.WithHooks(recorder.Hook))
		for _, c := range []struct {
			failure           error
			failed, recovered int
		}{
			{&pool.ServerError{Message: "OOM"}, 1, 0},
			{pool.ErrClosed, 1, 2},
			{&pool.ServerError{Message: "LOADING"}, 2, 2}, // a server that is loading refuses every operation
			{nil, 0, 0},
		} {
			failure = c.failure
			kinds := make(map[redlatch.EventKind]int)
			for range 2 {
				m.Lock(t.Context())
				m.Extend(t.Context())
				m.Unlock(t.Context())
			}
			for _, e := range recorder.Take() {
				kinds[e.Kind]++
			}
			if kinds[redlatch.NodeFailed] != c.failed || kinds[redlatch.NodeRecovered] != c.recovered {
				t.Errorf("%v: got the events %v", c.failure, kinds)
			}
		}
	})
}

// A node that cannot issue a fencing token counts as failing, even if it serves other operations.
func TestNodeWithoutFencingTokensHasNotRecovered(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var recorder locktest.Recorder
		node := memory.New()
		locker := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			a, err := node.Ask(ctx, req)
			a.Fence = 0
			return a, err
		}))
		plain := locker.NewMutex("another", redlatch.WithHooks(recorder.Hook))
		plain.Lock(t.Context())
		recorder.Take()
		for range 2 {
			locker.NewMutex(locktest.Name, redlatch.WithFence(), redlatch.WithHooks(recorder.Hook)).TryLock(t.Context())
			synctest.Wait() // until the key is released
			plain.Extend(t.Context())
		}
		kinds := recorder.TakeKinds()
		want := []redlatch.EventKind{redlatch.NodeFailed, redlatch.AcquireFailed, redlatch.Extended, redlatch.AcquireFailed, redlatch.Extended}
		if !slices.Equal(kinds, want) {
			t.Errorf("got the events %v, want %v", kinds, want)
		}
	})
}
