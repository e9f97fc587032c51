package node_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/node"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/tasks"
	"github.com/redlatch/redlatch/pool"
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
				for _, op := range w.Sent(2) {
					if op == pool.Acquire {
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
		w.Sent(2)
		for i := range 20 {
			w.Must(w.Locker.NewMutex(string(rune('a' + i))).Lock(w.Context()))
			time.Sleep(2 * time.Millisecond)
		}
		if got := len(w.Sent(2)); got != 20 {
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
		asked := len(w.Sent(2))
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

// A node is slow when eight requests are under way and the first of them was sent more than 5 ms ago. A node is
// unresponsive when one request has timed out. If it is the only node of a Locker, it is unresponsive when sixteen
// requests have timed out.
func TestLimitsOfSlowAndUnresponsiveNodes(t *testing.T) {
	const timeout = 50 * time.Millisecond
	for _, test := range []struct {
		only               bool
		requests           int
		after              time.Duration
		unresponsive, slow bool
	}{
		{requests: 7, after: 5*time.Millisecond + 1},
		{requests: 8, after: 5 * time.Millisecond},
		{requests: 8, after: 5*time.Millisecond + 1, slow: true},
		{requests: 1, after: timeout - 1},
		{requests: 1, after: timeout, unresponsive: true},
		{only: true, requests: 15, after: timeout},
		{only: true, requests: 16, after: timeout, unresponsive: true},
	} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ended := make(chan struct{})
				hung := locktest.PoolFunc(func(context.Context, pool.Request) (pool.Answer, error) {
					<-ended
					return pool.Answer{}, nil
				})
				var background tasks.Group
				n := node.New(hung, test.only, &background)
				for range test.requests {
					go n.Ask(t.Context(), node.Request{Request: pool.Request{Op: pool.Check, Timeout: timeout}})
				}
				time.Sleep(test.after)
				unresponsive, slow := n.Condition(time.Now())
				if unresponsive != test.unresponsive || slow != test.slow {
					t.Errorf("got unresponsive = %v and slow = %v", unresponsive, slow)
				}
				close(ended)
				background.Wait(t.Context())
			})
		})
	}
}
