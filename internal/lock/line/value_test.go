package line_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// If Lock uses one value for all its tries, it does not join a wait queue, because other clients might use the same
// value.
func TestOneValueForAllTriesDoesNotQueue(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		w.Take(w.All()...)
		m := w.NewMutex(locktest.WithOneValue(), locktest.WithTries(4), locktest.WithRetryDelay(100*time.Millisecond))
		w.WantDuration(300*time.Millisecond, func() { w.WantErr(m.Lock(w.Context()), redlatch.ErrTaken) })
		synctest.Wait()
		for _, req := range w.Faulty[0].Requests() {
			if req.Wait || req.Value != w.Faulty[0].Requests()[0].Value {
				w.Errorf("the node received %+v", req)
			}
		}
		w.WantNoQueues()
	})
}

// After an unanswered acquire, the client repeats its release. After a stall, a server can run such a repetition, or the
// first copy of a release that was sent twice, after later requests. It must not find the key of the lock then.
func TestLateReleaseOfSplitVoteSparesTheLock(t *testing.T) {
	for _, fault := range []string{"unanswered acquire", "resent release"} {
		t.Run(fault, func(t *testing.T) {
			locktest.Run(t, 2, func(w *locktest.World) {
				w.Take(1)
				var mu sync.Mutex
				var late []protocol.Request // releases that the node has not run yet
				released, stalls, asks := make(map[string]bool), true, 0
				node := locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
					mu.Lock()
					defer mu.Unlock()
					if req.Op == protocol.Release && stalls && released[req.Value] && fault == "unanswered acquire" {
						late = append(late, req)
						return protocol.Answer{}, pool.ErrClosed
					}
					a, err := w.Nodes[0].Ask(ctx, req)
					if req.Wait {
						asks++
					}
					switch {
					case req.Wait && asks == 2 && fault == "unanswered acquire":
						released[req.Value] = false
						return protocol.Answer{}, pool.ErrClosed
					case req.Op == protocol.Release && stalls && fault == "resent release":
						late, a.Resent = append(late, req), true
					case req.Op == protocol.Release && asks > 2:
						released[req.Value] = true
					case req.Op == protocol.Acquire:
						released[req.Value] = false
					}
					return a, err
				})
				l := redlatch.New(node, w.Nodes[1])
				g := w.StartLock(l.NewMutex(locktest.Name))
				time.Sleep(time.Second)
				mu.Lock()
				stalls = false
				mu.Unlock()
				w.Nodes[1].Clear()
				<-g.Done
				w.Must(g.Err)
				if len(late) == 0 {
					w.Error("no release is late")
				}
				for _, req := range late {
					w.Nodes[0].Ask(w.Context(), req)
				}
				w.WantKeys(g.Value(), g.Value())
				w.Must(g.Unlock(w.Context()))
				w.Must(l.Close(context.Background()))
			})
		})
	}
}

// A waiting client reuses its value if every node that had granted the lock has confirmed the release. Otherwise it
// uses a new value.
func TestReleasedValueIsReused(t *testing.T) {
	for _, confirmed := range []bool{true, false} {
		locktest.Run(t, 2, func(w *locktest.World) {
			w.Take(1)
			var mu sync.Mutex
			released, again, others := make(map[string]bool), 0, 0
			node := locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
				mu.Lock()
				defer mu.Unlock()
				switch {
				case req.Op == protocol.Release:
					released[req.Value] = true
					if !confirmed {
						return protocol.Answer{}, pool.ErrClosed
					}
				case released[req.Value]:
					again++
				default:
					others++
				}
				return w.Nodes[0].Ask(ctx, req)
			})
			l := redlatch.New(node, w.Nodes[1])
			g := w.StartLock(l.NewMutex(locktest.Name))
			time.Sleep(time.Second)
			mu.Lock()
			if (again > 0) != confirmed || others == 0 {
				w.Errorf("confirmed: %v: got %d acquires with a released value, and %d with others", confirmed, again, others)
			}
			confirmed = true
			mu.Unlock()
			w.Nodes[1].Clear()
			<-g.Done
			w.Must(g.Err)
			w.Must(g.Unlock(w.Context()))
			w.Must(l.Close(context.Background()))
			w.WantNoKeys()
		})
	}
}

// If a replica misses a release and is then promoted, the released key reappears. With the restart guard, Extend does
// not count this key as a vote, because the node may have voted for another client after the release.
func TestRevivedKeyIsNotAVote(t *testing.T) {
	tests := map[string][]redlatch.Option{
		"a waiting client":        nil,
		"one value for all tries": {locktest.WithOneValue()},
	}
	for name, options := range tests {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) { revivedKeyIsNotAVote(w, options...) })
		})
	}
}

// revivedKeyIsNotAVote makes a client acquire and release the key on node 0, and then acquire the lock on the other
// nodes with the same value.
func revivedKeyIsNotAVote(w *locktest.World, options ...redlatch.Option) {
	ask := func(i int, op protocol.Op, value string) {
		a, err := w.Nodes[i].Ask(context.Background(), protocol.Request{Op: op, Name: locktest.Name, Value: value, Expiry: locktest.Expiry})
		if err != nil || a.State != protocol.Yes {
			w.Fatalf("node %d, %v %q: %v, %v", i, op, value, a.State, err)
		}
	}
	w.FindQueues(&locktest.Process{Locker: w.Locker})
	w.Take(1, 2)
	g := w.StartLock(w.NewMutex(append(options, redlatch.WithRestartGuard(locktest.Expiry))...))
	time.Sleep(time.Second) // the client acquires and releases the key on node 0 again and again
	ask(0, protocol.Acquire, "a third client's")
	ask(1, protocol.Release, "another")
	ask(2, protocol.Release, "another")
	<-g.Done
	w.Must(g.Err)
	if !slices.ContainsFunc(w.Faulty[0].Requests(), func(req protocol.Request) bool { return req.Op == protocol.Release && req.Value == g.Value() }) {
		w.Fatal("node 0 has not released the lock's value")
	}

	w.Nodes[0].Clear()
	ask(0, protocol.Acquire, g.Value())
	w.Nodes[1].Clear()
	w.WantErr(g.Extend(w.Context()), redlatch.ErrNoQuorum, pool.ErrQuarantined)
	time.Sleep(time.Until(g.Until())) // the nodes 0 and 2 still have their keys
	w.WantErr(private.Of(g.Mutex).Extend(w.Context()), redlatch.ErrLost)
	w.Must(g.Unlock(w.Context()))
	w.WantNoKeys()
}

// If the nodes grant a lock so late that it is no longer valid, the client releases it, and the next try uses a new
// value.
func TestLockWonTooLateIsReleased(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock()
		p := w.NewProcess()
		g := w.StartLock(p.NewMutex(locktest.Name, redlatch.WithMaxWait(time.Second), redlatch.WithExpiry(20*time.Millisecond), redlatch.WithNodeTimeout(20*time.Millisecond)))
		time.Sleep(10 * time.Millisecond)
		for _, link := range p.Links {
			link.Delay(0, 19500*time.Microsecond)
			link.ClearRequests()
		}
		w.Must(held.Unlock(w.Context()))
		<-g.Done
		w.WantErr(g.Err, redlatch.ErrNoQuorum)
		time.Sleep(time.Second)
		acquired := make(map[string]int)
		for _, req := range p.Links[0].Requests() {
			if req.Op == protocol.Acquire {
				acquired[req.Value]++
			}
		}
		for value, n := range acquired {
			if n > 1 {
				w.Errorf("%q was acquired %d times", value, n)
			}
		}
		if len(acquired) < 2 {
			w.Errorf("the acquired values are %v, want several", acquired)
		}
		w.WantNoKeys()
		w.WantNoQueues()
	})
}

// A node has not answered an acquire, and the client does not know whether the node supports wait queues. The next try
// then uses a new value. If it used the old value, the key of the first acquire could make the next acquire fail.
func TestUnansweredValueIsNotReused(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].LoseReplies(1)
		m := w.Lock(redlatch.WithNodeTimeout(locktest.NodeTimeout))
		var values []string
		for _, req := range w.Faulty[0].Requests() {
			if req.Op == protocol.Acquire {
				values = append(values, req.Value)
			}
		}
		if len(values) < 2 || values[0] == values[1] || m.Value() == values[0] {
			w.Errorf("the values are %q, want different ones", values)
		}
		w.Must(m.Unlock(w.Context()))
	})
}

// A node can run an unanswered acquire very late, even after the client has given up and the node has confirmed a
// release. The client must then release the lock again. This also applies if the node has answered a later acquire with
// the same value.
func TestUnansweredAcquiresAreReleased(t *testing.T) {
	for _, answersLater := range []bool{false, true} {
		locktest.Run(t, 1, func(w *locktest.World) {
			p := w.NewProcess()
			w.FindQueues(p)
			p.Links[0].LoseReplies(1000)
			if answersLater {
				w.Take(0)
				p.Links[0].LoseReplies(1)
			}
			// The context lasts long enough for two acquires.
			ctx, cancel := context.WithTimeout(context.Background(), 5*locktest.NodeTimeout)
			defer cancel()
			m := p.NewMutex(locktest.Name, redlatch.WithNodeTimeout(locktest.NodeTimeout))
			w.WantErr(m.Lock(ctx), context.DeadlineExceeded)
			value := p.Links[0].Requests()[0].Value
			lateAcquires := 2
			if answersLater { // the call has waited for the first two confirmations
				w.Free()
				lateAcquires = 1
			} else {
				answerNextRelease(w, p.Links[0])
			}
			for range lateAcquires {
				synctest.Wait()
				w.WantNoKeys()
				late := protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: value, Expiry: locktest.Expiry}
				if a, err := w.Nodes[0].Ask(context.Background(), late); err != nil || a.State != protocol.Yes {
					w.Fatal(a, err)
				}
				// FindQueues has set a key, too.
				for begun := time.Now(); len(w.Nodes[0].Keys()) > 1 && time.Since(begun) < time.Second; {
					time.Sleep(time.Millisecond)
				}
			}
			w.WantNoKeys()
			w.Shutdown(p)
		})
	}
}

// answerNextRelease repairs a link that loses its replies, and returns within a millisecond after the link has answered a
// release. The requests that a failed call has left to the background still lose their replies.
func answerNextRelease(w *locktest.World, link *protocoltest.Faulty) {
	w.Helper()
	synctest.Wait()
	link.LoseReplies(0)
	link.ClearRequests()
	isRelease := func(req protocol.Request) bool { return req.Op == protocol.Release }
	for begun := time.Now(); !slices.ContainsFunc(link.Requests(), isRelease); time.Sleep(time.Millisecond) {
		if time.Since(begun) > locktest.Patience {
			w.Fatal("the client has not repeated its release")
		}
	}
}

// A client wins the votes of nodes 1 and 2, and stays in the queue of node 0. Another process releases its lock.
func TestReleaseByValueLeavesTheQueues(t *testing.T) {
	do := func(options ...redlatch.Option) func(*redlatch.Locker, string) error {
		return func(l *redlatch.Locker, value string) error {
			return l.With(options...).Do(context.Background(), locktest.Name, func(context.Context) error { return nil }, redlatch.WithValue(value))
		}
	}
	for name, release := range map[string]func(*redlatch.Locker, string) error{
		"Unlock": func(l *redlatch.Locker, value string) error {
			return l.NewMutex(locktest.Name, redlatch.WithValue(value)).Unlock(context.Background())
		},
		"Do":           do(),
		"new owner":    do(redlatch.WithOwner("next")),
		"minimum hold": do(redlatch.WithMinHold(time.Second)),
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				w.Take(0)
				first, p := w.Lock(), w.NewProcess()
				g := w.StartLock(p.NewMutex(locktest.Name))
				w.Must(first.Unlock(w.Context()))
				<-g.Done
				synctest.Wait()
				if got := w.Nodes[0].Queues()[locktest.Name]; len(got) != 1 {
					w.Fatalf("node 0 has the queue %q, want the winner", got)
				}
				w.Must(release(w.Locker, g.Value()))
				synctest.Wait()
				if got := w.Nodes[0].Queues(); len(got) > 0 {
					w.Errorf("node 0 has the queues %q, want none", got)
				}
				w.Shutdown(p)
			})
		})
	}
}
