package round_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// If Lock fails, it leaves no keys on the nodes that have granted the lock.
func TestFailedLockLeavesNothing(t *testing.T) {
	locktest.Run(t, 5, func(w *locktest.World) {
		w.Take(1, 2, 3)
		w.WantErr(w.NewMutex().TryLock(w.Context()), redlatch.ErrTaken)
		w.WantKeys("", "another", "another", "another", "")
	})
}

// If Lock is cancelled, it leaves no keys. This also applies to a node that stops responding and later recovers.
func TestCancelledLockLeavesNothing(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(1)
		w.Faulty[2].Hang()
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(100*time.Millisecond, cancel)
		m := w.NewMutex()
		w.WantDuration(100*time.Millisecond+locktest.Cleanup, func() {
			w.WantErr(m.Lock(ctx), context.Canceled)
		})
		w.WantKeys("", "another", "")
		time.Sleep(2 * time.Second)
		w.Faulty[2].Resume()
		time.Sleep(2 * time.Second)
		w.WantKeys("", "another", "")
	})
}

// If a node stops responding while a client waits, the client sends no more requests to this node. After the client has
// given up, the key that its earlier request sets is still released as soon as the node recovers.
func TestCancelledWaitLeavesNothing(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.FindQueues(&locktest.Process{Locker: w.Locker})
		w.Take(1)
		w.Faulty[2].Hang()
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		w.WantErr(w.NewMutex().Lock(ctx), context.DeadlineExceeded)
		w.Faulty[2].Resume()
		time.Sleep(2 * time.Second)
		w.WantKeys("", "another", "")
	})
}

// A node that could not be reached receives no release.
func TestNothingSentNothingReleased(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.Refuse(locktest.ErrDown)
		}
		w.WantErr(w.NewMutex().TryLock(w.Context()), redlatch.ErrNoQuorum)
		time.Sleep(time.Minute)
		for i := range w.Nodes {
			if got := w.TakeSent(i); len(got) != 1 {
				w.Errorf("node %d received %v, want one acquire", i, got)
			}
		}
	})
}

// If the server replies to an acquire with an error, the client releases the lock once, because a proxy can return an
// error after the server behind it ran the command.
func TestRefusedAcquireIsReleasedOnce(t *testing.T) {
	for _, n := range []int{1, 3} {
		bubble.Test(t, func(t *testing.T) {
			var releases atomic.Int64
			var pools []pool.Pool
			for range n {
				pools = append(pools, locktest.BoundedFunc(func(_ context.Context, req protocol.Request) (protocol.Answer, error) {
					if req.Op == protocol.Acquire {
						return protocol.Answer{}, &pool.ServerError{Message: "upstream failure"}
					}
					releases.Add(1)
					return protocol.Answer{State: protocol.Absent}, nil
				}))
			}
			err := redlatch.New(pools...).NewMutex(locktest.Name).TryLock(t.Context())
			var refusal *pool.ServerError
			if !errors.As(err, &refusal) || refusal.Message != "upstream failure" {
				t.Errorf("N=%d: got %v, want the server's error", n, err)
			}
			time.Sleep(time.Minute)
			if got := releases.Load(); got != int64(n) {
				t.Errorf("N=%d: %d releases, want one for each node", n, got)
			}
		})
	}
}

// If Lock fails, it does not wait for nodes that are much slower than the others.
func TestFailedLockDoesNotWaitForSlowNodes(t *testing.T) {
	for fault, inject := range map[string]func(*protocoltest.Faulty){
		"slow":         func(f *protocoltest.Faulty) { f.Delay(0, 300*time.Millisecond) },
		"unresponsive": (*protocoltest.Faulty).Hang,
	} {
		t.Run(fault, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				w.Take(1, 2)
				inject(w.Faulty[0])
				w.WantDuration(20*time.Millisecond, func() { w.WantErr(w.NewMutex().TryLock(w.Context()), redlatch.ErrTaken) })
			})
		})
	}
}

// Unlock waits for a node that is about as fast as the quorum. It does not wait for a node that is much slower.
func TestUnlockWaitsForNodesOfSimilarSpeed(t *testing.T) {
	for _, test := range []struct{ slow, want time.Duration }{
		{25 * time.Millisecond, 25 * time.Millisecond},
		{time.Minute, 30 * time.Millisecond},
	} {
		locktest.Run(t, 3, func(w *locktest.World) {
			m := w.Lock(redlatch.WithExpiry(time.Hour))
			synctest.Wait()
			for i, delay := range []time.Duration{10 * time.Millisecond, 10 * time.Millisecond, test.slow} {
				w.Faulty[i].Delay(0, delay)
			}
			w.WantDuration(test.want, func() { w.Must(m.Unlock(w.Context())) })
		})
	}
}

// If the reply to a release is lost, the driver sends the release again, and the second release finds no key. Unlock
// still succeeds, unless the lock had expired.
func TestReleaseSentTwice(t *testing.T) {
	for _, n := range []int{1, 3} {
		bubble.Test(t, func(t *testing.T) {
			var pools []pool.Pool
			for range n {
				node := memory.New()
				pools = append(pools, locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
					if req.Op == protocol.Release {
						node.Ask(ctx, req)
						a, err := node.Ask(ctx, req)
						a.Resent = true
						return a, err
					}
					return node.Ask(ctx, req)
				}))
			}
			locker := redlatch.New(pools...).With(locktest.Unrenewed)
			m := locker.NewMutex(locktest.Name)
			if err := m.Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := m.Unlock(t.Context()); err != nil {
				t.Errorf("N=%d: %v", n, err)
			}
			synctest.Wait()
			if err := m.Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(locktest.Expiry)
			if err := m.Unlock(t.Context()); !errors.Is(err, redlatch.ErrLost) {
				t.Errorf("N=%d: got %v, want ErrLost", n, err)
			}

			// The first release hands the lock to a waiting client, and the second finds that client's key.
			if err := m.Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
			next, done := locker.NewMutex(locktest.Name), make(chan error, 1)
			go func() { done <- next.Lock(t.Context()) }()
			time.Sleep(time.Second)
			if err := m.Unlock(t.Context()); err != nil {
				t.Errorf("N=%d, with a waiting client: %v", n, err)
			}
			if err := <-done; err != nil {
				t.Error(err)
			}
			next.Unlock(t.Context())
		})
	}
}
