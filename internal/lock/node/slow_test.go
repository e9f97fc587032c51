package node_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// If the other nodes form a quorum, calls stop sending requests to a hung node even before the node timeout has passed.
func TestSlowNodeIsSkipped(t *testing.T) {
	for driver, run := range locktest.Drivers {
		t.Run(driver, func(t *testing.T) {
			run(t, 3, func(w *locktest.World) {
				w.Faulty[2].Hang()
				w.Faulty[0].Delay(0, time.Millisecond)
				w.Faulty[1].Delay(0, time.Millisecond)
				before := runtime.NumGoroutine()
				for range 500 {
					m := w.Lock()
					w.Must(m.Extend(w.Context()))
					w.Must(m.Unlock(w.Context()))
					w.WantGoroutines(before + 24)
				}
				acquires := 0
				for _, op := range w.TakeSent(2) {
					if op == protocol.Acquire {
						acquires++
					}
				}
				if acquires > 10 {
					w.Errorf("the node received %d acquires, want at most 10", acquires)
				}
				w.Faulty[2].Resume()
				time.Sleep(3 * time.Second)
				w.WantNoKeys()
			})
		})
	}
}

// Slow nodes still receive requests if the other nodes are not a quorum.
func TestSlowMajorityIsAsked(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		for _, faulty := range w.Faulty[:2] {
			faulty.Delay(0, 50*time.Millisecond)
		}
		for range 10 {
			go w.Locker.NewMutex("other").TryLock(w.Context())
		}
		time.Sleep(20 * time.Millisecond)
		w.WantDuration(50*time.Millisecond, func() { w.Lock() })
	})
}

// If the answers of a node always take 20 ms, the node does not count as slow.
func TestDistantNodeIsNotSlow(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Delay(10*time.Millisecond, 10*time.Millisecond)
		for range 20 {
			w.Must(w.Lock().Unlock(w.Context()))
			time.Sleep(100 * time.Millisecond)
		}
		w.TakeSent(2)
		for i := range 20 {
			w.Must(w.Locker.NewMutex(string(rune('a' + i))).Lock(w.Context()))
			time.Sleep(2 * time.Millisecond)
		}
		if got := len(w.TakeSent(2)); got != 20 {
			w.Errorf("the node received %d requests, want 20", got)
		}
	})
}

// If a node is slow, but answers in time, the hooks do not receive NodeFailed.
func TestSlowNodeHasNotFailed(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Faulty[2].Delay(0, locktest.NodeTimeout-time.Millisecond)
		w.Faulty[0].Delay(0, time.Millisecond)
		w.Faulty[1].Delay(0, time.Millisecond)
		for range 100 {
			w.Must(w.Lock(redlatch.WithHooks(recorder.Hook)).Unlock(w.Context()))
		}
		asked := len(w.TakeSent(2))
		if asked >= 100 {
			t.Errorf("the node received %d requests, want fewer than 100", asked)
		}
		for _, e := range recorder.Take() {
			if e.Kind != redlatch.Acquired && e.Kind != redlatch.Released {
				t.Error(locktest.Describe(e))
			}
		}
	})
}

// A node is slow when it has answered none of eight requests for more than 5 ms. It is unresponsive when it has been silent
// for a node timeout, until no call has tried to use it for another second.
func TestLimitsOfSlowAndUnresponsiveNodes(t *testing.T) {
	const timeout = 50 * time.Millisecond
	for _, test := range []struct {
		requests int
		after    time.Duration
		want     node.Condition
	}{
		{7, 5*time.Millisecond + 1, node.Answering},
		{8, 5 * time.Millisecond, node.Answering},
		{8, 5*time.Millisecond + 1, node.Slow},
		{1, timeout - 1, node.Answering},
		{1, timeout, node.Unresponsive},
		{1, timeout + time.Second, node.Unresponsive},
		{1, timeout + time.Second + 1, node.Answering},
	} {
		bubble.Test(t, func(t *testing.T) {
			ended := make(chan struct{})
			defer close(ended)
			hung := locktest.PoolFunc(func(context.Context, protocol.Request) (protocol.Answer, error) {
				<-ended
				return protocol.Answer{}, nil
			})
			n := node.New(node.Describe(hung), new(node.Server), new(tasks.Group))
			for range test.requests {
				go n.Send(t.Context(), &request.Spec{Request: protocol.Request{Op: protocol.Check}, Limits: request.HardLimit(timeout)}, nil)
			}
			time.Sleep(test.after)
			if got := n.Condition(time.Now(), timeout); got != test.want {
				t.Errorf("%+v: got the condition %v", test, got)
			}
		})
	}
}

// The answer that ends a stall is slow, but says nothing about the next answer.
func TestRecoveredNodeIsAsked(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		m := w.Lock(redlatch.WithNodeTimeout(locktest.NodeTimeout))
		synctest.Wait()
		w.Faulty[2].Hang()
		w.Must(m.Extend(w.Context()))
		time.Sleep(time.Second)
		w.Faulty[2].Resume()
		synctest.Wait()
		w.Faulty[1].Hang()
		w.Must(m.Extend(w.Context()))
	})
}
