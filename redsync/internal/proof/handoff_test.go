package proof_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/redsync"
)

// pauseAt returns an option whose hook sleeps at each event of the given kind.
func pauseAt(kind redlatch.EventKind, d time.Duration) redsync.Option {
	return redsync.WithRedlatch(redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if e.Kind == kind {
			time.Sleep(d)
		}
	}))
}

// unlockSlowly locks a mutex, and begins an Unlock that frees the lock at once, but returns only after d.
func (w *world) unlockSlowly(d time.Duration, options ...redsync.Option) *redsync.Mutex {
	m := w.lock(append(options, pauseAt(redlatch.Released, d))...)
	go m.Unlock()
	synctest.Wait()
	return m
}

// wantWait checks that a call succeeds after the given time.
func (w *world) wantWait(want time.Duration, call func() error) {
	w.Helper()
	start := time.Now()
	err := call()
	if got := time.Since(start); err != nil || got != want {
		w.Errorf("got %v after %v, want success after %v", err, got, want)
	}
}

func TestUnlockReturnsBeforeTheLockThatItServes(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, shared := range []bool{false, true} {
			t.Run(fmt.Sprint(nodes, " nodes, shared mutex: ", shared), func(t *testing.T) {
				inWorld(t, nodes, func(w *world) {
					slow := pauseAt(redlatch.Released, 10*time.Millisecond)
					m := w.lock(slow)
					for range 3 {
						holder := m
						time.AfterFunc(time.Second, func() { holder.Unlock() })
						if !shared {
							m = w.rs.NewMutex(name, slow)
						}
						w.wantWait(time.Second+10*time.Millisecond, m.Lock)
					}
				})
			})
		}
	}
}

func TestLockThatBeginsDuringUnlock(t *testing.T) {
	const ms = time.Millisecond
	for what, test := range map[string]struct {
		unlock time.Duration
		next   func(w *world) error
		want   time.Duration
	}{
		"Lock":         {10 * ms, func(w *world) error { return w.rs.NewMutex(name).Lock() }, 10 * ms},
		"TryLock":      {10 * ms, func(w *world) error { return w.rs.NewMutex(name).TryLock() }, 10 * ms},
		"stuck Unlock": {time.Minute, func(w *world) error { return w.rs.NewMutex(name).Lock() }, 50 * ms},
		"another name": {time.Minute, func(w *world) error { return w.rs.NewMutex("other").Lock() }, 0},
		"another prefix": {time.Minute, func(w *world) error {
			return w.rs.NewMutex(name, redsync.WithRedlatch(redlatch.WithPrefix("other:"))).Lock()
		}, 0},
		"another Redsync": {time.Minute, func(w *world) error {
			return redsync.New(native{w.faulty[0]}).NewMutex(name).Lock()
		}, 0},
		"short expiry": {time.Minute, func(w *world) error {
			return w.rs.NewMutex(name, redsync.WithExpiry(100*ms), redsync.WithDriftFactor(0)).Lock()
		}, 10 * ms},
		"deadline": {time.Minute, func(w *world) error {
			ctx, cancel := context.WithTimeout(w.Context(), 5*ms)
			defer cancel()
			return w.rs.NewMutex(name).LockContext(ctx)
		}, 5 * ms},
	} {
		t.Run(what, func(t *testing.T) {
			inWorld(t, 1, func(w *world) {
				w.unlockSlowly(test.unlock)
				w.wantWait(test.want, func() error { return test.next(w) })
			})
		})
	}
}

func TestStuckUnlockDelaysOneLock(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.unlockSlowly(time.Minute)
		w.lock().Redlatch().Unlock(w.Context())
		w.wantWait(0, w.rs.NewMutex(name).Lock)
	})
}

func TestUnlockWithoutALockKeepsTheOrder(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		earlier := w.lock()
		w.wantTrue(earlier.Unlock())
		w.unlockSlowly(10 * time.Millisecond)

		earlier.Unlock()
		w.rs.NewMutex(name).Unlock()
		w.wantWait(10*time.Millisecond, w.rs.NewMutex(name).Lock)
	})
}

func TestLateUnlockDoesNotProlongALockThatBeginsDuringUnlock(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.unlockSlowly(10 * time.Millisecond)
		late := w.rs.NewMutex(name, redsync.WithValue("expired"))
		time.AfterFunc(5*time.Millisecond, func() { late.Unlock() })

		start := time.Now()
		w.lock()
		if got := time.Since(start); got > 10*time.Millisecond {
			w.Errorf("got the lock after %v, want at most 10ms", got)
		}
	})
}

func TestUnlockByValueKeepsTheOrder(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		value := redsync.WithValue(w.lock().Value())
		go w.rs.NewMutex(name, value, pauseAt(redlatch.Released, 10*time.Millisecond)).Unlock()
		synctest.Wait()
		w.wantWait(10*time.Millisecond, w.rs.NewMutex(name).Lock)
	})
}

func TestLockThatExpiresBehindUnlockIsReleased(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.unlockSlowly(time.Minute)
		m := w.rs.NewMutex(name, redsync.WithDriftFactor(0.5), pauseAt(redlatch.Acquired, expiry/2))
		if err := m.Lock(); !errors.Is(err, redsync.ErrFailed) {
			w.Errorf("got %v, want ErrFailed", err)
		}
		w.wantWait(0, w.rs.NewMutex(name).TryLock)
	})
}

// A pausingContext freezes the next caller of Done, as a pause of the process would.
type pausingContext struct {
	context.Context
	pause atomic.Int64 // a time.Duration
}

func (c *pausingContext) Done() <-chan struct{} {
	time.Sleep(time.Duration(c.pause.Swap(0)))
	return c.Context.Done()
}

func TestLockThatExpiresBehindUnlockSparesTheNextHolder(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.unlockSlowly(time.Minute)
		shared := w.rs.NewMutex(name, pauseAt(redlatch.Acquired, time.Millisecond))
		ctx := &pausingContext{Context: w.Context()}
		time.AfterFunc(time.Microsecond, func() { ctx.pause.Store(int64(expiry + 2*time.Second)) })
		time.AfterFunc(expiry+time.Second, func() { shared.Lock() })

		if err := shared.LockContext(ctx); !errors.Is(err, redsync.ErrFailed) {
			w.Errorf("got %v, want ErrFailed", err)
		}
		w.wantTrue(shared.Extend())
	})
}

// The Lock waits for the Unlock, so that Unlock must not go on waiting for a server that the quorum can do without.
func TestHandoffDoesNotWaitForADistantServer(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for what, ctx := range map[string]context.Context{"live context": context.Background(), "ended context": ended} {
		t.Run(what, func(t *testing.T) {
			ordered := hotTurns(t, func(m *redsync.Mutex) { m.UnlockContext(ctx) })
			unordered := hotTurns(t, func(m *redsync.Mutex) { m.Redlatch().Unlock(context.Background()) })
			if ordered < unordered*9/10 {
				t.Errorf("got %d turns, and %d without the order, want at least nine tenths", ordered, unordered)
			}
		})
	}
}

// hotTurns returns how many turns four goroutines take in a second, on servers that are 1, 1 and 40 ms away.
func hotTurns(t *testing.T, unlock func(*redsync.Mutex)) int {
	var turns atomic.Int32
	inWorld(t, 3, func(w *world) {
		for i, trip := range []time.Duration{time.Millisecond, time.Millisecond, 40 * time.Millisecond} {
			w.faulty[i].Delay(trip/2, trip/2)
		}
		end := time.Now().Add(time.Second)
		var goroutines sync.WaitGroup
		for i := range 4 {
			goroutines.Go(func() {
				time.Sleep(time.Duration(i) * 100 * time.Microsecond) // simultaneous first tries would split the vote
				for m := w.rs.NewMutex(name); time.Now().Before(end) && m.Lock() == nil; turns.Add(1) {
					time.Sleep(time.Millisecond)
					unlock(m)
				}
			})
		}
		goroutines.Wait()
	})
	return int(turns.Load())
}

func TestLastUnlockWaitsForADistantServer(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.faulty[2].Delay(5*time.Millisecond, 5*time.Millisecond)
		m := w.lock()
		time.Sleep(time.Second)

		ended, cancel := context.WithCancel(w.Context())
		cancel()
		w.wantTrue(m.UnlockContext(ended))
		w.take(2) // the program may exit now, so the key must be gone
	})
}
