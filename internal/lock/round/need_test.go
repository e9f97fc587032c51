package round_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// Node 2 is so slow that it counts as unresponsive. Then node 1 fails, at once or silently.
func TestSkippedNodeIsAskedIfNeeded(t *testing.T) {
	for _, silent := range []bool{false, true} {
		for call := range 3 {
			locktest.Run(t, 3, func(w *locktest.World) {
				w.Faulty[2].Delay(0, 1010*time.Millisecond)
				m := w.Lock()
				time.Sleep(locktest.NodeTimeout + 1)
				if w.Faulty[1].Hang(); !silent {
					w.Faulty[1].Refuse(errRefused)
				}
				w.Must([]func(context.Context) error{w.Locker.NewMutex("other").TryLock, m.Extend, m.Unlock}[call](w.Context()))
			})
		}
	}
}

func TestSplitVoteDoesNotWaitForAHungMinority(t *testing.T) {
	locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
		last := len(w.Nodes) - 1
		for _, faulty := range w.Faulty[last/2+1:] {
			faulty.Hang()
		}
		w.Take(0)
		start, firstTry := time.Now(), time.Duration(0)
		measure := locktest.WithRetryDelayFunc(func(int) time.Duration { firstTry = time.Since(start); return 0 })
		w.WantErr(w.NewMutex(locktest.WithTries(2), measure).Lock(w.Context()), redlatch.ErrTaken)
		if firstTry != locktest.NodeTimeout {
			w.Errorf("the first of two tries took %v, want %v", firstTry, locktest.NodeTimeout)
		}
		m := w.NewMutex(locktest.WithTries(1))
		for range 2 {
			w.WantWithin(locktest.NodeTimeout/4, func() { w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken) })
		}
		w.TakeSent(last)
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		w.WantErr(w.NewMutex().Lock(ctx), context.DeadlineExceeded)
		if got := w.TakeSent(last); slices.Contains(got, protocol.Acquire) {
			w.Errorf("the hung node received %v from a call with further tries, want no acquire", got)
		}
	})
}

// Node 0 has an outdated key, node 1 grants the lock, and node 2 answers within the timeout of redsync.
func TestSlowNodeDecidesASplitVote(t *testing.T) {
	tries := func(n int) []redlatch.Option { return []redlatch.Option{locktest.WithTries(n)} }
	for name, options := range map[string][]redlatch.Option{
		"no wait": {redlatch.WithNoWait()}, "one try": tries(1), "last try": tries(2), "last poll": append(tries(2), locktest.WithOneValue()),
		"hard limit": {redlatch.WithNoWait(), redlatch.WithNodeTimeout(2 * time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				w.Faulty[2].Delay(0, 1500*time.Millisecond)
				w.Must(w.Locker.NewMutex("other").Lock(w.Context()))
				time.Sleep(time.Second + 1) // node 2 now counts as unresponsive
				w.Take(0)
				w.Faulty[1].Delay(0, time.Millisecond) // the vote seems lost before it is split
				w.Lock(append(options, redlatch.WithExpiry(time.Minute))...)
			})
		})
	}
}

func TestTakenLockIsNotRequestedFromAHungNode(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Hang()
		w.Lock()
		time.Sleep(locktest.NodeTimeout + 1)
		w.TakeSent(2)
		w.Faulty[1].Delay(0, time.Millisecond)
		w.WantDuration(time.Millisecond, func() { w.WantErr(w.NewMutex().TryLock(w.Context()), redlatch.ErrTaken) })
		if got := w.TakeSent(2); slices.Contains(got, protocol.Acquire) {
			w.Errorf("the hung node received %v, want no acquire", got)
		}
	})
}

func TestRenewalAsksAFailedNodeAgain(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held, err := w.Locker.Hold(w.Context(), locktest.Name)
		w.Must(err)
		synctest.Wait()
		w.Faulty[2].Hang()
		w.Faulty[1].Refuse(errRefused)
		time.Sleep(7 * time.Second)
		w.Faulty[1].Refuse(nil)
		time.Sleep(locktest.Expiry)
		w.Must(held.Release())
	})
}

// Node 2 recovers, and node 1 hangs. The lock has less than a node timeout left, which is half of this expiry.
func TestShortLockIsExtendedOnASkippedNode(t *testing.T) {
	const expiry = 100 * time.Millisecond
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Delay(0, time.Hour)
		m := w.Lock(redlatch.WithExpiry(expiry))
		time.Sleep(expiry/2 + time.Millisecond)
		w.Must(w.Locker.NewMutex("other", redlatch.WithExpiry(expiry)).Lock(w.Context())) // node 2 has now failed a recent request
		synctest.Wait()
		w.Faulty[2].Delay(0, 0)
		w.Faulty[1].Hang()
		w.Must(m.Extend(w.Context()))
	})
}

// The first wait ends before node 2 recovers. The lock is still valid after a node timeout, when node 2 works again.
func TestNearlyExpiredLockAsksAFailedNodeAgain(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		m := w.Lock()
		time.Sleep(time.Until(m.Until()) - locktest.NodeTimeout*5/4)
		w.Faulty[1].Hang()
		w.Faulty[2].Refuse(errRefused)
		time.AfterFunc(locktest.NodeTimeout*3/4, func() { w.Faulty[2].Refuse(nil) })
		w.Must(m.Extend(w.Context()))
	})
}

func TestBothRoundsOfATokenShareThePatience(t *testing.T) {
	for delay, want := range map[time.Duration]time.Duration{time.Second: 2 * time.Second, 2 * time.Second: locktest.Patience} {
		locktest.Run(t, 2, func(w *locktest.World) {
			setDifferentCounters(w)
			for _, faulty := range w.Faulty {
				faulty.Delay(0, delay)
			}
			start := time.Now()
			err := w.NewMutex(redlatch.WithFence()).TryLock(w.Context())
			// A failed call also waits briefly for its release.
			if took := time.Since(start); took < want || took > want+locktest.NodeTimeout || (err == nil) != (delay == time.Second) {
				w.Errorf("with answers after %v: got %v after %v, want %v", delay, err, took, want)
			}
		})
	}
}

func TestCheckWaitsForSlowNodes(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for i, faulty := range w.Faulty {
			faulty.Delay(0, time.Second+time.Duration(i)*100*time.Millisecond)
		}
		for _, n := range w.Locker.Check(w.Context()).Nodes {
			if n.Error != "" {
				w.Errorf("node %d: %s", n.Node, n.Error)
			}
		}
	})
}
