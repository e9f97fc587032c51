package round_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// quarantine returns an alter function that simulates the restart guard. If f returns true for a node, the node grants
// no locks, as after a restart.
func quarantine(f func(i int) bool) alter {
	return func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
		if req.Op == protocol.Acquire && req.Guard > 0 && f(i) {
			return protocol.Answer{}, &pool.ServerError{Message: "QUARANTINE", Err: pool.ErrQuarantined}
		}
		a, err := ask()
		a.Guarded = req.Guard > 0 && a.State == protocol.Yes
		return a, err
	}
}

// The Guard field is set in every acquire request, even if the client has waited for the lock. It is not set in other
// requests.
func TestAcquiresCarryTheGuard(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		const d = time.Minute
		l := altered(w, quarantine(func(int) bool { return false }))
		m := l.NewMutex(locktest.Name, redlatch.WithRestartGuard(d))
		w.Must(m.Lock(w.Context()))
		waiter := w.StartLock(l.NewMutex(locktest.Name, redlatch.WithRestartGuard(d)))
		w.Must(m.Extend(w.Context()))
		w.Must(locktest.Valid(m))
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantHolder([]*locktest.Waiter{waiter}, 0)
		w.Must(waiter.Unlock(w.Context()))
		synctest.Wait()
		for i, faulty := range w.Faulty {
			for _, req := range faulty.Requests() {
				want := time.Duration(0)
				if req.Op == protocol.Acquire {
					want = d
				}
				if req.Guard != want {
					w.Errorf("node %d received %v with a guard of %v, want %v", i, req.Op, req.Guard, want)
				}
			}
		}
	})
}

// After a restart, the restart guard keeps a node in quarantine, and the node grants no locks. If the other nodes are
// not a quorum, TryLock fails with ErrQuarantined. A waiting client acquires the lock when the quarantine has ended.
func TestNodesInQuarantine(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var quarantined atomic.Int32 // the nodes with lower numbers are in quarantine
		quarantined.Store(int32(len(w.Nodes)+1) / 2)
		l := altered(w, quarantine(func(i int) bool { return i < int(quarantined.Load()) }))
		guard := redlatch.WithRestartGuard(locktest.Expiry)
		w.WantErr(l.NewMutex(locktest.Name, guard).TryLock(w.Context()), redlatch.ErrNoQuorum, pool.ErrQuarantined)
		waiter := w.StartLock(l.NewMutex(locktest.Name, guard))
		time.Sleep(2 * locktest.Expiry)
		if waiter.Returned() {
			w.Fatalf("the waiting Lock has returned: %v", waiter.Err)
		}
		quarantined.Store(0)
		time.Sleep(time.Second)
		w.WantHolder([]*locktest.Waiter{waiter}, 0)
		w.Must(waiter.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantNoKeys()

		quarantined.Store(int32(len(w.Nodes)-1) / 2)
		m := l.NewMutex(locktest.Name, guard)
		w.Must(m.Lock(w.Context()))
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// If a node has no key, Extend sets the key there, but only when the restart guard allows the node to grant locks.
func TestRepairCarriesTheGuard(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var quarantined atomic.Bool
		quarantined.Store(true)
		l := altered(w, quarantine(func(i int) bool { return i == 0 && quarantined.Load() }))
		m := l.NewMutex(locktest.Name, redlatch.WithRestartGuard(locktest.Expiry), redlatch.WithFence())
		w.Must(m.Lock(w.Context()))
		time.Sleep(time.Millisecond) // until all nodes have answered
		for _, want := range []string{"", m.Value()} {
			w.Must(m.Extend(w.Context()))
			w.WantKeys(want, m.Value(), m.Value())
			quarantined.Store(false)
		}
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

// If a node sets a lost key again without checking the restart guard, its answer does not count as a vote for the
// extension.
func TestKeyRestoredWithoutGuardIsNotAVote(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		l := altered(w, withoutSupport(func(i int) bool { return i == 2 }))
		m := l.NewMutex(locktest.Name, redlatch.WithRestartGuard(locktest.Expiry), locktest.WithSetNXOnExtend())
		w.Must(m.Lock(w.Context()))
		synctest.Wait()
		w.Nodes[2].Ask(t.Context(), protocol.Request{Op: protocol.Release, Name: locktest.Name, Value: m.Value()})
		w.Faulty[1].Refuse(locktest.ErrDown)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrNoQuorum, locktest.ErrDown)
		w.Faulty[1].Refuse(nil)
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

// Client 1 holds the lock on nodes A and B. Node C has voted for client 2, but loses this vote in a restart. Client 1
// must not set its key on C after that. Otherwise, client 1 could extend the lock with the votes of B and C, while
// client 2 acquires it with the votes of A and C.
func TestForgottenVoteIsNotReplaced(t *testing.T) {
	const a, c = 0, 2
	for what, options := range map[string][]redlatch.Option{
		"by a repair that was under way": nil,
		"by WithSetNXOnExtend":           {locktest.WithSetNXOnExtend()},
	} {
		t.Run(what, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				delay := len(options) == 0
				options = append(options, locktest.Unrenewed, redlatch.WithRestartGuard(locktest.Expiry))
				start := time.Now()
				restarted := start.Add(locktest.Validity - 200*time.Millisecond)
				first := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
					switch now := time.Now(); {
					case i == c && req.Op == protocol.Acquire && now.Equal(start), i == a && !now.Before(restarted):
						return protocol.Answer{}, protocol.NotSent(locktest.ErrDown)
					case i == c && req.Op == protocol.Acquire && delay:
						time.Sleep(restarted.Sub(now) + time.Microsecond)
					}
					return ask()
				}).NewMutex(locktest.Name, options...)
				second := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
					if i == a && req.Op == protocol.Acquire {
						time.Sleep(time.Until(start.Add(locktest.Expiry + 10*time.Millisecond)))
					}
					return ask()
				}).NewMutex(locktest.Name, options...)

				w.Must(first.TryLock(w.Context()))
				time.Sleep(time.Millisecond)
				if delay {
					w.Must(first.Extend(w.Context()))
				}
				time.Sleep(time.Until(restarted) - time.Millisecond)
				acquired := make(chan error)
				go func() { acquired <- second.TryLock(w.Context()) }()
				time.Sleep(time.Millisecond)
				w.Nodes[c].Clear()
				time.Sleep(time.Millisecond)
				extended := first.Extend(w.Context())
				if err := <-acquired; err == nil && extended == nil {
					t.Errorf("two clients hold the lock, for another %v and %v", time.Until(first.Until()), time.Until(second.Until()))
				}
			})
		})
	}
}
