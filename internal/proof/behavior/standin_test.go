package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// These tests play a holder whose only server restarts, and a rival that does not pause.

// defended is the time in which a lone holder sets its stand-in.
const defended = locktest.Beat + time.Millisecond

// hurry makes one try as a new process without any protection, and releases the lock at once.
func hurry(w *locktest.World, options ...redlatch.Option) error {
	return w.NewProcess().With(options...).Do(w.Context(), locktest.Name, noWork, locktest.NoPause, redlatch.WithNoWait())
}

// wantKeptOut checks that no rival acquires the lock in the given time.
func wantKeptOut(w *locktest.World, lasts time.Duration, options ...redlatch.Option) {
	w.Helper()
	for end := time.Now().Add(lasts); time.Now().Before(end) && !w.Failed(); time.Sleep(min(time.Until(end), 500*time.Millisecond)) {
		w.WantErr(hurry(w, options...), redlatch.ErrTaken)
	}
}

func TestStandInLastsUntilTheWorkHasStopped(t *testing.T) {
	for _, kind := range []string{"plain", "fenced", "reader", "polling"} {
		t.Run(kind, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				err := w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
					for range 2 { // the stand-in is defended too
						w.LoseData(w.Nodes)
						time.Sleep(defended)
						w.WantEnded(ctx, redlatch.ErrLost)
						wantKeptOut(w, 3*locktest.Expiry)
					}
					return nil
				}, lockKinds[kind]...)
				w.WantErr(err, redlatch.ErrLost)
				w.WantNoKeys()
			})
		})
	}
}

func TestPermitsHaveStandIns(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held := holdPermits(w, w.Locker, 3)
		w.LoseData(w.Nodes)
		time.Sleep(defended)
		wantKeptOut(w, 3*locktest.Expiry, redlatch.WithPermits(3))
		for _, h := range held {
			w.WantErr(h.Release(), redlatch.ErrLost)
		}
		w.WantNoKeys()
	})
}

func TestWorkIsCancelledBeforeTheStandInIsSent(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var held *redlatch.Held
		var sets sync.WaitGroup
		locker := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if req.Op == protocol.Acquire && held != nil {
				w.WantEnded(held.Context(), redlatch.ErrLost)
				sets.Done()
			}
			return w.Nodes[0].Ask(ctx, req)
		}))
		held, err := locker.Hold(w.Context(), locktest.Name)
		w.Must(err)
		sets.Add(1)
		w.LoseData(w.Nodes)
		sets.Wait()
		w.WantErr(held.Release(), redlatch.ErrLost)
	})
}

func TestRenewedMutexKeepsItsStandInUntilUnlock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := redlatch.New(w.Pools(0)...).NewMutex(locktest.Name)
		w.Must(m.Lock(w.Context()))
		w.LoseData(w.Nodes)
		time.Sleep(defended)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
		wantKeptOut(w, 3*locktest.Expiry)
		waiter := w.StartLock(w.NewProcess().NewMutex(locktest.Name, locktest.Unrenewed))
		time.Sleep(time.Second)
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
		w.WantDuration(0, func() { <-waiter.Done })
		w.Must(waiter.Err)
	})
}

func TestStandInOfAnUnrenewedLockFollowsItsExtensions(t *testing.T) {
	for _, options := range [][]redlatch.Option{nil, {locktest.DropIn}} {
		for _, extensions := range []int{0, 3} {
			locktest.Run(t, 1, func(w *locktest.World) {
				time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
				m := w.Lock(options...)
				w.LoseData(w.Nodes)
				time.Sleep(defended)
				for range extensions {
					wantKeptOut(w, locktest.Expiry/2)
					w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
				}
				wantKeptOut(w, locktest.Expiry-2*defended)
				time.Sleep(2 * defended)
				w.WantNoKeys()
			})
		}
	}
}

func TestStandInEndsWithTheMaximumHold(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held, err := w.Locker.Hold(w.Context(), locktest.Name, redlatch.WithMaxHold(time.Minute))
		w.Must(err)
		w.LoseData(w.Nodes)
		time.Sleep(defended)
		wantKeptOut(w, time.Minute)
		time.Sleep(locktest.Expiry)
		w.WantNoKeys()
		w.WantErr(held.Release(), redlatch.ErrLost)
	})
}

func TestStandInFollowsALongOutage(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held, err := w.Locker.Hold(w.Context(), locktest.Name)
		w.Must(err)
		w.Faulty[0].Refuse(locktest.ErrDown)
		time.Sleep(time.Minute)
		w.LoseData(w.Nodes)
		w.Faulty[0].Refuse(nil)
		time.Sleep(locktest.ShortPause)
		wantKeptOut(w, 3*locktest.Expiry)
		w.WantErr(held.Release(), redlatch.ErrLost)
		w.WantNoKeys()
	})
}

func TestStandInsOutlastClose(t *testing.T) {
	const locks = 100
	for _, closesFirst := range []bool{true, false} {
		locktest.Run(t, 1, func(w *locktest.World) {
			stop := make(chan struct{})
			var running sync.WaitGroup
			for i := range locks {
				running.Go(func() {
					work := func(context.Context) error { <-stop; return nil }
					w.WantErr(w.Locker.Do(w.Context(), fmt.Sprint("lock ", i), work), redlatch.ErrLost)
				})
			}
			steps := []func(){
				func() { running.Go(func() { w.Must(w.Locker.Close(w.Context())) }) },
				func() { w.LoseData(w.Nodes) },
			}
			if !closesFirst {
				slices.Reverse(steps)
			}
			for _, step := range steps {
				time.Sleep(time.Second)
				step()
			}

			time.Sleep(3 * locktest.Expiry)
			if got := len(w.Nodes[0].Keys()); got != locks {
				w.Errorf("got %d stand-ins, want %d", got, locks)
			}
			close(stop)
			running.Wait()
			w.WantNoKeys()
		})
	}
}

func TestStandInHidesNoRivalThatWasFaster(t *testing.T) {
	for _, stays := range []time.Duration{0, 3 * time.Second} {
		locktest.Run(t, 1, func(w *locktest.World) {
			m := w.Lock()
			w.LoseData(w.Nodes)
			rival := w.NewProcess().NewMutex(locktest.Name, locktest.NoPause)
			w.Must(rival.Lock(w.Context()))
			time.Sleep(stays)
			w.Must(rival.Unlock(w.Context()))
			time.Sleep(2 * defended)
			wantKeptOut(w, time.Second)
			w.WantErr(locktest.Valid(m), redlatch.ErrLost)
			w.WantErr(w.NewProcess().NewMutex(locktest.Name, redlatch.WithValue(m.Value())).Extend(w.Context()), redlatch.ErrLost)
			w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
			w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
			w.WantNoKeys()
		})
	}
}

func TestMutexThatKnowsItsLossDoesNotWaitForItself(t *testing.T) {
	for _, after := range []time.Duration{0, time.Second} {
		locktest.Run(t, 1, func(w *locktest.World) {
			m := redlatch.New(w.Pools(0)...).NewMutex(locktest.Name)
			w.Must(m.Lock(w.Context()))
			w.LoseData(w.Nodes)
			time.Sleep(after)
			w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
			w.WantWithin(locktest.Expiry+spread, func() { w.Must(m.Lock(w.Context())) })
			w.Must(m.Unlock(w.Context()))
		})
	}
}

func TestMutexThatHasSeenItsValidityEndDoesNotWaitForItself(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := redlatch.New(w.Pools(0)...).NewMutex(locktest.Name)
		w.Must(m.Lock(w.Context()))
		w.LoseData(w.Nodes)
		for time.Now().Before(m.Until()) {
			time.Sleep(time.Second)
		}
		w.Must(within(w, time.Second, m.Lock))
		w.Must(m.Unlock(w.Context()))
	})
}

func TestExtensionThatFindsTheLossProlongsTheStandIn(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := w.Lock()
		time.Sleep(6100 * time.Millisecond)
		w.LoseData(w.Nodes)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
		time.Sleep(time.Millisecond)
		wantKeptOut(w, locktest.Expiry-time.Second)
	})
}

func TestOwnStandInDoesNotCountAsARival(t *testing.T) {
	for at := time.Duration(0); at < time.Second; at += 50 * time.Millisecond {
		for _, ask := range []func(*redlatch.Mutex) error{locktest.Valid, func(m *redlatch.Mutex) error { return m.Extend(context.Background()) }} {
			locktest.Run(t, 1, func(w *locktest.World) {
				m := w.Lock()
				w.LoseData(w.Nodes)
				time.Sleep(at)
				w.Faulty[0].Delay(300*time.Millisecond, 0)
				time.AfterFunc(time.Millisecond, func() { w.Faulty[0].Delay(0, 0) }) // the stand-in overtakes the request
				err := ask(m)
				w.WantErr(err, redlatch.ErrLost)
				if errors.Is(err, dropin.ErrOther) {
					w.Errorf("after %v: got %v, although the lock has no rival", at, err)
				}
			})
		}
	}
}

func TestSharedMutexWaitsForTheStandInOfItsOtherGoroutine(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := redlatch.New(w.Pools(0)...).NewMutex(locktest.Name)
		w.Must(m.Lock(w.Context()))
		w.LoseData(w.Nodes)
		time.Sleep(defended)
		w.WantErr(within(w, time.Minute, m.Lock), redlatch.ErrTaken)
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
	})
}

func TestSetNXOnExtendGoesOnUnderItsStandIn(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
		m := w.Lock(locktest.WithSetNXOnExtend())
		w.LoseData(w.Nodes)
		time.Sleep(defended)
		wantKeptOut(w, time.Second)
		w.Must(m.Extend(w.Context()))
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

func TestSetNXOnExtendOverlapsWithItsStandIn(t *testing.T) {
	for at := time.Duration(0); at < time.Second; at += 30 * time.Millisecond {
		play := func(w *locktest.World) {
			time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
			m := w.Lock(locktest.WithSetNXOnExtend())
			w.LoseData(w.Nodes)
			w.Faulty[0].Delay(50*time.Millisecond, 50*time.Millisecond)
			time.Sleep(at)
			w.Must(m.Extend(w.Context()))
			wantKeptOut(w, time.Second)
			w.Must(m.Unlock(w.Context()))
			w.WantNoKeys()
		}
		locktest.Run(t, 1, play)
		locktest.RunUnbounded(t, 1, play)
	}
}

// The requests after the acquire are the heartbeat, the examination, and the one that sets the stand-in.
func TestSetNXOnExtendOvertakesItsStandIn(t *testing.T) {
	const examination, setting = 3, 4
	for _, works := range []time.Duration{0, time.Second} {
		for _, slow := range []int32{examination, setting} {
			locktest.Run(t, 1, func(w *locktest.World) {
				var requests atomic.Int32
				w.Locker = redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
					if requests.Add(1) == slow {
						if slow == setting {
							time.Sleep(100 * time.Millisecond)
						}
						defer time.Sleep(100 * time.Millisecond)
					}
					return w.Nodes[0].Ask(ctx, req)
				}))
				time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
				m := w.Lock(locktest.WithSetNXOnExtend())
				w.LoseData(w.Nodes)
				time.Sleep(defended)
				w.Must(m.Extend(w.Context()))
				time.Sleep(works)
				w.Must(m.Unlock(w.Context()))
				time.Sleep(time.Second)
				w.WantNoKeys()
			})
		}
	}
}

func TestWhichLocksStayLost(t *testing.T) {
	for name, lose := range map[string]func(w *locktest.World){
		"broken": func(w *locktest.World) {
			w.Lock()
			w.Evict(0)
		},
		"broken before a restart": func(w *locktest.World) {
			w.Lock()
			w.Evict(0)
			time.Sleep(defended)
			w.LoseData(w.Nodes)
		},
		"a broken stand-in": func(w *locktest.World) {
			w.Lock()
			w.LoseData(w.Nodes)
			time.Sleep(defended)
			w.Evict(0)
		},
		"released": func(w *locktest.World) {
			m := w.Lock()
			w.LoseData(w.Nodes)
			w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
		},
		"released by its value": func(w *locktest.World) {
			w.Must(w.NewMutex(redlatch.WithValue(w.Lock().Value())).Unlock(w.Context()))
			w.LoseData(w.Nodes)
		},
		"a long expiry": func(w *locktest.World) {
			w.Lock(redlatch.WithExpiry(30*time.Second + time.Millisecond))
			w.LoseData(w.Nodes)
		},
		"a generated value": func(w *locktest.World) {
			w.Lock(locktest.WithOneValue())
			w.LoseData(w.Nodes)
		},
		"a given value": func(w *locktest.World) {
			w.Take(0)
			held, err := w.Locker.Hold(w.Context(), locktest.Name, redlatch.WithValue("another"))
			w.Must(err)
			w.LoseData(w.Nodes)
			<-held.Context().Done()
		},
		"without protection": func(w *locktest.World) {
			w.Lock(locktest.NoPause)
			w.LoseData(w.Nodes)
		},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				lose(w)
				time.Sleep(4 * time.Second)
				w.WantNoKeys()
			})
		})
	}
}

func TestFailoverThatKeepsTheKeyLosesNothing(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		held, err := w.Locker.Hold(w.Context(), locktest.Name)
		w.Must(err)
		failOver()
		time.Sleep(time.Minute)
		w.WantHeld(held.Context())
		w.Evict(0) // the new master is now the same one
		time.Sleep(time.Second)
		w.WantNoKeys()
		w.WantErr(held.Release(), redlatch.ErrLost)
	})
}

func TestSlowStandInIsReleased(t *testing.T) {
	for _, at := range []time.Duration{300, 400, 500, 600, 700, 800, 900} {
		locktest.Run(t, 1, func(w *locktest.World) {
			m := w.Lock()
			w.LoseData(w.Nodes)
			w.Faulty[0].Delay(150*time.Millisecond, 0)
			time.Sleep(at * time.Millisecond)
			w.Faulty[0].Delay(0, 0) // the release overtakes a request that is under way
			w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
			time.Sleep(time.Second)
			w.WantNoKeys()
		})
	}
}
