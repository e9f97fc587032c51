package behavior_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

var errFunction = errors.New("the function has failed")

// Do holds the lock while the function runs. When the function returns, Do cancels the context and releases the lock.
// Do leaves no goroutine behind.
func TestDoHoldsTheLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		before := runtime.NumGoroutine()
		var ctx context.Context
		type key struct{}
		w.Must(w.Locker.Do(context.WithValue(context.Background(), key{}, "the caller's"), locktest.Name, func(c context.Context) error {
			ctx = c
			synctest.Wait() // wait until all nodes have the key
			w.WantHeld(ctx)
			if got := ctx.Value(key{}); got != "the caller's" {
				t.Errorf("got the value %v, want the caller's value", got)
			}
			w.Must(locktest.Valid(redlatch.FromContext(ctx)))
			synctest.Wait()
			for _, faulty := range w.Faulty {
				faulty.Delay(time.Millisecond, 0)
			}
			context.AfterFunc(ctx, func() {
				if got := w.Nodes[0].Keys()[locktest.Name]; got == "" {
					t.Error("the key was deleted before the context was cancelled")
				}
			})
			return nil
		}))
		w.WantEnded(ctx, redlatch.ErrNotHeld)
		w.WantNoKeys()
		synctest.Wait()
		w.WantGoroutines(before)
		w.Must(w.Locker.Close(cancelled))
	})
}

// FromContext returns the mutex of the innermost lock.
func TestFromContext(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		none := redlatch.FromContext(context.Background())
		if none != nil {
			t.Errorf("got %v, want nil", none)
		}
		var nothing context.Context
		err := w.Locker.Do(nothing, locktest.Name, func(ctx context.Context) error {
			w.WantHeld(ctx)
			m := redlatch.FromContext(ctx)
			if got := time.Until(m.Until()); m.Name() != locktest.Name || got != time.Minute-600*time.Millisecond-2*time.Millisecond {
				t.Errorf("got a Mutex with the name %q, valid for %v; want the lock with an expiry of a minute", m.Name(), got)
			}
			return w.Locker.Do(ctx, "another", func(ctx context.Context) error {
				if inner := redlatch.FromContext(ctx); inner.Name() != "another" {
					t.Errorf("the context belongs to the mutex %q, want the mutex of the inner lock", inner.Name())
				}
				return errFunction
			})
		}, redlatch.WithExpiry(time.Minute))
		if err != errFunction {
			t.Errorf("got %v, want the error of the function", err)
		}
		w.WantNoKeys()
	})
}

// If the lock cannot be acquired, Do returns the error of Lock and does not call the function.
func TestDoFailsToAcquire(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		never := func(context.Context) error { t.Error("Do has called the function"); return nil }
		w.Take(w.All()...)
		do := func(ctx context.Context, options ...redlatch.Option) error {
			return w.Locker.Do(ctx, locktest.Name, never, options...)
		}
		w.WantErr(do(w.Context(), redlatch.WithNoWait()), redlatch.ErrTaken)
		w.WantDuration(time.Second, func() { w.WantErr(do(w.Context(), redlatch.WithMaxWait(time.Second)), redlatch.ErrTaken) })
		ctx, cancel := context.WithTimeoutCause(context.Background(), time.Second, errFunction)
		defer cancel()
		w.WantErr(do(ctx), redlatch.ErrTaken, context.DeadlineExceeded, errFunction)
		w.WantErr(do(w.Context(), redlatch.WithMaxHold(-1)), redlatch.ErrConfig)
		w.WantErr(redlatch.New().Do(context.Background(), locktest.Name, never), redlatch.ErrConfig)
		w.Must(w.Locker.Close(context.Background()))
		w.WantErr(do(w.Context()), redlatch.ErrClosed)
	})
}

func TestDoReturnsTheFunctionsError(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		if err := w.Locker.Do(context.Background(), locktest.Name, func(context.Context) error { return errFunction }); err != errFunction {
			t.Errorf("got %v, want the error of the function", err)
		}
		w.WantNoKeys()
	})
}

// If no quorum confirms the release, Do returns only the error of the function. Hooks receive a ReleaseFailed event.
func TestDoFailsToRelease(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, of := range []error{nil, errFunction} {
			var last redlatch.Event
			hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				if e.Kind == redlatch.ReleaseFailed {
					last = e
				}
			})
			err := w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error {
				for _, faulty := range w.Faulty {
					faulty.Refuse(locktest.ErrDown)
				}
				return of
			}, hook)
			if err != of {
				t.Errorf("got %v, want %v", err, of)
			}
			w.WantErr(last.Err, redlatch.ErrNotReleased, locktest.ErrDown)
			for _, faulty := range w.Faulty {
				faulty.Refuse(nil)
			}
			time.Sleep(2 * time.Second) // wait until the pending releases are sent
			w.WantNoKeys()
		}
	})
}

// If another client holds the lock when the function returns, Do returns ErrLost.
func TestDoFindsTheLockTaken(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		err := w.Locker.Do(context.Background(), locktest.Name, func(context.Context) error {
			w.LoseData(w.Nodes)
			w.Take(w.All()...)
			return nil
		})
		w.WantErr(err, redlatch.ErrLost)
	})
}

// If a majority of the nodes loses the lock's key, the next renewal notices the loss. Do then cancels the context, and
// deletes the remaining keys.
func TestDoLosesTheLock(t *testing.T) {
	for _, test := range []struct {
		name   string
		lose   func(w *locktest.World)
		reason error
	}{
		{"no holder", func(w *locktest.World) {}, redlatch.ErrLost},
		{"another holder", func(w *locktest.World) { w.Take(w.All()[:len(w.Nodes)/2+1]...) }, redlatch.ErrLost},
	} {
		t.Run(test.name, func(t *testing.T) {
			locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
				for _, of := range []error{nil, errFunction} {
					var m *redlatch.Mutex
					err := w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
						m = redlatch.FromContext(ctx)
						w.Evict(w.All()[:len(w.Nodes)/2+1]...)
						test.lose(w)
						w.WantDuration(w.NoticesLossAfter(), func() { <-ctx.Done() })
						w.WantEnded(ctx, redlatch.ErrLost, redlatch.ErrLost, test.reason)
						w.WantErr(m.Extend(w.Context()), redlatch.ErrNotHeld)
						return of
					})
					w.WantErr(err, redlatch.ErrLost, redlatch.ErrLost, test.reason)
					if errors.Is(err, errFunction) != (of != nil) || errors.Is(err, redlatch.ErrNotReleased) {
						t.Errorf("got %v, want ErrLost, the error of the function if there is one, and no ErrNotReleased", err)
					}
					time.Sleep(time.Second)
					for i, node := range w.Nodes {
						if got := node.Keys()[locktest.Name]; got == m.Value() {
							t.Errorf("node %d still has the key of the lost lock", i)
						}
						node.Clear()
					}
				}
			})
		})
	}
}

// If the function calls Extend after the keys were lost, Extend returns ErrLost, and Do cancels the context.
func TestExtendInDoFindsTheLockLost(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		err := w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			w.LoseData(w.Nodes)
			w.WantErr(redlatch.FromContext(ctx).Extend(ctx), redlatch.ErrLost)
			w.WantEnded(ctx, redlatch.ErrLost)
			return context.Cause(ctx)
		})
		w.WantErr(err, redlatch.ErrLost)
		if got := errors.Unwrap(err); got != nil { // Do must return the cause unchanged, without wrapping it
			t.Errorf("got the error %v wrapped in %v, want the cause of the context unchanged", got, err)
		}
	})
}

// When the limit of WithMaxHold is reached, Do cancels the context and no longer renews the lock. If the function does
// not return, the lock expires.
func TestDoMaxHold(t *testing.T) {
	const most = 10 * time.Second
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		l := w.Locker.With(redlatch.WithMaxHold(most))
		w.Must(l.Do(w.Context(), locktest.Name, func(context.Context) error { time.Sleep(most - 1); return nil }))
		var m *redlatch.Mutex
		var until time.Time
		hold := func(longer time.Duration) error {
			return l.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
				m = redlatch.FromContext(ctx)
				time.Sleep(most - 1)
				w.WantHeld(ctx)
				until = m.Until()
				time.Sleep(time.Nanosecond)
				w.WantEnded(ctx, redlatch.ErrMaxHold)
				time.Sleep(longer)
				return errFunction
			})
		}
		err := hold(time.Until(until))
		w.WantErr(err, redlatch.ErrMaxHold, errFunction)
		if errors.Is(err, redlatch.ErrLost) {
			t.Errorf("got %v, want no ErrLost", err)
		}
		w.WantNoKeys()
		w.WantErr(hold(time.Hour), redlatch.ErrMaxHold, redlatch.ErrLost, errFunction)
		if got, want := time.Until(until), -time.Hour; got < want {
			t.Errorf("the lock was extended: %v are left", got)
		}
		if m.Until() != until {
			t.Errorf("got Until %v, want %v as before", m.Until(), until)
		}
		w.WantNoKeys()
	})
}

// If the function unlocks the mutex, the context is cancelled before the lock is released.
func TestUnlockInDo(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, of := range []error{nil, errFunction} {
			w.TakeSent(0)
			err := w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
				synctest.Wait()
				stop := context.AfterFunc(ctx, func() {
					if got := w.Nodes[0].Keys()[locktest.Name]; got == "" {
						t.Error("the key was deleted before the context was cancelled")
					}
				})
				defer stop()
				for _, faulty := range w.Faulty {
					faulty.Delay(time.Millisecond, 0)
				}
				w.Must(redlatch.FromContext(ctx).Unlock(w.Context()))
				w.WantEnded(ctx, redlatch.ErrNotHeld)
				w.WantErr(redlatch.FromContext(ctx).Extend(w.Context()), redlatch.ErrNotHeld)
				time.Sleep(time.Hour)
				return of
			})
			if err != of {
				t.Errorf("got %v, want %v", err, of)
			}
			if sent := w.TakeSent(0); len(sent) != 2 || sent[1] != protocol.Release {
				t.Errorf("the node received %v, want an acquire and a release", sent)
			}
			w.WantNoKeys()
		}
	})
}

// Do releases the lock even if the function panics or calls runtime.Goexit.
func TestPanicInDo(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, last := range []func(){func() { panic(errFunction) }, runtime.Goexit} {
			var group sync.WaitGroup
			group.Go(func() {
				defer func() {
					w.WantNoKeys()
					if got := recover(); got != nil && got != errFunction {
						t.Errorf("got the panic %v, want the error of the function", got)
					}
				}()
				w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
					time.Sleep(time.Minute)
					w.WantHeld(ctx)
					last()
					return nil
				})
				t.Error("Do has returned, want a panic or the end of the goroutine")
			})
			group.Wait()
			w.Must(w.Locker.Close(cancelled)) // succeeds, because no goroutine is left
			w.Locker = w.NewProcess().Locker
		}
	})
}

// If the caller's context is cancelled, the function's context is cancelled with the same cause. Do still holds the
// lock until the function returns.
func TestDoWithCancelledCaller(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		why := errors.New("no longer needed")
		caller, cancel := context.WithCancelCause(context.Background())
		time.AfterFunc(time.Second, func() { cancel(why) })
		err := w.Locker.Do(caller, locktest.Name, func(ctx context.Context) error {
			w.WantDuration(time.Second, func() { <-ctx.Done() })
			w.WantEnded(ctx, why)
			time.Sleep(time.Minute)
			w.WantErr(w.NewProcess().NewMutex(locktest.Name).TryLock(w.Context()), redlatch.ErrTaken)
			w.Must(locktest.Valid(redlatch.FromContext(ctx)))
			for _, faulty := range w.Faulty {
				faulty.Delay(50*time.Millisecond, 0) // Do must wait for the delayed release
			}
			return ctx.Err()
		})
		if err != context.Canceled {
			t.Errorf("got %v, want context.Canceled", err)
		}
		w.WantNoKeys()
	})
}

// When the function's context is cancelled, all contexts that are derived from it are cancelled as well. Deriving a
// context must not start a goroutine.
func TestContextsDerivedInDo(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			before := runtime.NumGoroutine()
			var children []context.Context
			for range 1000 {
				child, cancel := context.WithCancel(ctx)
				defer cancel()
				children = append(children, child)
			}
			synctest.Wait()
			w.WantGoroutines(before)
			w.Faulty[0].Hang()
			for _, child := range children {
				<-child.Done()
				w.WantEnded(child, redlatch.ErrLost)
			}
			return nil
		})
	})
}

// If several goroutines call Do, their functions run one after the other.
func TestDoOfSeveralGoroutines(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		inside, most := 0, 0
		var group sync.WaitGroup
		for range 10 {
			group.Go(func() {
				w.Must(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
					inside++
					most = max(most, inside)
					time.Sleep(20 * time.Second)
					w.WantHeld(ctx)
					inside--
					return nil
				}))
			})
		}
		group.Wait()
		if most != 1 {
			t.Errorf("%d functions ran at once, want 1", most)
		}
		w.WantNoKeys()
	})
}

// If the lock was lost, and the same Mutex has acquired it again with Lock, Do does not release the new lock.
func TestDoLosesTheLockToItsOwnMutex(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var m *redlatch.Mutex
		err := w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
			m = redlatch.FromContext(ctx)
			w.Evict(w.All()...)
			w.Must(m.Lock(w.Context()))
			w.WantDuration(0, func() { <-ctx.Done() })
			w.WantEnded(ctx, redlatch.ErrLost)
			return nil
		})
		w.WantErr(err, redlatch.ErrLost)
		w.Must(locktest.Valid(m))
		w.Must(m.Extend(w.Context()))
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

// If the lock was lost, and the same Mutex has acquired it again with TryLock, Do does not release the new lock. The
// new lock must stay held even if another goroutine is waiting for it.
func TestLostDoKeepsTheNextLock(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var m *redlatch.Mutex
		next := &locktest.Waiter{}
		err := w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
			m = redlatch.FromContext(ctx)
			w.Evict(w.All()...)
			w.Must(m.TryLock(w.Context()))
			next = w.QueueGoroutines(w.Locker, 1, locktest.LongExpiry...)[0]
			return nil
		}, locktest.LongExpiry...)
		w.WantErr(err, redlatch.ErrLost)
		w.Must(locktest.Valid(m))
		w.Must(m.Unlock(w.Context()))
		<-next.Done
		w.Must(next.Err)
		w.Must(next.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

// Do releases its lock even if an option has replaced the value of the Mutex while the function ran.
func TestDoReleasesAfterTheValueWasReplaced(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for _, value := range []string{"", "the value of another lock"} {
			w.Must(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
				locktest.Apply(redlatch.FromContext(ctx), redlatch.WithValue(value))
				return nil
			}))
			w.WantNoKeys()
		}
	})
}

// If a function calls Do with the name of its own lock, the call fails at once, and sends nothing. Otherwise the inner
// call would wait for the outer call forever.
func TestDoWithinDo(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		nothing := func(context.Context) error { return nil }
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
			synctest.Wait()
			w.TakeSent(0)
			limit := redlatch.WithMaxWait(time.Second) // ends the test even if the inner call waits for the outer call
			another := redlatch.New(w.Pools(w.All()...)...)
			for _, l := range []*redlatch.Locker{w.Locker.With(limit), w.Locker.With(redlatch.WithNoWait()), another.With(limit)} {
				w.WantErr(l.Do(ctx, locktest.Name, nothing), redlatch.ErrConfig)
				w.WantErr(l.Lead(ctx, locktest.Name, nothing), redlatch.ErrConfig)
				w.WantErr(l.NewMutex(locktest.Name).Lock(ctx), redlatch.ErrConfig)
				_, err := l.Hold(ctx, locktest.Name)
				w.WantErr(err, redlatch.ErrConfig)
			}
			if sent := w.TakeSent(0); len(sent) != 0 {
				w.Errorf("the node received %v, want no request", sent)
			}
			w.Must(w.Locker.Do(ctx, "another", func(ctx context.Context) error {
				w.WantErr(w.Locker.Do(ctx, locktest.Name, nothing, limit), redlatch.ErrConfig)
				return nil
			}))
			w.Must(redlatch.FromContext(ctx).Unlock(ctx))
			return w.Locker.Do(context.WithoutCancel(ctx), locktest.Name, nothing) // succeeds, because the lock is free
		}))
	})
}

// If the function is nil, Do and Lead return ErrConfig, and send nothing.
func TestNilFunction(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		w.WantErr(w.Locker.Do(w.Context(), locktest.Name, nil), redlatch.ErrConfig)
		w.WantErr(w.Locker.Lead(w.Context(), locktest.Name, nil), redlatch.ErrConfig)
		if sent := w.TakeSent(0); len(sent) != 0 {
			w.Errorf("the node received %v, want no request", sent)
		}
	})
}

// With WithMinHold(d), the servers keep the lock for the duration d after it was acquired. After that, the lock is
// free.
func TestMinHoldRetainsTheLock(t *testing.T) {
	for _, work := range []time.Duration{0, 10 * time.Millisecond, time.Minute - time.Millisecond} {
		locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
			var value string
			w.Must(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
				value = redlatch.FromContext(ctx).Value()
				time.Sleep(work)
				return nil
			}, redlatch.WithMinHold(time.Minute)))
			w.Must(w.Locker.Close(w.Context())) // must not wait for the duration of WithMinHold to pass
			other := w.NewProcess().NewMutex(locktest.Name)
			time.Sleep(time.Minute - work - 1)
			w.WantErr(other.TryLock(w.Context()), redlatch.ErrTaken)
			for i, node := range w.Nodes {
				if got := node.Keys()[locktest.Name]; got == value {
					w.Errorf("node %d still has the value of the holder, want another value", i)
				}
			}
			time.Sleep(time.Nanosecond)
			w.Must(other.TryLock(w.Context()))
		})
	}
}

// With WithMinHold, the servers keep the lock only if the function has succeeded. They must not keep a lock that was
// lost, or that was already held for the minimum duration.
func TestMinHoldAppliesOnlyAfterSuccess(t *testing.T) {
	for name, work := range map[string]func(w *locktest.World, ctx context.Context) error{
		"an error":    func(*locktest.World, context.Context) error { return errFunction },
		"a panic":     func(*locktest.World, context.Context) error { panic(errFunction) },
		"long work":   func(*locktest.World, context.Context) error { time.Sleep(time.Minute); return nil },
		"a release":   func(_ *locktest.World, ctx context.Context) error { return redlatch.FromContext(ctx).Unlock(ctx) },
		"a long hold": func(_ *locktest.World, ctx context.Context) error { <-ctx.Done(); return nil },
		"a loss": func(w *locktest.World, ctx context.Context) error {
			w.LoseData(w.Nodes[:len(w.Nodes)/2+1])
			<-ctx.Done()
			return nil
		},
		"a loss without notice": func(w *locktest.World, ctx context.Context) error {
			w.LoseData(w.Nodes[:len(w.Nodes)/2+1])
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
				func() {
					defer func() { recover() }()
					w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error { return work(w, ctx) },
						redlatch.WithMinHold(time.Minute), redlatch.WithMaxHold(time.Minute+1))
				}()
				time.Sleep(time.Second) // wait until the node has received pending releases
				w.WantNoKeys()
			})
		})
	}
}

// If too few nodes confirm that they keep the lock for WithMinHold, Do returns ErrNotRetained.
func TestNotRetained(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for name, fail := range map[string]func(){
			"no node answers": func() {
				for _, faulty := range w.Faulty {
					faulty.Refuse(locktest.ErrDown)
				}
			},
			"the lock was lost": func() { w.LoseData(w.Nodes) },
			"the lock has expired before the nodes answer": func() {
				synctest.Wait()
				for _, faulty := range w.Faulty {
					faulty.Delay(0, locktest.Validity)
				}
			},
		} {
			err := w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error { fail(); return nil },
				redlatch.WithMinHold(time.Minute), redlatch.WithNodeTimeout(locktest.Expiry))
			if !errors.Is(err, redlatch.ErrNotRetained) {
				w.Errorf("%s: got %v, want ErrNotRetained", name, err)
			}
			for _, faulty := range w.Faulty {
				faulty.Refuse(nil)
				faulty.Delay(0, 0)
			}
			time.Sleep(2 * time.Minute)
		}
	})
}

// A waiting client acquires the lock as soon as the holder's WithMinHold duration has passed. The client must not wait
// for the much longer expiry that the key had at first.
func TestWaitForARetainedLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		p := w.NewProcess()
		w.WantDuration(time.Second+time.Millisecond, func() { // the client tries again once the key has surely expired
			var next *locktest.Waiter
			w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error {
				next = w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))
				time.Sleep(10 * time.Millisecond)
				return nil
			}, redlatch.WithMinHold(time.Second), redlatch.WithExpiry(time.Hour)))
			<-next.Done
			w.Must(next.Err)
		})
	})
}

// If the function passes its own context to Unlock, Unlock cancels this context, but still waits for the servers.
func TestUnlockWithTheFunctionsContext(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
			synctest.Wait()
			for _, faulty := range w.Faulty {
				faulty.Delay(15*time.Millisecond, 15*time.Millisecond)
			}
			return redlatch.FromContext(ctx).Unlock(ctx)
		}))
	})
}

// If the lock was lost, even slow servers must not keep it for WithMinHold. Otherwise, the next client could not do the
// work.
func TestSlowServersDoNotRetainALostLock(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		_, joint, _ := w.Upgrade()
		w.WantErr(joint.Do(w.Context(), locktest.Name, func(context.Context) error {
			w.LoseData(w.Nodes[:1])
			w.Faulty[1].Delay(50*time.Millisecond, 0)
			w.Faulty[2].Delay(50*time.Millisecond, 0)
			return nil
		}, redlatch.WithMinHold(time.Hour)), redlatch.ErrNotRetained)
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// If WithMinHold is set and the function calls Unlock itself, Do returns ErrNotRetained.
func TestUnlockedLockIsNotRetained(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.WantErr(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
			return redlatch.FromContext(ctx).Unlock(w.Context())
		}, redlatch.WithMinHold(time.Minute)), redlatch.ErrNotRetained)
	})
}

// Do ignores WithMinHold and releases the lock if WithMaxHold or WithGrace has cancelled the function's context.
func TestMinHoldAfterTheEnd(t *testing.T) {
	for name, option := range map[string]redlatch.Option{"longest hold": redlatch.WithMaxHold(time.Second), "grace": redlatch.WithGrace(time.Second)} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
				w.WantErr(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
					synctest.Wait()
					for _, faulty := range w.Faulty {
						faulty.Refuse(locktest.ErrDown)
					}
					<-ctx.Done()
					for _, faulty := range w.Faulty {
						faulty.Refuse(nil)
					}
					return nil
				}, option, redlatch.WithMinHold(time.Hour)))
				time.Sleep(time.Second)
				w.WantNoKeys()
			})
		})
	}
}

// If the lock expires while a hook is running, Do does not call the function, and Hold returns nil and an error.
func TestSlowHookLosesTheLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		slow := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Acquired {
				time.Sleep(locktest.Expiry)
			}
		})
		w.WantErr(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error { w.Error("Do has called the function"); return nil }, slow), redlatch.ErrLost)
		held, err := w.Locker.Hold(w.Context(), locktest.Name, slow)
		if held != nil {
			w.Error("got a Held, want nil")
		}
		w.WantErr(err, redlatch.ErrLost)
	})
}

// Locks with the same name on different servers are independent.
func TestDoWithinDoOnOtherServers(t *testing.T) {
	locktest.Run(t, 2, func(w *locktest.World) {
		a, b := redlatch.New(w.Pools(0)...), redlatch.New(w.Pools(1)...)
		w.Must(a.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
			return b.Do(ctx, locktest.Name, func(context.Context) error { return nil })
		}))
	})
}

// If the lock expires while Do releases it, Do does not return an error, because the lock was still held when the
// function returned.
func TestLockExpiresDuringTheRelease(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error {
			synctest.Wait()
			for _, faulty := range w.Faulty {
				faulty.Refuse(locktest.ErrDown)
			}
			time.Sleep(locktest.Validity - time.Millisecond)
			for _, faulty := range w.Faulty {
				faulty.Refuse(nil)
				faulty.Delay(200*time.Millisecond, 0)
			}
			return nil
		}))
	})
}
