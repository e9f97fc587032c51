package proof_test

//lint:file-ignore SA1019 Valid is deprecated as in redsync, and must keep working.

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/redsync"
)

// earlyUntil makes Until come after half of the time for which the nodes keep the key.
var earlyUntil = redsync.WithDriftFactor(0.5)

// noPause lets a mutex acquire a lock on a node that has just restarted.
var noPause = redsync.WithRedlatch(redlatch.WithRestartGuard(0))

func onOneAndThree(t *testing.T, f func(w *world)) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprint("N=", n), func(t *testing.T) { inWorld(t, n, f) })
	}
}

// delay delays the later requests to all nodes, and their answers.
func (w *world) delay(request, answer time.Duration) {
	synctest.Wait()
	for _, faulty := range w.faulty {
		faulty.Delay(request, answer)
	}
}

func TestNodesDecideAfterUntil(t *testing.T) {
	for _, offset := range []time.Duration{-time.Millisecond, time.Second} {
		onOneAndThree(t, func(w *world) {
			m := w.lock(earlyUntil)
			w.delay(500*time.Millisecond, 500*time.Millisecond)
			time.Sleep(time.Until(m.Until()) + offset)
			want := time.Now().Add(expiry / 2)
			w.wantTrue(m.Extend())
			if !m.Until().Equal(want) {
				w.Errorf("the lock is valid until %v, want %v", m.Until(), want)
			}
			time.Sleep(time.Until(m.Until()) + offset)
			w.wantTrue(m.Valid())
			w.wantTrue(m.Unlock())
		})
	}
}

func TestNativeExtendEndsAtUntil(t *testing.T) {
	onOneAndThree(t, func(w *world) {
		m := w.lock(earlyUntil)
		time.Sleep(time.Until(m.Until()))
		if err := m.Redlatch().Extend(w.Context()); !errors.Is(err, redlatch.ErrLost) {
			w.Errorf("got %v, want ErrLost", err)
		}
	})
}

// After a late extension, a key returns only when a quorum has confirmed the lock again.
func TestLateExtendLeavesALostKeyToTheTopUp(t *testing.T) {
	for _, options := range [][]redsync.Option{{earlyUntil}, {earlyUntil, redsync.WithSetNXOnExtend()}} {
		inWorld(t, 3, func(w *world) {
			m := w.lock(options...)
			time.Sleep(time.Until(m.Until()))
			w.nodes[0].Clear()
			w.faulty[0].Delay(time.Millisecond, time.Millisecond) // it answers when the lock is valid again
			w.wantTrue(m.Extend())
			for _, want := range []string{"", m.Value()} {
				time.Sleep(80 * time.Millisecond)
				if got := w.nodes[0].Keys()[name]; got != want {
					w.Errorf("node 0 has the key %q, want %q", got, want)
				}
			}
		})
	}
}

// The nodes report the missing key just before Until, and a request to set it again arrives after Until.
func TestKeyThatReturnsAfterUntilNeedsANewToken(t *testing.T) {
	onOneAndThree(t, func(w *world) {
		m := w.lock(noPause, redsync.WithSetNXOnExtend(), redsync.WithRedlatch(redlatch.WithFence()))
		old := m.Redlatch().Fence()
		time.Sleep(time.Until(m.Until()) - 150*time.Millisecond)
		for _, node := range w.nodes {
			node.Clear()
		}
		w.delay(100*time.Millisecond, 0)
		w.wantTrue(m.Extend())
		if got := m.Redlatch().Fence(); got <= old {
			w.Errorf("got the token %d, want more than %d", got, old)
		}
	})
}

func TestLateExtendAcquiresBesideADeadNode(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		m := w.lock(noPause, earlyUntil, redsync.WithSetNXOnExtend())
		time.Sleep(time.Until(m.Until()))
		w.nodes[0].Clear()
		w.faulty[1].Refuse(errors.New("down"))
		w.wantTrue(m.Extend())
	})
}

// The first Extend fails to replace the expired lock, and leaves pending releases of its keys.
func TestLateExtendCountsNoKeyWithAPendingRelease(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		m := w.lock(noPause, earlyUntil, redsync.WithSetNXOnExtend())
		time.Sleep(time.Until(m.Until()))
		w.nodes[0].Clear()
		w.faulty[1].Refuse(errors.New("down"))
		w.faulty[2].Refuse(errors.New("down"))
		if ok, _ := m.Extend(); ok {
			w.Fatal("Extend has succeeded without a quorum")
		}
		synctest.Wait()
		w.faulty[1].Refuse(nil)
		w.faulty[2].Refuse(nil)
		w.wantTrue(m.Extend())
		time.Sleep(2 * time.Second)
		if w.rs.NewMutex(name).TryLock() == nil {
			w.Error("the lock has a second holder")
		}
	})
}

// The first Extend sets the missing key again, but gives up on the answer after Until.
func TestLateExtendCountsNoKeyOfAnAbandonedRestore(t *testing.T) {
	onOneAndThree(t, func(w *world) {
		m := w.lock(noPause, redsync.WithSetNXOnExtend())
		old := m.Value()
		time.Sleep(time.Until(m.Until()) - 200*time.Millisecond)
		for _, node := range w.nodes {
			node.Clear()
		}
		w.delay(50*time.Millisecond, 100*time.Millisecond)
		ctx, cancel := context.WithTimeout(w.Context(), 210*time.Millisecond)
		defer cancel()
		if ok, _ := m.ExtendContext(ctx); ok {
			w.Fatal("Extend has succeeded without an answer")
		}
		w.delay(0, 0)
		w.wantTrue(m.Extend())
		time.Sleep(time.Second)
		if second := w.rs.NewMutex(name).TryLock() == nil; second || m.Value() == old {
			w.Errorf("Extend has resumed the old lock; a second holder has acquired it: %v", second)
		}
	})
}

func TestLateExtendWithARecurringValue(t *testing.T) {
	onOneAndThree(t, func(w *world) {
		host := redsync.WithGenValueFunc(func() (string, error) { return "host", nil })
		m := w.lock(host, earlyUntil)
		for range 2 {
			time.Sleep(expiry - time.Second)
			w.wantTrue(m.Extend())
		}
		time.Sleep(expiry + time.Millisecond)
		w.lock(host)
		if ok, err := m.Extend(); ok || !errors.Is(err, redsync.ErrLockAlreadyExpired) {
			w.Errorf("got %v, %v beside the next holder, want ErrLockAlreadyExpired", ok, err)
		}
	})
}

func TestReacquiringLeavesTheKeyOfAHolderWithTheSameValue(t *testing.T) {
	onOneAndThree(t, func(w *world) {
		host := redsync.WithGenValueFunc(func() (string, error) { return "host", nil })
		expired := w.lock(host, redsync.WithSetNXOnExtend())
		time.Sleep(expiry + time.Millisecond)
		holder := w.lock(host)
		synctest.Wait()
		if ok, _ := expired.Extend(); ok {
			w.Error("the lock has a second holder")
		}
		synctest.Wait()
		w.wantTrue(holder.Valid())
	})
}

func TestConfirmedExtendBesideUnlock(t *testing.T) {
	onOneAndThree(t, func(w *world) {
		m := w.lock()
		until := m.Until()
		time.Sleep(time.Second)
		w.delay(0, 100*time.Millisecond)
		time.AfterFunc(time.Millisecond, func() { w.wantTrue(m.Unlock()) })
		w.wantTrue(m.Extend())
		time.Sleep(time.Second)
		if !m.Until().Equal(until) {
			w.Errorf("the released lock is valid until %v, want %v", m.Until(), until)
		}
		w.lock(redsync.WithTries(1))
	})
}

// The node timeout of these locks is shorter than a round trip.
func TestTriesAfterAStallReachDistantNodes(t *testing.T) {
	onOneAndThree(t, func(w *world) {
		w.delay(40*time.Millisecond, 40*time.Millisecond)
		for _, faulty := range w.faulty {
			faulty.Hang()
			time.AfterFunc(3500*time.Millisecond, faulty.Resume)
		}
		w.lock(redsync.WithExpiry(time.Second))
	})
}

func TestFailFastUnlockTakesOneRoundTrip(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		const roundTrip = 20 * time.Millisecond
		m := w.lock(redsync.WithFailFast(true))
		w.delay(0, roundTrip)
		w.faulty[2].Delay(time.Second/10, 0)
		start := time.Now()
		w.wantTrue(m.Unlock())
		if took := time.Since(start); took != roundTrip {
			w.Errorf("Unlock took %v, want %v", took, roundTrip)
		}
		time.Sleep(time.Second)
		if value := w.nodes[2].Keys()[name]; value != "" {
			w.Errorf("the slow node has the key %q, want none", value)
		}
	})
}
