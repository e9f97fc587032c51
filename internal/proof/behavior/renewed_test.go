package behavior_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// defaultMutex returns a Mutex of a Locker that has no options.
func defaultMutex(w *locktest.World, options ...redlatch.Option) *redlatch.Mutex {
	return redlatch.New(w.Pools(w.All()...)...).NewMutex(locktest.Name, options...)
}

func wantTaken(w *locktest.World) {
	w.Helper()
	w.WantErr(w.NewProcess().NewMutex(locktest.Name).TryLock(w.Context()), redlatch.ErrTaken)
}

func TestMutexIsRenewedUntilUnlock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		l := redlatch.New(w.Pools(w.All()...)...)
		m := l.NewMutex(locktest.Name)
		for _, lock := range []func(context.Context) error{m.Lock, m.TryLock} {
			ctx, cancel := context.WithCancel(w.Context())
			w.Must(lock(ctx))
			cancel()
			time.Sleep(time.Minute)
			wantTaken(w)
			w.Must(m.Unlock(ctx))
			synctest.Wait()
			w.TakeSent(0)
			time.Sleep(time.Minute)
			if sent := w.TakeSent(0); len(sent) > 0 {
				w.Errorf("got the requests %v after Unlock", sent)
			}
		}

		w.Must(m.Lock(w.Context()))
		w.Must(l.Close(w.Context()))
		time.Sleep(time.Minute)
		w.Must(m.Unlock(w.Context()))
	})
}

func TestMutexThatIsNotRenewed(t *testing.T) {
	for name, option := range map[string]redlatch.Option{"own expiry": redlatch.WithExpiry(locktest.Expiry), "drop-in": locktest.DropIn} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				w.Must(defaultMutex(w, option).Lock(w.Context()))
				time.Sleep(locktest.Expiry)
				w.WantNoKeys()
			})
		})
	}
	t.Run("given value", func(t *testing.T) {
		locktest.Run(t, 1, func(w *locktest.World) {
			w.Must(defaultMutex(w, redlatch.WithValue(w.Lock().Value())).Extend(w.Context()))
			time.Sleep(locktest.Expiry)
			w.WantNoKeys()
		})
	})
}

// The expiry of the Locker only decides how long the lock of a dead process stays taken.
func TestMutexIsRenewedWithTheExpiryOfItsLocker(t *testing.T) {
	const expiry = 3 * time.Second
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		l := redlatch.New(w.Pools(w.All()...)...).With(redlatch.WithExpiry(expiry))
		for _, l := range []*redlatch.Locker{l, l.With(redlatch.WithOwner("derived"))} {
			m := l.NewMutex(locktest.Name)
			w.Must(m.Lock(w.Context()))
			time.Sleep(3 * expiry)
			wantTaken(w)
			status, err := l.Status(w.Context(), locktest.Name)
			if err != nil || status.TTL > expiry {
				w.Errorf("got the time to live %v and %v, want at most %v", status.TTL, err, expiry)
			}
			w.Must(m.Unlock(w.Context()))
		}
	})
}

func TestOwnExpiryEndsTheRenewalsBesideThatOfTheLocker(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		expiry := redlatch.WithExpiry(3 * time.Second)
		l := redlatch.New(w.Pools(0)...).With(expiry)
		w.Must(l.NewMutex(locktest.Name, expiry).Lock(w.Context()))
		time.Sleep(3 * time.Second)
		w.WantNoKeys()
	})
}

func TestMaxHoldLimitsTheRenewalsOfAMutex(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var events locktest.Recorder
		m := defaultMutex(w, redlatch.WithMaxHold(time.Minute), redlatch.WithHooks(events.Hook))
		w.Must(m.Lock(w.Context()))
		time.Sleep(time.Minute)
		wantTaken(w)
		w.Must(m.Extend(w.Context()))
		time.Sleep(locktest.Expiry)
		w.WantNoKeys()
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
		wantLosses(w, &events, 1)
	})
}

// With the grace, the lock would count as lost during the outage.
func TestRenewedMutexIgnoresTheGrace(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := defaultMutex(w, redlatch.WithGrace(4*time.Second))
		w.Must(m.Lock(w.Context()))
		w.Faulty[0].Refuse(locktest.ErrDown)
		time.Sleep(6 * time.Second)
		w.Faulty[0].Refuse(nil)
		time.Sleep(time.Minute)
		w.Must(m.Unlock(w.Context()))
	})
}

func TestRenewedMutexReportsItsLossOnce(t *testing.T) {
	for _, work := range []time.Duration{0, time.Minute} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			var events locktest.Recorder
			m := defaultMutex(w, redlatch.WithHooks(events.Hook))
			w.Must(m.Lock(w.Context()))
			dropKeys(w)
			time.Sleep(work)
			w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
			wantLosses(w, &events, 1)
		})
	}
}

func TestUnlockBeforeLockReturnsEndsTheRenewals(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var m *redlatch.Mutex
		var events locktest.Recorder
		m = defaultMutex(w, redlatch.WithHooks(events.Hook, func(ctx context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Acquired {
				w.Must(m.Unlock(ctx))
			}
		}))
		w.Must(m.Lock(w.Context()))
		time.Sleep(time.Minute)
		if got, want := events.TakeKinds(), []redlatch.EventKind{redlatch.Acquired, redlatch.Released}; !slices.Equal(got, want) {
			w.Errorf("got the events %v, want %v", got, want)
		}
	})
}

// The pools of the Locker keep each tenant's locks apart.
func TestRenewalsOfAMutexCarryOnlyCopiedValues(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		m := lockerOfTenants(w, new(atomic.Bool)).NewMutex(locktest.Name)
		body := finishRequest(w, func(ctx context.Context, w *locktest.World) { w.Must(m.Lock(ctx)) })
		time.Sleep(time.Minute)
		if !isCollected(body) {
			w.Error("the context of Lock is still in memory")
		}
		w.Must(m.Unlock(ofTenant("a")))
	})
}

// The test of a program need not unlock. Package synctest panics if a goroutine is left.
func TestForgottenMutexLeavesNoGoroutineInABubble(t *testing.T) {
	for _, nodes := range [][]pool.Pool{{memory.New()}, {memory.New(), memory.New(), memory.New()}} {
		bubble.Test(t, func(t *testing.T) {
			m := redlatch.New(nodes...).NewMutex(locktest.Name)
			if err := m.Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * (locktest.Expiry / 3)) // ends together with a renewal
			if !time.Now().Before(m.Until()) {
				t.Error("the lock has expired")
			}
		})
	}
}

func TestRenewedMutexAllocatesNoMoreThanDo(t *testing.T) {
	l := redlatch.New(memory.New())
	ofMutex := testing.AllocsPerRun(100, func() {
		m := l.NewMutex(locktest.Name)
		m.Lock(t.Context())
		m.Unlock(t.Context())
	})
	ofDo := testing.AllocsPerRun(100, func() { l.Do(t.Context(), locktest.Name, noWork) })
	if ofMutex > ofDo {
		t.Errorf("got %v allocations, want at most the %v of Do", ofMutex, ofDo)
	}
}
