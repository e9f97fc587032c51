package proof_test

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
)

func minHold(d time.Duration) redsync.Option { return redsync.WithRedlatch(redlatch.WithMinHold(d)) }

func TestUnlockKeepsTheMinHold(t *testing.T) {
	for what, lock := range map[string]func(*world) *redsync.Mutex{
		"NewMutex":  func(w *world) *redsync.Mutex { return w.lock(minHold(time.Minute)) },
		"fail fast": func(w *world) *redsync.Mutex { return w.lock(minHold(time.Minute), redsync.WithFailFast(true)) },
		"Apply": func(w *world) *redsync.Mutex {
			m := w.lock()
			minHold(time.Minute).Apply(m)
			return m
		},
		"generated value": func(w *world) *redsync.Mutex {
			return w.lock(minHold(time.Minute), redsync.WithGenValueFunc(func() (string, error) { return "host", nil }))
		},
		"given value": func(w *world) *redsync.Mutex {
			value := w.lock().Value()
			synctest.Wait()
			return w.rs.NewMutex(name, redsync.WithValue(value), minHold(time.Minute))
		},
	} {
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprint(what, ", nodes: ", nodes), func(t *testing.T) {
				inWorld(t, nodes, func(w *world) {
					m := lock(w)
					w.wantTrue(m.Unlock())
					if ok, err := m.Unlock(); ok || err == nil {
						w.Errorf("second Unlock: got %v, %v, want false and an error", ok, err)
					}
					time.Sleep(time.Minute - time.Millisecond)
					if err := w.rs.NewMutex(name).TryLock(); !errors.Is(err, redsync.ErrFailed) {
						w.Errorf("got %v, want a taken lock", err)
					}
					time.Sleep(time.Millisecond)
					w.wantWait(0, w.rs.NewMutex(name).TryLock)
				})
			})
		}
	}
}

func TestWaitingGoroutineFollowsTheMinHold(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.lock(minHold(2 * time.Second))
		start := time.Now()
		time.AfterFunc(time.Second, func() { w.wantTrue(m.Unlock()) })
		w.lock()
		if got := time.Since(start); got < 2*time.Second || got > 2300*time.Millisecond {
			w.Errorf("Lock took %v, want little more than the hold of 2s", got)
		}
	})
}

func TestFailedLockKeepsNoMinHold(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.unlockSlowly(time.Minute)
		m := w.rs.NewMutex(name, minHold(time.Hour), redsync.WithDriftFactor(0.5), pauseAt(redlatch.Acquired, expiry/2))
		if err := m.Lock(); !errors.Is(err, redsync.ErrFailed) {
			w.Errorf("got %v, want ErrFailed", err)
		}
		w.wantWait(0, w.rs.NewMutex(name).TryLock)
	})
}

func TestUnconfirmedMinHold(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.lock(minHold(time.Minute))
		w.faulty[0].Refuse(io.EOF)
		ok, err := m.Unlock()
		if _, named := errors.AsType[*redsync.RedisError](err); ok || !named || !errors.Is(err, redlatch.ErrNotRetained) {
			w.Errorf("got %v, %v, want false, ErrNotRetained and the error of the node", ok, err)
		}
	})
}

func TestMinHoldChangesNoErrorOfALostLock(t *testing.T) {
	for _, taken := range []bool{false, true} {
		var shapes []string
		for _, d := range []time.Duration{0, time.Minute} {
			inWorld(t, 1, func(w *world) {
				m := w.lock(minHold(d))
				time.Sleep(expiry)
				if taken {
					w.take(0)
				}
				_, err := m.Unlock()
				shapes = append(shapes, shape(err))
			})
		}
		if shapes[1] != shapes[0] || shapes[1] == "nil" {
			t.Errorf("got the error %s, want %s", shapes[1], shapes[0])
		}
	}
}

func TestPoolOfYourOwnReportsThatItKeepsNoMinHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := redsync.New(&externalPool{node: memory.New()}).NewMutex(name, minHold(time.Minute))
		if err := m.Lock(); err != nil {
			t.Fatal(err)
		}
		if ok, err := m.Unlock(); ok || !errors.Is(err, redlatch.ErrNotRetained) {
			t.Errorf("got %v, %v, want false and ErrNotRetained", ok, err)
		}
		time.Sleep(time.Hour)
	})
}

func TestHeldMutexRefusesAMinHoldWithoutAUnit(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.lock()
		minHold(300).Apply(m)
		w.wantTrue(m.Unlock())
		if err := m.Lock(); !errors.Is(err, redlatch.ErrConfig) {
			w.Errorf("got %v, want ErrConfig", err)
		}
	})
}
