package round_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// Each node of a quorum issues a fencing token, and the greatest of them is the token of the lock. Lock sends this
// token to the nodes of the quorum that have issued lower tokens, and to no other nodes. After that, the next lock
// receives a greater token, whichever quorum grants it.
func TestTokenIsRaisedOnNodesBehind(t *testing.T) {
	for _, size := range []struct{ nodes, levels int }{{3, 3}, {5, 2}} {
		t.Run(fmt.Sprintf("N=%d", size.nodes), func(t *testing.T) {
			sets := quorums(size.nodes)
			for pattern := range int(math.Pow(float64(size.levels), float64(size.nodes))) {
				for _, first := range sets {
					for _, second := range sets {
						if size.nodes > 3 && (first&second).Len() > 1 {
							continue // quorums that share one node are the critical case
						}
						locktest.Run(t, size.nodes, func(w *locktest.World) { testRaise(w, pattern, size.levels, first, second) })
					}
				}
			}
		})
	}
}

// quorums returns the smallest majorities of the nodes.
func quorums(nodes int) []quorum.Set {
	var sets []quorum.Set
	for set := range quorum.Set(1) << nodes {
		if set.Len() == nodes/2+1 {
			sets = append(sets, set)
		}
	}
	return sets
}

// testRaise checks one case of TestTokenIsRaisedOnNodesBehind. The pattern encodes the counter of each node as one
// digit; the base is the number of levels. The two sets are the quorums that grant the first and the second lock.
func testRaise(w *locktest.World, pattern, levels int, first, second quorum.Set) {
	w.Helper()
	base := tokenAhead(0)
	counted := make([]uint64, len(w.Nodes))
	highest := uint64(0)
	for i := range w.Nodes {
		counted[i] = base + uint64(10*(pattern%levels))
		pattern /= levels
		setCounter(w, i, counted[i])
		if first.Has(i) {
			highest = max(highest, counted[i])
		} else {
			w.Faulty[i].Delay(0, 50*time.Millisecond)
		}
	}
	m := w.NewMutex(redlatch.WithFence())
	w.Must(m.Lock(w.Context()))
	if got, want := m.Fence(), highest+1; got != want {
		w.Errorf("counters %d, quorum %v: the token is %d, want %d", counted, first.Nodes(), got, want)
	}
	time.Sleep(100 * time.Millisecond)
	for i, faulty := range w.Faulty {
		var tokens []uint64
		for _, req := range faulty.Requests() {
			if req.Op == protocol.Extend {
				tokens = append(tokens, req.Fence)
			}
		}
		wants := first.Has(i) && counted[i] < highest
		if wants != (len(tokens) == 1) || wants && tokens[0] != highest+1 || len(tokens) > 1 {
			w.Errorf("counters %d, quorum %v: node %d received the tokens %d", counted, first.Nodes(), i, tokens)
		}
		faulty.Delay(0, 0)
	}
	w.Must(m.Unlock(w.Context()))
	synctest.Wait()
	for i, faulty := range w.Faulty {
		if !second.Has(i) {
			faulty.Refuse(locktest.ErrDown)
		}
	}
	if next := lockAndUnlock(w, m); next <= highest+1 {
		w.Errorf("counters %d, quorum %v: the next token of the quorum %v is %d, after %d", counted, first.Nodes(), second.Nodes(), next, highest+1)
	}
	for _, faulty := range w.Faulty {
		faulty.Refuse(nil)
	}
}

// Mutex.Until is measured from the start of the acquire, even if some nodes confirm the fencing token later.
func TestRaisingATokenDoesNotPostponeUntil(t *testing.T) {
	locktest.Run(t, 2, func(w *locktest.World) {
		for i, faulty := range w.Faulty {
			setCounter(w, i, tokenAhead(uint64(5*i)))
			faulty.Delay(20*time.Millisecond, 30*time.Millisecond)
		}
		m := w.NewMutex(redlatch.WithFence())
		start := time.Now()
		w.WantDuration(100*time.Millisecond, func() { w.Must(m.Lock(w.Context())) })
		if want := start.Add(locktest.Validity); !m.Until().Equal(want) {
			w.Errorf("Until is %v after the start, want %v", m.Until().Sub(start), locktest.Validity)
		}
	})
}

// setDifferentCounters gives each node a different counter, so that in every quorum some nodes issue lower fencing
// tokens than others.
func setDifferentCounters(w *locktest.World) {
	w.Helper()
	for i := range w.Nodes {
		setCounter(w, i, tokenAhead(uint64(10*i)))
	}
}

// raiseFaults lists the ways in which the request that raises a node's fencing token can fail.
var raiseFaults = map[string]struct {
	f     alter
	match error
	known bool // the nodes have received the token, so the next Lock succeeds
}{
	"lost": {func(_ int, req protocol.Request, _ func() (protocol.Answer, error)) (protocol.Answer, error) {
		time.Sleep(req.Timeout)
		return protocol.Answer{}, protocol.NoAnswer(req.Timeout)
	}, pool.ErrNoAnswer, false},
	"unanswered": {func(_ int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
		ask()
		time.Sleep(req.Timeout)
		return protocol.Answer{}, protocol.NoAnswer(req.Timeout)
	}, pool.ErrNoAnswer, true},
	"late": {func(_ int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
		time.AfterFunc(req.Timeout+time.Second, func() { ask() })
		time.Sleep(req.Timeout)
		return protocol.Answer{}, protocol.NoAnswer(req.Timeout)
	}, pool.ErrNoAnswer, false},
	"refused": {func(int, protocol.Request, func() (protocol.Answer, error)) (protocol.Answer, error) {
		return protocol.Answer{}, errRefused
	}, errRefused, false},
	"not sent": {func(int, protocol.Request, func() (protocol.Answer, error)) (protocol.Answer, error) {
		return protocol.Answer{}, protocol.NotSent(locktest.ErrDown)
	}, locktest.ErrDown, false},
	"the key is gone": {func(int, protocol.Request, func() (protocol.Answer, error)) (protocol.Answer, error) {
		return protocol.Answer{State: protocol.Absent}, nil
	}, dropin.ErrAbsent, false},
}

// If no quorum confirms the fencing token, Lock fails and leaves no keys. A waiting client acquires the lock when the
// nodes work again.
func TestLockFailsIfItsTokenIsNotRaised(t *testing.T) {
	for what, fault := range raiseFaults {
		t.Run(what, func(t *testing.T) {
			locktest.RunEach(t, []int{2, 3, 5}, func(w *locktest.World) {
				setDifferentCounters(w)
				var failing atomic.Bool
				failing.Store(true)
				l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
					if req.Op == protocol.Extend && failing.Load() {
						return fault.f(i, req, ask)
					}
					return ask()
				})
				m := l.NewMutex(locktest.Name, redlatch.WithFence())
				err := m.TryLock(w.Context())
				w.WantErr(err, redlatch.ErrNoQuorum, fault.match)
				if !strings.Contains(err.Error(), "no quorum has confirmed the fencing token") {
					w.Errorf("got the error %q, want one about the fencing token", err)
				}
				if m.Fence() != 0 || m.Value() != "" {
					w.Errorf("the mutex has the token %d and the value %q, want none", m.Fence(), m.Value())
				}
				time.Sleep(2 * time.Second)
				w.WantNoKeys()

				waiter := w.StartLock(l.NewMutex(locktest.Name, redlatch.WithFence()))
				time.Sleep(5 * time.Second)
				if waiter.Returned() != fault.known {
					w.Fatalf("the waiting Lock has returned: %v, %v", waiter.Returned(), waiter.Err)
				}
				failing.Store(false)
				time.Sleep(2 * time.Second)
				w.WantHolder([]*locktest.Waiter{waiter}, 0)
				if waiter.Fence() == 0 {
					w.Error("the lock has no token")
				}
				w.Must(waiter.Unlock(w.Context()))
				time.Sleep(2 * time.Second)
				w.WantNoKeys()
				w.WantNoQueues()
			})
		})
	}
}

// Lock succeeds if a quorum has confirmed the fencing token, even if a minority has refused it.
func TestTokenIsRaisedOnAQuorum(t *testing.T) {
	locktest.Run(t, 5, func(w *locktest.World) {
		for i := range w.Nodes {
			setCounter(w, i, tokenAhead(uint64(10*min(i, 1))))
			if i > 2 {
				w.Faulty[i].Refuse(locktest.ErrDown)
			}
		}
		l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
			if req.Op == protocol.Extend && i == 0 {
				return protocol.Answer{}, errRefused
			}
			return ask()
		})
		// Only the nodes 1 and 2 know the token, and they are not a quorum.
		w.WantErr(l.NewMutex(locktest.Name, redlatch.WithFence()).TryLock(w.Context()), redlatch.ErrNoQuorum, errRefused)
		time.Sleep(time.Second)
		w.Faulty[3].Refuse(nil)
		time.Sleep(2 * time.Second)
		w.Faulty[0].Delay(0, time.Millisecond) // so that another quorum answers first
		m := l.NewMutex(locktest.Name, redlatch.WithFence())
		w.Must(m.Lock(w.Context()))
		w.Must(m.Unlock(w.Context()))
	})
}

// One node of the quorum becomes unresponsive after the acquire, before it has confirmed the fencing token. Another
// node that grants the lock a little later can take its place. This works whether the late node has issued a lower
// token or a greater one.
func TestTokenIsRaisedOnALateNode(t *testing.T) {
	for _, counts := range [][]uint64{{20, 10, 0}, {20, 10, 30}} {
		locktest.Run(t, 3, func(w *locktest.World) {
			for i, count := range counts {
				setCounter(w, i, tokenAhead(count))
			}
			l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
				switch {
				case i == 2 && req.Op == protocol.Acquire:
					time.Sleep(5 * time.Millisecond)
				case i < 2 && req.Op == protocol.Extend:
					time.Sleep(req.Timeout)
					return protocol.Answer{}, protocol.NoAnswer(req.Timeout)
				}
				return ask()
			})
			m := l.NewMutex(locktest.Name, redlatch.WithFence())
			if err := m.TryLock(w.Context()); err != nil {
				w.Fatal(err)
			}
			first := m.Fence()
			w.Must(m.Unlock(w.Context()))
			time.Sleep(2 * locktest.Patience)
			if err := m.TryLock(w.Context()); err != nil {
				w.Fatal(err)
			}
			if m.Fence() <= first {
				w.Errorf("got the tokens %d and %d, want the second one to be greater", first, m.Fence())
			}
		})
	}
}

// If the context ends while nodes must still confirm the fencing token, Lock returns soon and leaves no keys.
func TestContextEndsWhileATokenIsRaised(t *testing.T) {
	locktest.RunEach(t, []int{2, 3}, func(w *locktest.World) {
		for _, lock := range []func(*redlatch.Mutex, context.Context) error{(*redlatch.Mutex).TryLock, (*redlatch.Mutex).Lock} {
			setDifferentCounters(w)
			l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
				if req.Op == protocol.Extend {
					time.Sleep(200 * time.Millisecond)
				}
				return ask()
			})
			ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
			m := l.NewMutex(locktest.Name, redlatch.WithFence())
			w.WantDuration(50*time.Millisecond+locktest.Cleanup, func() { w.WantErr(lock(m, ctx), context.DeadlineExceeded) })
			cancel()
			time.Sleep(time.Second)
			w.WantNoKeys()
		}
	})
}

// Lock fails if the lock expires before a quorum has confirmed the fencing token.
func TestRaisingATokenTakesTooLong(t *testing.T) {
	locktest.RunEach(t, []int{2, 3}, func(w *locktest.World) {
		setDifferentCounters(w)
		l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
			time.Sleep(600 * time.Millisecond)
			return ask()
		})
		m := l.NewMutex(locktest.Name, redlatch.WithFence(), redlatch.WithExpiry(time.Second), redlatch.WithNodeTimeout(time.Second))
		err := m.TryLock(w.Context())
		w.WantErr(err, redlatch.ErrNoQuorum)
		if !strings.Contains(err.Error(), "after the lock had expired") {
			w.Errorf("got the error %q, want one about the expiry", err)
		}
		time.Sleep(2 * time.Second)
		w.WantNoKeys()
	})
}

// Lock sends the fencing token to some nodes in an extend request. This request never sets a missing key, even if the
// mutex uses WithSetNXOnExtend and WithValue.
func TestRaisingATokenSetsNoKey(t *testing.T) {
	locktest.RunEach(t, []int{2, 3}, func(w *locktest.World) {
		setDifferentCounters(w)
		var acquired atomic.Int32
		l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
			switch req.Op {
			case protocol.Acquire:
				acquired.Add(1)
			case protocol.Extend:
				w.Nodes[i].Clear()
			}
			return ask()
		})
		m := l.NewMutex(locktest.Name, redlatch.WithFence(), locktest.WithSetNXOnExtend(), redlatch.WithValue("of another lock"))
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrNoQuorum, dropin.ErrAbsent)
		time.Sleep(2 * time.Second)
		if got := acquired.Load(); int(got) != len(w.Nodes) {
			w.Errorf("the nodes received %d acquires, want %d", got, len(w.Nodes))
		}
		w.WantNoKeys()
	})
}

// If a node extends the lock, but cannot raise its counter, it has not confirmed the fencing token. Another node can
// confirm the token instead.
func TestExtendedAndNotRaised(t *testing.T) {
	for refusing, want := range map[int]error{1: nil, 2: redlatch.ErrNoQuorum} {
		locktest.Run(t, 3, func(w *locktest.World) {
			setDifferentCounters(w)
			l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
				a, err := ask()
				if req.Op == protocol.Extend && i < refusing {
					a.Fence = 0
				}
				return a, err
			})
			err := l.NewMutex(locktest.Name, redlatch.WithFence()).TryLock(w.Context())
			if !errors.Is(err, want) {
				w.Errorf("%d nodes do not raise their counters: got %v, want %v", refusing, err, want)
			}
			if err != nil && !strings.Contains(err.Error(), "cannot raise its counter") {
				w.Errorf("got %v, want the reason", err)
			}
		})
	}
}
