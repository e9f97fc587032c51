package round_test

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

var recurringValue = locktest.WithGenValueFunc(func() (string, error) { return "worker", nil })

// wantEqualKeys checks that node 2 has the key of node 0, and that both expire together.
func wantEqualKeys(w *locktest.World) {
	w.Helper()
	if len(w.Nodes[0].Keys()) == 0 {
		w.Error("node 0 has no key")
	}
	for name, value := range w.Nodes[0].Keys() {
		check := protocol.Request{Op: protocol.Check, Name: name, Value: value}
		want, _ := w.Nodes[0].Ask(w.Context(), check)
		got, _ := w.Nodes[2].Ask(w.Context(), check)
		if got.State != protocol.Yes || (got.TTL-want.TTL).Abs() > time.Millisecond {
			w.Errorf("node 2 has answered %v with the time to live %v, want %v with %v", got.State, got.TTL, want.State, want.TTL)
		}
	}
}

// missExtension extends m after 5 s, while node 2 is down.
func missExtension(w *locktest.World, m *redlatch.Mutex) {
	time.Sleep(5 * time.Second)
	withoutNode2(w, func() { w.Must(m.Extend(w.Context())) })
}

func TestMissedRenewalIsMadeUp(t *testing.T) {
	for _, name := range []string{"Hold", "token", "reader", "permit", "takeover", "new owner"} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				defer holders[name](w)()
				time.Sleep(2 * time.Second)
				withoutNode2(w, func() { time.Sleep(time.Second) })
				time.Sleep(time.Second)
				wantEqualKeys(w)
			})
		})
	}
}

func TestLengtheningIsNoExtension(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var events locktest.Recorder
		m := w.Lock(redlatch.WithHooks(events.Hook))
		missExtension(w, m)
		until := m.Until()
		events.Take()
		time.Sleep(time.Second)
		wantTTLs(w, 7*time.Second, 7*time.Second, 7*time.Second)
		w.WantEvents(&events)
		if !m.Until().Equal(until) {
			w.Errorf("Until has moved from %v to %v", until, m.Until())
		}
		wantSilence(w, time.Minute)
	})
}

func TestLengtheningNeedsNoQuorum(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		m := w.Lock()
		missExtension(w, m)
		w.LoseData(w.Nodes[:1])
		time.Sleep(4 * time.Second)
		w.Must(m.Extend(w.Context()))
	})
}

func TestLengtheningKeepsALongerExpiryOfASuccessor(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		m := w.Lock()
		missExtension(w, m)
		next := w.NewProcess().NewMutex(locktest.Name, redlatch.WithValue(m.Value()), redlatch.WithExpiry(time.Minute))
		w.Must(next.Extend(w.Context()))
		time.Sleep(time.Second)
		wantTTLs(w, 59*time.Second, 59*time.Second, 59*time.Second)
	})
}

func TestKeyWithARecurringValueIsOnlyReplaced(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		missExtension(w, w.Lock(recurringValue))
		time.Sleep(2 * time.Second)
		wantTTLs(w, 6*time.Second, 6*time.Second, time.Second)
		time.Sleep(1010 * time.Millisecond)
		wantTTLs(w, slices.Repeat([]time.Duration{4990 * time.Millisecond}, 3)...)
	})
}

// A queuingPool stands for a client in which commands wait for a connection.
type queuingPool struct{ *protocoltest.Faulty }

func (queuingPool) Traits() traits.Traits { return traits.Traits{Waits: true} }

func TestSlowNodeReceivesEachExtensionOfARecurringValue(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		locker := redlatch.New(w.Faulty[0], w.Faulty[1], queuingPool{w.Faulty[2]})
		var all []*redlatch.Mutex
		for i := range 30 {
			all = append(all, locker.NewMutex(strconv.Itoa(i), recurringValue))
			w.Must(all[i].Lock(w.Context()))
			synctest.Wait()
		}
		time.Sleep(5 * time.Second)
		w.Faulty[2].Delay(0, 100*time.Millisecond)
		for _, m := range all {
			w.Must(m.Extend(w.Context()))
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Second)
		wantEqualKeys(w)
	})
}

// An olderPool ignores protocol.Request.Lengthen.
type olderPool struct{ pool.Pool }

func (p olderPool) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	req.Lengthen = false
	return p.Pool.Ask(ctx, req)
}

func TestKeyIsReplacedIfItsPoolCannotLengthen(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		m := redlatch.New(w.Faulty[0], w.Faulty[1], olderPool{w.Faulty[2]}).NewMutex(locktest.Name, locktest.Unrenewed)
		w.Must(m.Lock(w.Context()))
		missExtension(w, m)
		time.Sleep(3010 * time.Millisecond)
		wantTTLs(w, slices.Repeat([]time.Duration{4990 * time.Millisecond}, 3)...)
	})
}

func TestUnlockAtEachStepOfALengthening(t *testing.T) {
	for at := 95 * time.Millisecond; at < 130*time.Millisecond; at += 5 * time.Millisecond {
		locktest.Run(t, 3, func(w *locktest.World) {
			m := w.Lock()
			missExtension(w, m)
			w.Faulty[2].Delay(10*time.Millisecond, 10*time.Millisecond)
			time.Sleep(at)
			w.Must(m.Unlock(context.Background()))
			time.Sleep(soon)
			w.WantNoKeys()
		})
	}
}

// detach acquires the lock, and returns the value of Detach.
func detach(w *locktest.World) string {
	held, err := w.Locker.Hold(w.Context(), locktest.Name)
	if err != nil {
		w.Fatal(err)
	}
	value, err := held.Detach()
	w.Must(err)
	return value
}

// keepers leave the lock taken after their call.
var keepers = map[string]func(*locktest.World){
	"minimum hold":       func(w *locktest.World) { hold(w, redlatch.WithMinHold(time.Minute))() },
	"short minimum hold": func(w *locktest.World) { hold(w, redlatch.WithMinHold(time.Second))() },
	"permit":             func(w *locktest.World) { hold(w, redlatch.WithMinHold(time.Minute), redlatch.WithPermits(50))() },
	"Detach":             func(w *locktest.World) { detach(w) },
}

func TestKeptLockReceivesItsMissingKey(t *testing.T) {
	for name, keep := range keepers {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				withoutNode2(w, func() { keep(w) })
				time.Sleep(soon)
				wantEqualKeys(w)
				wantSilence(w, 2*time.Minute)
				w.WantNoKeys()
			})
		})
	}
}

func TestCloseSetsTheMissingKeyOfAKeptLock(t *testing.T) {
	for name, keep := range keepers {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				withoutNode2(w, func() { keep(w) })
				w.Must(w.Locker.Close(w.Context()))
				wantEqualKeys(w)
			})
		})
	}
}

// A takeover with WithOwner retains the key under a new value.
func TestNewValueKeepsTheFencingToken(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held, err := w.Locker.Hold(w.Context(), locktest.Name, abandoned(w), redlatch.WithOwner("next"), redlatch.WithFence())
		w.Must(err)
		if held.Fence() == 0 {
			w.Error("got no fencing token")
		}
		w.Must(held.Release())
	})
}

func TestTopUpEndsWithTheMinimumHold(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		withoutNode2(w, func() {
			hold(w, redlatch.WithMinHold(20*time.Second))()
			time.Sleep(22 * time.Second)
		})
		wantSilence(w, time.Minute)
		w.WantNoKeys()
	})
}

func TestTopUpEndsWhenTheSuccessorHasReleased(t *testing.T) {
	for _, takenAgain := range []bool{false, true} {
		locktest.Run(t, 3, func(w *locktest.World) {
			var value string
			withoutNode2(w, func() { value = detach(w) })
			hold(w, redlatch.WithValue(value))()
			var next string
			if takenAgain {
				next = w.Lock().Value()
			}
			time.Sleep(soon)
			wantSilence(w, 5*time.Second)
			w.WantKeys(next, next, next)
		})
	}
}
