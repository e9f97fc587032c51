package behavior_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// dropKeys makes all servers lose their keys.
func dropKeys(w *locktest.World) {
	synctest.Wait() // the slowest server may not have set its key yet
	for _, node := range w.Nodes {
		node.Clear()
	}
}

// wantLosses checks the number of Lost events. Each of them must describe its hold, and have a ReleaseFailed event.
func wantLosses(w *locktest.World, recorder *locktest.Recorder, want int) {
	w.Helper()
	events := recorder.Take()
	got := 0
	for _, e := range events {
		if e.Kind != redlatch.Lost {
			continue
		}
		got++
		isItsRelease := func(r redlatch.Event) bool { return r.Kind == redlatch.ReleaseFailed && r.HoldID == e.HoldID }
		if !slices.ContainsFunc(events, isItsRelease) {
			w.Errorf("got no ReleaseFailed event for %s", locktest.Describe(e))
		}
		if e.Held == 0 || !errors.Is(e.Err, redlatch.ErrLost) {
			w.Errorf("got %s, want a duration and ErrLost", locktest.Describe(e))
		}
	}
	if got != want {
		w.Errorf("got %d Lost events, want %d", got, want)
	}
}

func TestOneLostEventWhicheverStepFindsTheLoss(t *testing.T) {
	steps := map[string]func(context.Context) error{
		"release": func(context.Context) error { return nil },
		"renewal": func(ctx context.Context) error { <-ctx.Done(); return nil },
		"Extend":  func(ctx context.Context) error { return redlatch.FromContext(ctx).Extend(ctx) },
		"Valid":   func(ctx context.Context) error { return locktest.Valid(redlatch.FromContext(ctx)) },
		"Unlock":  func(ctx context.Context) error { return redlatch.FromContext(ctx).Unlock(ctx) },
	}
	kinds := map[string]redlatch.Option{
		"plain":    redlatch.WithPermits(1),
		"permit":   redlatch.WithPermits(2),
		"reader":   redlatch.WithShared(),
		"retained": redlatch.WithMinHold(time.Minute),
	}
	for name, step := range steps {
		for kind, option := range kinds {
			t.Run(name+"/"+kind, func(t *testing.T) {
				locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
					var recorder locktest.Recorder
					err := w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
						dropKeys(w)
						return step(ctx)
					}, option, redlatch.WithHooks(recorder.Hook))
					if !errors.Is(err, redlatch.ErrLost) {
						w.Errorf("got %v, want ErrLost", err)
					}
					wantLosses(w, &recorder, 1)
				})
			})
		}
	}
}

func TestLostEventsOfOtherCalls(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var recorder locktest.Recorder
		hooks := redlatch.WithHooks(recorder.Hook)

		all, err := w.Locker.HoldAll(w.Context(), []string{"a", "b", "c"}, hooks)
		w.Must(err)
		dropKeys(w)
		w.WantErr(all.Release(), redlatch.ErrLost)
		w.WantErr(all.Release(), redlatch.ErrLost)
		wantLosses(w, &recorder, 3)

		held, err := w.Locker.Hold(w.Context(), locktest.Name, hooks)
		w.Must(err)
		dropKeys(w)
		_, err = held.Detach()
		w.WantErr(err, redlatch.ErrLost)
		wantLosses(w, &recorder, 1)

		for _, kind := range []redlatch.Option{locktest.Unrenewed, locktest.DropIn} {
			overrun := w.Lock(hooks, kind)
			time.Sleep(time.Hour)
			wantLosses(w, &recorder, 0) // the program might let the lock expire on purpose
			w.WantErr(overrun.Unlock(w.Context()), redlatch.ErrLost)
			w.WantErr(overrun.Unlock(w.Context()), redlatch.ErrNotHeld)
			wantLosses(w, &recorder, 1)
		}
	})
}

func TestExpiryDuringTheReleaseIsNoLoss(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error {
			time.Sleep(300 * time.Millisecond) // the first renewal is not due yet
			w.Faulty[0].Delay(800*time.Millisecond, 0)
			return nil
		}, redlatch.WithExpiry(time.Second), redlatch.WithNodeTimeout(time.Second), redlatch.WithHooks(recorder.Hook)))
		wantLosses(w, &recorder, 0)
	})
}

func TestLeaderStandsAgainOnlyIfItFailsAfterALoss(t *testing.T) {
	errRejected := errors.New("the token is stale")
	for name, c := range map[string]struct {
		lost      bool
		result    error // of the first term
		wantTerms int
		wantErr   error
	}{
		"fails after a loss":    {lost: true, result: errRejected, wantTerms: 2},
		"succeeds after a loss": {lost: true, wantTerms: 1, wantErr: redlatch.ErrLost},
		"fails":                 {result: errRejected, wantTerms: 1, wantErr: errRejected},
		"loses another lock":    {result: redlatch.ErrLost, wantTerms: 1, wantErr: redlatch.ErrLost},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				terms := 0
				err := w.Locker.Lead(w.Context(), locktest.Name, func(context.Context) error {
					terms++
					if terms > 1 {
						return nil
					}
					if c.lost {
						dropKeys(w)
					}
					return c.result
				})
				if terms != c.wantTerms || !errors.Is(err, c.wantErr) {
					w.Errorf("got %d terms and %v, want %d and %v", terms, err, c.wantTerms, c.wantErr)
				}
			})
		})
	}
}

// resending returns a Locker whose client sends each release twice, and then calls resent.
func resending(node pool.Pool, resent func()) *redlatch.Locker {
	return redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
		if req.Op != protocol.Release {
			return node.Ask(ctx, req)
		}
		node.Ask(ctx, req)
		a, err := node.Ask(ctx, req)
		a.Resent = true
		resent()
		return a, err
	}))
}

// A release that was sent twice finds no key, whether its first copy has deleted that key, or a restart has lost it.
func TestResentReleaseHidesNoRestart(t *testing.T) {
	for _, restarts := range []bool{true, false} {
		for _, options := range [][]redlatch.Option{nil, {locktest.DropIn}, {redlatch.WithShared()}, {redlatch.WithPermits(3)}, {redlatch.WithExpiry(time.Hour)}} {
			locktest.Run(t, 1, func(w *locktest.World) {
				held, err := resending(w.Faulty[0], func() {}).Hold(w.Context(), locktest.Name, options...)
				w.Must(err)
				if restarts {
					w.LoseData(w.Nodes)
					w.WantErr(held.Release(), redlatch.ErrLost)
				} else {
					w.Must(held.Release())
				}
				time.Sleep(time.Minute) // pending releases end
			})
		}
	}
}

func TestResentReleaseHidesNoRestartAfterACancellation(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := resending(w.Faulty[0], func() {}).NewMutex(locktest.Name)
		w.Must(m.Lock(w.Context()))
		w.LoseData(w.Nodes)
		w.Faulty[0].Delay(time.Millisecond, time.Millisecond)
		ctx, cancel := context.WithCancel(w.Context())
		cancel()
		w.WantErr(m.Unlock(ctx), redlatch.ErrLost)
	})
}

func TestResentReleaseSucceedsAfterAHarmlessFailover(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		node := &replicated{Node: w.Nodes[0]}
		held, err := resending(node, func() {}).Hold(w.Context(), locktest.Name)
		w.Must(err)
		node.promoted.Store(true)
		time.Sleep(defended)
		w.Must(held.Release())
	})
}

func TestResentReleaseWaitsBrieflyForTheMaster(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held, err := resending(w.Faulty[0], func() { w.Faulty[0].Delay(time.Minute, 0) }).Hold(w.Context(), locktest.Name)
		w.Must(err)
		w.WantWithin(time.Second, func() { w.Must(held.Release()) })
		w.Faulty[0].Delay(0, 0)
		time.Sleep(2 * time.Minute) // the slow requests end
	})
}

// A release that was sent twice may prove no loss, but a leader that finds a rival stands again.
func TestLeaderStandsAgainAfterARestart(t *testing.T) {
	for _, rival := range []bool{true, false} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			var pools []pool.Pool
			for i, node := range w.Nodes {
				pools = append(pools, locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
					if req.Op == protocol.Release {
						time.Sleep(time.Duration(i) * time.Millisecond) // the servers answer in order
						node.Ask(ctx, req)
					}
					a, err := node.Ask(ctx, req)
					a.Resent = req.Op == protocol.Release
					return a, err
				}))
			}
			terms := 0
			redlatch.New(pools...).Lead(w.Context(), locktest.Name, func(context.Context) error {
				terms++
				switch {
				case terms > 1:
				case rival:
					dropKeys(w)
					w.Must(w.NewProcess().NewMutex(locktest.Name, locktest.Unrenewed, locktest.NoPause).Lock(w.Context()))
				case len(w.Nodes) == 3: // another key on a minority raises no doubt
					synctest.Wait()
					w.Nodes[0].Clear()
					w.Take(0)
				}
				return errors.New("the work has failed")
			})
			if again := terms > 1; again != rival {
				w.Errorf("with a rival (%t): got %d terms, want a second one only after a rival", rival, terms)
			}
			time.Sleep(time.Minute) // pending releases end
		})
	}
}

func TestLeaderThatCannotStandAgainReportsItsFailure(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		errRejected := errors.New("the token is stale")
		err := w.Locker.Lead(w.Context(), locktest.Name, func(context.Context) error {
			dropKeys(w)
			w.Take(w.All()...)
			return errRejected
		}, redlatch.WithNoWait())
		w.WantErr(err, redlatch.ErrTaken, redlatch.ErrLost, errRejected)
	})
}
