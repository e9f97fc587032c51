package behavior_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

func detach(w *locktest.World, held *redlatch.Held) string {
	w.Helper()
	value, err := held.Detach()
	w.Must(err)
	synctest.Wait()
	return value
}

func TestHandOverLetsNoClientInBetween(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var events locktest.Recorder
		l := w.Locker.With(redlatch.WithFence(), redlatch.WithHooks(events.Hook))
		giver := mustHold(w, l, locktest.Name)
		third := w.StartLock(w.NewProcess().NewMutex(locktest.Name))
		time.Sleep(2 * time.Second)
		value := detach(w, giver)
		w.WantEnded(giver.Context(), redlatch.ErrNotHeld)
		w.Must(giver.Release())
		_, err := giver.Detach()
		w.WantErr(err, redlatch.ErrNotHeld)
		time.Sleep(locktest.Expiry - time.Millisecond)

		var taker *redlatch.Held
		w.WantDuration(0, func() { taker = mustHold(w, l, locktest.Name, redlatch.WithValue(value)) })
		if kinds := events.TakeKinds(); !slices.Equal(kinds, []redlatch.EventKind{redlatch.Acquired, redlatch.Retained, redlatch.Acquired}) {
			w.Errorf("got the events %v", kinds)
		}
		if taker.Fence() <= giver.Fence() {
			w.Errorf("got the token %d after %d", taker.Fence(), giver.Fence())
		}
		time.Sleep(time.Minute)
		w.WantKeys(slices.Repeat([]string{redlatch.FromContext(taker.Context()).Value()}, len(w.Nodes))...)
		w.WantHolder([]*locktest.Waiter{third}, -1)
		w.Must(taker.Release())
		w.WantHolder([]*locktest.Waiter{third}, 0)
	})
}

func TestOutdatedValueIsNoLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		value := detach(w, mustHold(w, w.Locker, locktest.Name))
		time.Sleep(locktest.Expiry)
		for _, option := range []redlatch.Option{redlatch.WithFence(), redlatch.WithRestartGuard(time.Minute), redlatch.WithOwner("next")} {
			err := w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error { return errors.New("has run") }, redlatch.WithValue(value), option)
			w.WantErr(err, redlatch.ErrLost)
			wantEmpty(w)
		}
		w.Take(w.All()...)
		_, err := w.Locker.Hold(w.Context(), locktest.Name, redlatch.WithValue(value))
		w.WantErr(err, redlatch.ErrLost)
		w.WantNoQueues()
		w.Free()
		w.Must(w.Locker.Lead(w.Context(), locktest.Name, nothing, redlatch.WithValue(value)))
	})
}

// The old holder has a short expiry, and one of its renewals reaches the server after the hand-over.
func TestLateRenewalDoesNotShortenTheNextHolder(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		giver := mustHold(w, w.Locker, locktest.Name, redlatch.WithExpiry(time.Second))
		time.Sleep(400 * time.Millisecond)
		late := w.Faulty[0].Requests()[1]
		taker := mustHold(w, w.Locker, locktest.Name, redlatch.WithValue(detach(w, giver)), redlatch.WithExpiry(time.Hour))
		w.Nodes[0].Ask(w.Context(), late)
		time.Sleep(2 * time.Second)
		w.WantHeld(taker.Context())
		w.Must(taker.Release())
	})
}

// After a failover, the new master still has the key of a released lock, and lacks the key of the current holder.
func TestGuardRefusesOldKeyAfterFailover(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		w.LoseData(w.Nodes[len(w.Nodes)/2:])
		for _, node := range w.Nodes[len(w.Nodes)/2:] {
			node.Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: "old", Expiry: time.Second})
		}
		options := []redlatch.Option{redlatch.WithValue("old"), redlatch.WithRestartGuard(locktest.Expiry)}
		w.WantErr(w.NewMutex(options...).Extend(w.Context()), redlatch.ErrNoQuorum, pool.ErrQuarantined)
		_, err := w.Locker.Hold(w.Context(), locktest.Name, append(options, redlatch.WithNoWait())...)
		w.WantErr(err, redlatch.ErrNoQuorum, pool.ErrQuarantined)
		_, err = w.Locker.Hold(w.Context(), locktest.Name, options...) // must not keep the key alive until the guard allows it
		w.WantErr(err, redlatch.ErrLost)
		wantEmpty(w)
	})
}

func TestGuardedMutexTakesOver(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.NewMutex(redlatch.WithValue(w.Lock().Value()), redlatch.WithRestartGuard(time.Hour), redlatch.WithExpiry(time.Hour))
		synctest.Wait()
		w.Must(m.Extend(w.Context()))
		time.Sleep(time.Minute)
		w.Must(m.Extend(w.Context()))
		w.Must(m.Unlock(w.Context()))
		wantEmpty(w)
	})
}

func TestTakeOverOutlastsAnOutage(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		value, p := w.Lock().Value(), w.NewProcess()
		p.Crash()
		w.WantDuration(time.Second, func() {
			w.WantErr(p.Do(w.Context(), locktest.Name, nothing, redlatch.WithValue(value), redlatch.WithMaxWait(time.Second)), redlatch.ErrNoQuorum)
		})
		time.AfterFunc(time.Second, func() {
			for _, link := range p.Links {
				link.Refuse(nil)
			}
		})
		w.Must(p.Do(w.Context(), locktest.Name, nothing, redlatch.WithValue(value)))
	})
}

func TestTakeOverNamesTheNewOwner(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		value := detach(w, mustHold(w, w.Locker, locktest.Name, redlatch.WithOwner("old")))
		taker := mustHold(w, w.Locker, locktest.Name, redlatch.WithValue(value), redlatch.WithOwner("new"))
		time.Sleep(time.Minute)
		w.WantHeld(taker.Context())
		if got := w.Nodes[0].Keys()[locktest.Name]; !strings.HasPrefix(got, "new/") {
			w.Errorf("got the value %q, want the owner new", got)
		}
		w.Must(taker.Release())
		wantEmpty(w)
	})
}

func TestDetachFails(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		several, err := w.Locker.HoldAll(w.Context(), abc)
		w.Must(err)
		for _, held := range []*redlatch.Held{several, mustHold(w, w.Locker, "d", redlatch.WithPermits(2)), mustHold(w, w.Locker, "f", redlatch.WithMinHold(time.Second))} {
			_, err = held.Detach()
			w.WantErr(err, redlatch.ErrConfig)
			w.Must(held.Context().Err())
			w.Must(held.Release())
		}
		time.Sleep(time.Second)
		for want, fault := range map[error]func(){
			redlatch.ErrLost:     func() { deleteKey(w, "e") },
			redlatch.ErrMaxHold:  func() { time.Sleep(time.Second) },
			redlatch.ErrNoQuorum: func() { w.Faulty[0].Refuse(locktest.ErrDown) },
		} {
			held := mustHold(w, w.Locker, "e", redlatch.WithMaxHold(time.Second))
			fault()
			value, err := held.Detach()
			if w.WantErr(err, want); value != "" {
				w.Errorf("got the value %q after %v", value, err)
			}
			w.Faulty[0].Refuse(nil)
			time.Sleep(locktest.Expiry + time.Millisecond)
			wantEmpty(w)
		}
	})
}

// One node has the key, one lacks it, and one is down. Each try prolongs the key, which blocks all other clients.
func TestUndecidedTakeOverEnds(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		value := w.Lock().Value()
		w.LoseData(w.Nodes[:1])
		w.Faulty[1].Refuse(locktest.ErrDown)
		ctx, cancel := context.WithTimeout(w.Context(), time.Minute)
		defer cancel()
		w.WantDuration(locktest.Expiry, func() {
			w.WantErr(w.Locker.Do(ctx, locktest.Name, nothing, redlatch.WithValue(value)), redlatch.ErrNoQuorum)
		})
	})
}

func TestTakeOverFailsIfTheKeyExpiresMeanwhile(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		value := w.Lock(redlatch.WithExpiry(100 * time.Millisecond)).Value()
		w.Faulty[0].Delay(0, 200*time.Millisecond)
		w.WantErr(w.Locker.Do(w.Context(), locktest.Name, nothing, redlatch.WithValue(value), redlatch.WithFence()), redlatch.ErrLost)
		wantEmpty(w)
	})
}

func TestValueThatIsDeliveredTwiceHasOneTaker(t *testing.T) {
	for _, later := range []time.Duration{0, time.Second} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			value := detach(w, mustHold(w, w.Locker, locktest.Name))
			var runs atomic.Int64
			work := func(context.Context) error { runs.Add(1); time.Sleep(time.Minute); return nil }
			results := make(chan error)
			for _, after := range []time.Duration{0, later} {
				taker := w.NewProcess()
				time.AfterFunc(after, func() { results <- taker.Do(w.Context(), locktest.Name, work, redlatch.WithValue(value)) })
			}
			w.WantErr(<-results, redlatch.ErrLost)
			w.Must(<-results)
			if runs.Load() != 1 {
				w.Errorf("got %d runs, want 1", runs.Load())
			}
		})
	}
}

func TestOnlyOneOwnerTakesOver(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		value := detach(w, mustHold(w, w.Locker, locktest.Name, redlatch.WithOwner("first"))) // the sender is a receiver too
		ctx, cancel := context.WithTimeout(w.Context(), 15*time.Millisecond)                  // ends while the value changes
		defer cancel()
		first, second := w.NewProcess(), w.NewProcess()
		for i := range w.Nodes {
			first.Links[i].Delay(5*time.Millisecond, 5*time.Millisecond)
			second.Links[i].Delay(6*time.Millisecond, 6*time.Millisecond)
		}
		go func() {
			w.WantErr(second.Do(w.Context(), locktest.Name, nothing, redlatch.WithValue(value), redlatch.WithOwner("second")), redlatch.ErrLost)
		}()
		held, err := first.Hold(ctx, locktest.Name, redlatch.WithValue(value), redlatch.WithOwner("first"))
		if err != nil {
			w.Fatal(err)
		}
		time.Sleep(time.Minute)
		w.WantHeld(held.Context())
		w.Must(held.Release())
	})
}
