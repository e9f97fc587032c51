package round_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// askAgainAfter is how long a try with the default expiry waits for a casting vote before it asks the other nodes again.
const askAgainAfter = locktest.NodeTimeout / 8

// lateRelease makes the minority of the last nodes hang. Another client has the keys that the quorum lacks, for the duration d.
func lateRelease(w *locktest.World, d time.Duration) {
	majority := len(w.Nodes)/2 + 1
	for _, faulty := range w.Faulty[majority:] {
		faulty.Hang()
	}
	for _, node := range w.Nodes[1:majority] {
		_, err := node.Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: "another", Expiry: d})
		w.Must(err)
	}
}

func TestTryBesideAHungNodeNoticesALateRelease(t *testing.T) {
	for name, options := range map[string][]redlatch.Option{
		"plain":      nil,
		"fenced":     {redlatch.WithFence()},
		"hard limit": {redlatch.WithNodeTimeout(locktest.NodeTimeout)},
		"one value":  {locktest.WithTries(1), locktest.WithOneValue()},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
				lateRelease(w, askAgainAfter*3/2)
				m := w.NewMutex(options...)
				w.WantDuration(2*askAgainAfter, func() { w.Must(m.TryLock(w.Context())) })
				if got, want := time.Until(m.Until()), locktest.Validity-2*askAgainAfter; got > want+2*time.Millisecond {
					w.Errorf("the lock is valid for %v, want %v, counted from the first request", got, want)
				}
				w.WantErr(w.NewProcess().NewMutex(locktest.Name).TryLock(w.Context()), redlatch.ErrTaken)
				w.Must(m.Unlock(w.Context()))
				wantNoKeysAfterTheHang(w)
			})
		})
	}
}

func wantNoKeysAfterTheHang(w *locktest.World) {
	w.Helper()
	for _, faulty := range w.Faulty {
		faulty.Resume()
	}
	time.Sleep(2 * time.Second)
	w.WantNoKeys()
	w.WantNoQueues()
}

// The first try waits for a node timeout, and the last one for 3 s. Its first request joins the wait queue of node 1.
func TestLastTryBesideAHungNodeNoticesALateRelease(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		lateRelease(w, 2*time.Second)
		m := w.NewMutex(redlatch.WithExpiry(time.Minute), redlatch.WithMaxWait(time.Second+time.Millisecond))
		w.WantWithin(2*time.Second+time.Second/8, func() { w.Must(m.Lock(w.Context())) })
		w.WantNoQueues()
		w.Must(m.Unlock(w.Context()))
		wantNoKeysAfterTheHang(w)
	})
}

// Each process would keep its key for 1.5 s, and thereby split the vote of the next one.
func TestNewProcessesBesideAHungNodeRunTheirJobs(t *testing.T) {
	type job = func(context.Context) error
	options := []redlatch.Option{redlatch.WithNoWait(), redlatch.WithExpiry(30 * time.Second)}
	for name, call := range map[string]func(context.Context, *redlatch.Locker, job) error{
		"Do": func(ctx context.Context, l *redlatch.Locker, f job) error {
			return l.Do(ctx, locktest.Name, f, options...)
		},
		"reader": func(ctx context.Context, l *redlatch.Locker, f job) error {
			return l.With(redlatch.WithShared()).Do(ctx, locktest.Name, f, options...)
		},
		"permit": func(ctx context.Context, l *redlatch.Locker, f job) error {
			return l.With(redlatch.WithPermits(1)).Do(ctx, locktest.Name, f, options...)
		},
		"DoAll": func(ctx context.Context, l *redlatch.Locker, f job) error {
			return l.DoAll(ctx, []string{"other", locktest.Name}, f, options...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				lateRelease(w, askAgainAfter)
				const ticks = 20
				var runs atomic.Int32
				var all sync.WaitGroup
				for range ticks {
					p := w.NewProcess()
					p.Links[2].Delay(time.Hour, 0)
					all.Go(func() { call(w.Context(), p.Locker, func(context.Context) error { runs.Add(1); return nil }) })
					time.Sleep(time.Second)
				}
				all.Wait()
				if got := runs.Load(); got != ticks {
					w.Errorf("got %d runs, want %d", got, ticks)
				}
			})
		})
	}
}

// Node 1 sets the key for the second request, but the answer is lost, or comes after the try has ended.
func TestUnansweredFurtherAcquireIsReleased(t *testing.T) {
	for name, fault := range map[string]func(w *locktest.World){
		"lost": func(w *locktest.World) { w.Faulty[1].LoseReplies(1) },
		"late": func(w *locktest.World) { w.Faulty[1].Delay(0, locktest.NodeTimeout-askAgainAfter+time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				lateRelease(w, askAgainAfter/2)
				time.AfterFunc(askAgainAfter/2, func() { fault(w) })
				m := w.NewMutex(locktest.WithTries(1), locktest.WithOneValue()) // makes no second round
				wantOnly(w, m.Lock(w.Context()), redlatch.ErrTaken)
				wantNoKeysAfterTheHang(w)
			})
		})
	}
}

// Node 1 has reported the other client's key, and then hangs too.
func TestSilenceAfterARefusalProlongsNoTry(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		lateRelease(w, time.Hour)
		time.AfterFunc(askAgainAfter/2, w.Faulty[1].Hang)
		m := w.NewMutex(locktest.WithTries(1), locktest.WithOneValue())
		w.WantWithin(2*locktest.NodeTimeout+locktest.Cleanup, func() { wantOnly(w, m.Lock(w.Context()), redlatch.ErrTaken) })
	})
}
