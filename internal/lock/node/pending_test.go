package node_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// If an unresponsive node has received an acquire, it sets the key when it recovers. The key is then released, even if
// the node runs the release before the acquire.
func TestLockIsReleasedWhenItsNodeRecovers(t *testing.T) {
	// Some of these durations are longer than the expiry. They matter because the expiry begins only when the node sets
	// the key.
	for _, hang := range []time.Duration{time.Millisecond, 500 * time.Millisecond, 2 * time.Second, 7 * time.Second, 12 * time.Second, time.Minute} {
		t.Run(hang.String(), func(t *testing.T) {
			locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
				for _, faulty := range w.Faulty {
					faulty.Hang()
				}
				ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
				defer cancel()
				w.WantWithin(300*time.Millisecond+2*locktest.Cleanup, func() {
					w.WantErr(w.NewMutex().TryLock(ctx), context.DeadlineExceeded)
				})
				time.Sleep(hang)
				for _, faulty := range w.Faulty {
					faulty.Resume()
				}
				time.Sleep(time.Second)
				w.WantNoKeys()
			})
		})
	}
}

// If an unresponsive node has received many acquire requests, all the keys that they set are released when the node
// recovers.
func TestManyLocksAreReleasedWhenTheirNodeRecovers(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.Hang()
		}
		var group sync.WaitGroup
		for i := range 60 {
			group.Go(func() {
				w.WantErr(w.Locker.NewMutex(fmt.Sprint(locktest.Name, i)).TryLock(w.Context()), pool.ErrNoAnswer)
			})
		}
		group.Wait()
		time.Sleep(30 * time.Second)
		for _, faulty := range w.Faulty {
			faulty.Resume()
		}
		time.Sleep(time.Second)
		for i, node := range w.Nodes {
			if keys := node.Keys(); len(keys) > 0 {
				w.Errorf("node %d has %d keys left", i, len(keys))
			}
		}
	})
}

// If a node stays unresponsive, its pending releases are dropped a minute after the expiry.
func TestReleasesAreDroppedIfTheNodeDoesNotRecover(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.Hang()
		}
		w.WantErr(w.NewMutex().TryLock(w.Context()), pool.ErrNoAnswer)
		time.Sleep(time.Minute + locktest.Expiry + time.Second)
		for i := range w.Nodes {
			w.TakeSent(i)
		}
		time.Sleep(time.Minute)
		for i := range w.Nodes {
			if got := w.TakeSent(i); len(got) != 0 {
				w.Errorf("node %d still receives %v", i, got)
			}
		}
	})
}

// If Lock fails because no node has answered in time, no keys are left after the nodes have recovered.
func TestLockIsReleasedAfterTheNodeTimeout(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.Hang()
		}
		w.WantDuration(locktest.Patience, func() {
			err := w.NewMutex().TryLock(w.Context())
			w.WantErr(err, redlatch.ErrNoQuorum, pool.ErrNoAnswer)
			if errors.Is(err, context.DeadlineExceeded) {
				w.Errorf("got %v, but no context has ended", err)
			}
		})
		time.Sleep(2 * time.Second)
		for _, faulty := range w.Faulty {
			faulty.Resume()
		}
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// With a single node, the release can overtake the acquire, so the release is repeated soon.
func TestOvertakingReleaseIsRepeatedSoon(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
		defer cancel()
		w.Faulty[0].Delay(14*time.Millisecond, 0) // longer than the call waits for the answer
		result := make(chan error)
		go func() { result <- w.NewMutex().Lock(ctx) }()
		synctest.Wait()
		w.Faulty[0].Delay(0, 0) // for the requests after the acquire
		w.WantErr(<-result, context.DeadlineExceeded)
		time.Sleep(7 * time.Millisecond)
		w.WantNoKeys()
	})
}

// An acquire can arrive at the node after its release, for example if its connection has broken. The lock is then
// released again.
func TestLateAcquireIsReleased(t *testing.T) {
	for fault, inject := range map[string]func(*protocoltest.Faulty){
		"late":   func(f *protocoltest.Faulty) { f.Delay(locktest.NodeTimeout+200*time.Millisecond, 0) },
		"broken": func(f *protocoltest.Faulty) { f.Delay(200*time.Millisecond, 0); f.Break(1) },
	} {
		t.Run(fault, func(t *testing.T) {
			locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
				for i := range w.Nodes[1:] {
					w.Take(i + 1)
				}
				inject(w.Faulty[0])
				w.WantErr(w.NewMutex(redlatch.WithNodeTimeout(locktest.NodeTimeout)).TryLock(w.Context()))
				synctest.Wait()
				w.Faulty[0].Delay(0, 0)
				time.Sleep(2 * time.Second)
				if got := w.Nodes[0].Keys()[locktest.Name]; got != "" {
					w.Errorf("node 0 has the key %q, want none", got)
				}
			})
		})
	}
}

// If the reply to an acquire is lost, the lock is released.
func TestLockWithLostReplyIsReleased(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.LoseReplies(1)
		}
		m := w.NewMutex(redlatch.WithNodeTimeout(locktest.NodeTimeout))
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrNoQuorum, pool.ErrNoAnswer)
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// If the reply to an acquire request is lost, the lock is released, even if it has the longest possible expiry.
func TestLongestLockWithLostReplyIsReleased(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.LoseReplies(1)
		}
		m := w.NewMutex(redlatch.WithExpiry(math.MaxInt64), redlatch.WithNodeTimeout(time.Second))
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrNoQuorum, pool.ErrNoAnswer)
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// If Unlock can reach no node, it fails, and the release is retried in the background.
func TestUnlockIsRetriedInTheBackground(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock()
		synctest.Wait()
		for _, faulty := range w.Faulty {
			faulty.Refuse(locktest.ErrDown)
		}
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotReleased, locktest.ErrDown)
		time.Sleep(3 * time.Second)
		for _, faulty := range w.Faulty {
			faulty.Refuse(nil)
		}
		time.Sleep(time.Second + 1)
		w.WantNoKeys()
	})
}

// If a busy server refuses a release, the release is retried.
func TestRefusedReleaseIsRetried(t *testing.T) {
	for _, n := range []int{1, 3} {
		bubble.Test(t, func(t *testing.T) {
			var busy atomic.Bool
			var nodes []*memory.Node
			var pools []pool.Pool
			for range n {
				node := memory.New()
				nodes = append(nodes, node)
				pools = append(pools, locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
					if busy.Load() {
						return protocol.Answer{}, &pool.ServerError{Message: "BUSY"}
					}
					return node.Ask(ctx, req)
				}))
			}
			m := redlatch.New(pools...).NewMutex(locktest.Name)
			if err := m.Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			busy.Store(true)
			if err := m.Unlock(t.Context()); !errors.As(err, new(*pool.ServerError)) {
				t.Errorf("N=%d: got %v, want the error of the server", n, err)
			}
			time.Sleep(3 * time.Second)
			busy.Store(false)
			time.Sleep(time.Second)
			for i, node := range nodes {
				if len(node.Keys()) != 0 {
					t.Errorf("N=%d: node %d still has its key", n, i)
				}
			}
			time.Sleep(time.Minute)
		})
	}
}

// A release that always fails is retried only until the key has expired.
func TestReleaseIsRetriedUntilTheKeyExpires(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock()
		synctest.Wait()
		for _, faulty := range w.Faulty {
			faulty.Refuse(locktest.ErrDown)
		}
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotReleased)
		time.Sleep(locktest.Expiry + time.Second)
		for i := range w.Nodes {
			if got := len(w.TakeSent(i)); got < 5 || got > 20 {
				w.Errorf("node %d received %d requests, want 5 to 20", i, got)
			}
		}
		time.Sleep(time.Minute)
		for i := range w.Nodes {
			if got := w.TakeSent(i); len(got) != 0 {
				w.Errorf("node %d still receives %v", i, got)
			}
		}
	})
}

// A lateClient keeps the first acquire for two seconds, and sends it although its caller has given up.
type lateClient struct {
	pool.Pool
	used, holding atomic.Bool
}

func (c *lateClient) Bounded() bool          { return true }
func (c *lateClient) Traits() traits.Traits  { return traits.Traits{Late: c} }
func (c *lateClient) MayAcquire(string) bool { return c.holding.Load() }
func (c *lateClient) MayAcquireAny() bool    { return c.holding.Load() }

func (c *lateClient) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if c.used.Swap(true) {
		return c.Pool.Ask(ctx, req)
	}
	c.holding.Store(true)
	time.AfterFunc(2*time.Second, func() {
		c.Pool.Ask(context.Background(), req)
		c.holding.Store(false)
	})
	return vanish(ctx, req)
}

func TestAcquireInsideTheClientIsReleasedAfterwards(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		l := redlatch.New(&lateClient{Pool: w.Nodes[0]})
		ctx, cancel := context.WithTimeout(w.Context(), 10*time.Millisecond)
		defer cancel()
		w.WantErr(l.NewMutex(locktest.Name).TryLock(ctx), context.DeadlineExceeded)
		time.Sleep(3 * time.Second)
		w.WantNoKeys()
	})
}

// The server runs each request, but no reply arrives. The release must not wait for the answer to a probe.
func TestSilentOnlyNodeReceivesTheRelease(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].LoseReplies(1000)
		w.WantErr(w.NewMutex().TryLock(w.Context()), pool.ErrNoAnswer)
		synctest.Wait()
		w.WantNoKeys()
	})
}

// The server dies before it answers an acquire. The client then needs more than the node timeout to report a refusal.
func TestReleaseOnADeadServerEndsWithTheExpiry(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const dialling = 100 * time.Millisecond
		l := redlatch.New(locktest.BoundedFunc(func(_ context.Context, req protocol.Request) (protocol.Answer, error) {
			if req.Op == protocol.Acquire {
				return protocol.Answer{}, pool.ErrClosed
			}
			time.Sleep(min(req.Timeout, dialling))
			if req.Timeout < dialling {
				return protocol.Answer{}, protocol.NoAnswer(req.Timeout)
			}
			return protocol.Answer{}, protocol.NotSent(syscall.ECONNREFUSED)
		}))
		l.NewMutex(locktest.Name, redlatch.WithExpiry(time.Second)).TryLock(t.Context())
		start := time.Now()
		if err := l.Close(t.Context()); err != nil || time.Since(start) > 4*time.Second {
			t.Errorf("Close has returned %v after %v, want nil within 4s", err, time.Since(start))
		}
		time.Sleep(time.Minute)
	})
}
