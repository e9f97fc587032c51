package line_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// Several clients that use WithNoWait split the votes. The client that ranks first acquires the lock at its second
// attempt, and the other clients fail with ErrTaken.
func TestSplitVoteOfClientsThatDoNotWait(t *testing.T) {
	for _, n := range []int{2, 3, 5} {
		locktest.Run(t, n, func(w *locktest.World) {
			all, _ := splitVotes(w, func(p pool.Pool) pool.Pool { return p }, redlatch.WithNoWait())
			var winner *locktest.Waiter
			for _, g := range all {
				<-g.Done
				switch {
				case g.Err != nil:
					w.WantErr(g.Err, redlatch.ErrTaken)
				case winner != nil:
					w.Error("two clients hold the lock")
				default:
					winner = g
				}
			}
			if winner == nil {
				w.Fatal("no client has acquired the lock")
			}
			// The winner sends two requests, which take 3 ms each, and one release to the nearest node.
			if want := 8 * time.Millisecond; winner.Took != want {
				w.Errorf("%d nodes: TryLock took %v, want %v", n, winner.Took, want)
			}
			w.Must(winner.Unlock(w.Context()))
			w.WantNoKeys()
		})
	}
}

// If several clients try to acquire the lock at the same moment, one of them succeeds, however long their messages
// take.
func TestOneOfSeveralClientsThatDoNotWaitWins(t *testing.T) {
	for _, n := range []int{3, 5} {
		for seed := range uint64(50) {
			locktest.Run(t, n, func(w *locktest.World) {
				random := rand.New(rand.NewPCG(seed, uint64(n)))
				var all []*locktest.Waiter
				for range 8 {
					p := w.NewProcess()
					for _, link := range p.Links {
						link.Delay(time.Millisecond+time.Duration(random.IntN(2000))*time.Microsecond, time.Millisecond)
					}
					all = append(all, w.StartLock(p.NewMutex(locktest.Name, redlatch.WithNoWait())))
				}
				won := 0
				for _, g := range all {
					<-g.Done
					if g.Err == nil {
						won++
					} else {
						w.WantErr(g.Err, redlatch.ErrTaken)
					}
				}
				if won != 1 {
					w.Errorf("N=%d, seed %d: %d clients have acquired the lock, want 1", n, seed, won)
				}
			})
		}
	}
}

// If another client holds the lock, TryLock asks each node once, and its error names the holder.
func TestTryOfALockThatIsHeld(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		holder := w.NewProcess().NewMutex(locktest.Name, redlatch.WithOwner("web-1/4711"))
		w.Must(holder.Lock(w.Context()))
		synctest.Wait()
		var err error
		w.WantDuration(0, func() { err = w.NewMutex().TryLock(w.Context()) })
		w.WantErr(err, redlatch.ErrTaken)
		const owner = "web-1, process 4711"
		if n := strings.Count(err.Error(), owner); n != 1 {
			w.Errorf("the error names the holder %d times: %v", n, err)
		}
		var node *redlatch.NodeError
		if !errors.As(err, &node) || !strings.HasPrefix(node.Owner, owner) {
			w.Errorf("the owner is %+v, want %s", node, owner)
		}
		for i := range w.Nodes {
			if got := w.TakeSent(i); !slices.Equal(got, []protocol.Op{protocol.Acquire}) {
				w.Errorf("node %d received %v, want one acquire", i, got)
			}
		}
	})
}

// If too few nodes answer, TryLock does not try again.
func TestTryWithoutAQuorum(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, faulty := range w.Faulty[len(w.Nodes)/2:] {
			faulty.Refuse(locktest.ErrDown)
		}
		w.WantErr(w.NewMutex().TryLock(w.Context()), redlatch.ErrNoQuorum, locktest.ErrDown)
		for i := range w.Nodes {
			if got := w.TakeSent(i); len(got) > 2 || slices.Index(got[1:], protocol.Acquire) >= 0 {
				w.Errorf("node %d received %v, want one acquire", i, got)
			}
		}
		w.WantNoKeys()
	})
}

// splitTry sets a key with the given value on each node; "" leaves a node free. It then starts a call that tries to
// acquire the lock without waiting. Each answer takes 100 ms.
func splitTry(ctx context.Context, w *locktest.World, others ...string) *locktest.Waiter {
	for i, value := range others {
		if value != "" {
			w.Nodes[i].Ask(ctx, protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: value, Expiry: time.Hour})
		}
		w.Faulty[i].Delay(0, 100*time.Millisecond)
	}
	return w.StartLockContext(ctx, w.NewMutex(redlatch.WithNoWait()))
}

// TryLock gives up after nine split votes. The competing clients may have crashed, and would then never release their
// keys.
func TestTryGivesUpAfterSplitVotes(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		g := splitTry(context.Background(), w, "a", "b", "c")
		<-g.Done
		w.WantErr(g.Err, redlatch.ErrTaken)
		if most := (9 + 8 + 36) * 100 * time.Millisecond; g.Took > most {
			w.Errorf("TryLock took %v, want at most %v", g.Took, most)
		}
		if got := len(w.TakeSent(0)); got != 9 {
			w.Errorf("the client asked %d times, want 9", got)
		}
	})
}

// If the context ends while TryLock waits after a split vote, TryLock returns at once, and sends nothing more.
func TestContextEndsAfterASplitVote(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		ctx, cancel := context.WithCancel(context.Background())
		g := splitTry(ctx, w, "a", "b", "c")
		time.Sleep(150 * time.Millisecond) // a client without votes asks again after 200 ms at the earliest
		w.WantDuration(0, func() {
			cancel()
			<-g.Done
		})
		w.WantErr(g.Err, context.Canceled, redlatch.ErrTaken)
		time.Sleep(time.Minute)
		if got := w.TakeSent(0); !slices.Equal(got, []protocol.Op{protocol.Acquire}) {
			w.Errorf("node 0 received %v, want one acquire", got)
		}
	})
}

// If the Locker is closed after a split vote, TryLock releases its keys and returns. Close waits until TryLock has
// returned.
func TestCloseAfterASplitVote(t *testing.T) {
	for _, test := range []struct {
		others []string // the values of the other clients; the client with the lowest value ranks first
		took   time.Duration
		want   []protocol.Op // what node 0 receives
	}{
		{[]string{"a", "b", "c"}, 0, []protocol.Op{protocol.Acquire}},
		{[]string{"", "~b", "~c"}, 50 * time.Millisecond, []protocol.Op{protocol.Acquire, protocol.Release}},
	} {
		locktest.Run(t, 3, func(w *locktest.World) {
			g := splitTry(context.Background(), w, test.others...)
			time.Sleep(150 * time.Millisecond)
			w.WantDuration(test.took, func() { w.Must(w.Locker.Close(context.Background())) })
			if !g.Returned() {
				w.Fatal("TryLock has not returned")
			}
			w.WantErr(g.Err, redlatch.ErrClosed, redlatch.ErrTaken)
			time.Sleep(time.Minute)
			if got := w.TakeSent(0); !slices.Equal(got, test.want) {
				w.Errorf("node 0 received %v, want %v", got, test.want)
			}
		})
	}
}

// A pool of another library need not report which client has its key.
func TestSplitVoteWithoutTheValuesOfCompetitors(t *testing.T) {
	withoutOwners := func(p pool.Pool) pool.Pool {
		return locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			a, err := p.Ask(ctx, req)
			a.Owner = ""
			return a, err
		})
	}
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Refuse(locktest.ErrDown)
		w.Take(0)
		m := redlatch.New(withoutOwners(w.Faulty[0]), w.Faulty[1], w.Faulty[2]).NewMutex(locktest.Name, redlatch.WithNoWait())
		g := w.StartLock(m)
		w.Evict(0) // the competitor gives its vote back
		<-g.Done
		w.Must(g.Err)
	})
}

// Both processes first wait for the hung node. If the loser paused for as long again, it would find the short job finished.
func TestLoserOfASplitVoteAsksAgainSoon(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		job := func(context.Context) error { time.Sleep(50 * time.Millisecond); return nil }
		errs := make(chan error)
		for near := range 2 {
			p := w.NewProcess()
			p.Links[1-near].Delay(time.Millisecond, time.Millisecond)
			p.Links[2].Delay(time.Hour, 0)
			go func() { errs <- p.Do(w.Context(), locktest.Name, job, redlatch.WithNoWait()) }()
		}
		w.WantErr(<-errs, redlatch.ErrTaken)
		w.Must(<-errs)
	})
}
