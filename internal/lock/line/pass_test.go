package line_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// passTrip is the round trip of a farLink.
const passTrip = 40 * time.Millisecond

var twoPermits = redlatch.WithPermits(2)

// A farLink delays requests, answers and notifications, and lets a function change each request.
type farLink struct {
	*protocoltest.Faulty
	change func(*protocol.Request)
}

func (l *farLink) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if l.change != nil {
		l.change(&req)
	}
	time.Sleep(passTrip / 2)
	defer time.Sleep(passTrip / 2)
	return l.Faulty.Ask(ctx, req)
}

func (l *farLink) Listen(ctx context.Context, inbox string, up func(), handed func(string)) error {
	return l.Faulty.Listen(ctx, inbox, up, func(value string) {
		time.AfterFunc(passTrip/2, func() { handed(value) })
	})
}

// moveFarAway replaces the Locker of w by one with two permits, and with farLinks. The functions belong to the first links.
func moveFarAway(w *locktest.World, changes ...func(*protocol.Request)) {
	var pools []pool.Pool
	for i, faulty := range w.Faulty {
		link := &farLink{Faulty: faulty}
		if i < len(changes) {
			link.change = changes[i]
		}
		pools = append(pools, link)
	}
	w.Locker = redlatch.New(pools...).With(twoPermits, redlatch.WithExpiry(time.Minute), locktest.Unrenewed)
}

func ignorePass(req *protocol.Request) { req.Pass = nil }

// queueForPermits takes both permits, and lets so many calls wait. It returns the holders of the permits 0 and 1.
func queueForPermits(w *locktest.World, calls int) (other, holder *redlatch.Mutex, waiters []*locktest.Waiter) {
	other = w.Lock()
	time.Sleep(5 * passTrip)
	holder = w.Lock()
	for range calls {
		time.Sleep(5 * passTrip)
		waiters = append(waiters, w.StartLock(w.NewMutex(redlatch.WithMaxWait(5*time.Minute))))
	}
	time.Sleep(5 * passTrip)
	return other, holder, waiters
}

// wantPasses passes a permit through several calls, and checks how long it idles at most between their turns.
func wantPasses(w *locktest.World, work, idle time.Duration) {
	other, holder, waiters := queueForPermits(w, 4)
	for _, next := range waiters {
		unlocked := make(chan error)
		w.WantWithin(idle, func() {
			go func() { unlocked <- holder.Unlock(w.Context()) }()
			<-next.Done
		})
		w.Must(<-unlocked)
		w.Must(next.Err)
		time.Sleep(work)
		holder = next.Mutex
	}
	w.Must(holder.Unlock(w.Context()))
	w.Must(other.Unlock(w.Context()))
	wantNoPermits(w)
}

func wantNoPermits(w *locktest.World) {
	w.Helper()
	w.WantNoQueues()
	for i, node := range w.Nodes {
		if keys := node.Keys(); len(keys) > 0 {
			w.Errorf("node %d has the keys %q, want none", i, keys)
		}
	}
}

func TestSaturatedPermitIdlesForTwoRoundTrips(t *testing.T) {
	for _, work := range []time.Duration{0, passTrip / 4, 700 * time.Millisecond} {
		t.Run(fmt.Sprint(work), func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				moveFarAway(w)
				wantPasses(w, work, 2*passTrip)
			})
		})
	}
}

func TestPassedPermitHasATokenAndAGuard(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		moveFarAway(w)
		w.Locker = w.Locker.With(redlatch.WithFence(), redlatch.WithRestartGuard(time.Hour))
		wantPasses(w, 0, 2*passTrip)
	})
}

func TestSeparateOfferCostsOneRoundTrip(t *testing.T) {
	type changes = []func(*protocol.Request)
	for name, test := range map[string]struct {
		nodes   int
		changes changes
		trips   time.Duration
	}{
		"the only node": {1, changes{ignorePass}, 3},
		"a minority":    {3, changes{ignorePass}, 2},
		"a majority":    {3, changes{ignorePass, ignorePass}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, test.nodes, func(w *locktest.World) {
				moveFarAway(w, test.changes...)
				wantPasses(w, 2*passTrip, test.trips*passTrip)
			})
		})
	}
}

// The release after a short turn does not wait for the request that drops the offer, whatever turns came before.
func TestSeparateOfferCostsAShortTurnNoMore(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		moveFarAway(w, ignorePass)
		w.Lock()
		long := w.Lock()
		time.Sleep(time.Second)
		w.Must(long.Unlock(w.Context()))

		const lasts = 100 * passTrip
		ctx, cancel := context.WithTimeout(w.Context(), lasts)
		defer cancel()
		var turns atomic.Int64
		var workers sync.WaitGroup
		for range 4 {
			workers.Go(func() {
				for ctx.Err() == nil {
					w.Locker.Do(ctx, locktest.Name, func(context.Context) error { turns.Add(1); return nil })
				}
			})
		}
		workers.Wait()
		if got := turns.Load(); got < 30 {
			w.Errorf("got %d turns in %v, want about one in three round trips", got, lasts)
		}
	})
}

// takeTurn releases the permit of holder, and returns when next has acquired it.
func takeTurn(w *locktest.World, holder *redlatch.Mutex, next *locktest.Waiter) {
	w.Helper()
	w.Must(holder.Unlock(w.Context()))
	<-next.Done
	w.Must(next.Err)
}

// Another client sees the permit free before the separate offer. It must not take the holder's process for frozen.
func TestSeparateOfferKeepsTheOrderAfterALongHold(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		moveFarAway(w, ignorePass)
		_, holder, waiters := queueForPermits(w, 2)
		takeTurn(w, holder, waiters[0])
		time.Sleep(1100 * time.Millisecond)
		time.AfterFunc(passTrip*3/4, func() {
			w.WantErr(w.NewProcess().NewMutex(locktest.Name, twoPermits).TryLock(w.Context()), redlatch.ErrTaken)
		})
		takeTurn(w, waiters[0].Mutex, waiters[1])
	})
}

func TestRetainedPermitLeavesNoOffer(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		moveFarAway(w)
		_, holder, _ := queueForPermits(w, 0)
		time.AfterFunc(time.Second, func() { w.Must(holder.Unlock(w.Context())) })
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error { return nil }, redlatch.WithMinHold(time.Hour)))
		w.WantNoQueues()
		w.WantErr(w.NewMutex().TryLock(w.Context()), redlatch.ErrTaken)
	})
}

func TestPermitWithAKeptOfferReachesTheNextClient(t *testing.T) {
	for name, test := range map[string]struct {
		end    func(w *locktest.World, holder *redlatch.Mutex)
		within time.Duration
	}{
		"no release": {func(*locktest.World, *redlatch.Mutex) {}, time.Minute + 3*passTrip},
		"lost permit": {func(w *locktest.World, holder *redlatch.Mutex) {
			w.Nodes[0].Ask(w.Context(), protocol.Request{Op: protocol.Release, Name: protocol.PermitKey(locktest.Name, 1), Value: holder.Value()})
			w.WantErr(holder.Unlock(w.Context()), redlatch.ErrLost)
		}, 2 * passTrip},
		"pending release": {func(w *locktest.World, holder *redlatch.Mutex) {
			w.Faulty[0].Refuse(locktest.ErrDown)
			if holder.Unlock(w.Context()) == nil {
				w.Error("got no error from a node that is down")
			}
			w.Faulty[0].Refuse(nil)
		}, 5 * passTrip},
		"lost reply": {func(w *locktest.World, holder *redlatch.Mutex) {
			w.Faulty[0].LoseReplies(1)
			w.Must(holder.Unlock(w.Context()))
		}, locktest.Patience},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				moveFarAway(w)
				other, holder, waiters := queueForPermits(w, 1)
				next := w.StartLock(w.NewProcess().NewMutex(locktest.Name, twoPermits, redlatch.WithMaxWait(time.Hour)))
				takeTurn(w, holder, waiters[0])
				w.Must(other.Extend(w.Context())) // so that the other permit expires later
				w.WantWithin(test.within, func() {
					test.end(w, waiters[0].Mutex)
					<-next.Done
				})
				w.Must(next.Unlock(w.Context()))
				w.Must(other.Unlock(w.Context()))
				wantNoPermits(w)
			})
		})
	}
}

func TestRepeatedUnlockOfAPermitLeavesOnePendingRelease(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := w.Lock(twoPermits)
		time.Sleep(time.Second)
		w.Faulty[0].Refuse(locktest.ErrDown)
		for range 5 {
			m.Unlock(w.Context())
		}
		time.Sleep(time.Millisecond)
		w.Faulty[0].Refuse(nil)
		w.Faulty[0].ClearRequests()
		time.Sleep(3 * time.Second)
		if sent := w.TakeSent(0); len(sent) != 1 {
			w.Errorf("got the requests %v, want one release", sent)
		}
		wantNoPermits(w)
	})
}

func TestPermitSucceedsOnTheLastFreeConnection(t *testing.T) {
	for _, size := range []int{1, 4} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			var pools []pool.Pool
			for _, faulty := range w.Faulty {
				pools = append(pools, &narrowLink{remoteLink: remoteLink{Faulty: faulty}, size: size, free: 1})
			}
			l := redlatch.New(pools...)
			w.Must(l.Do(w.Context(), locktest.Name, func(context.Context) error { return nil }))
			for _, work := range []time.Duration{0, handoffTrip / 4, handoffTrip} {
				time.Sleep(time.Second)
				w.Must(l.Do(w.Context(), locktest.Name, func(context.Context) error { time.Sleep(work); return nil }, twoPermits))
				wantNoPermits(w)
			}
		})
	}
}

// A proxy that ignores hash tags can run the release on a server that does not have the wait queue.
func TestReleaseThatMissesTheKeptOfferIsFollowedByAnOffer(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		moveFarAway(w, func(req *protocol.Request) {
			if req.Pass != nil {
				unknown := *req.Pass
				unknown.Value = "unknown"
				req.Pass = &unknown
			}
		})
		wantPasses(w, 2*passTrip, 3*passTrip)
	})
}

// wantOffersOnFirstNode queues the clients on the first node alone, and checks that they have offers after the release of m.
func wantOffersOnFirstNode(w *locktest.World, m *redlatch.Mutex, clients ...string) {
	w.Helper()
	join := func(client string) *protocol.PermitAnswer {
		a, err := w.Nodes[0].Ask(w.Context(), protocol.Request{Op: protocol.Check, Name: locktest.Name, Value: client, Permits: &protocol.PermitRequest{Permits: 2}})
		w.Must(err)
		return a.Permits
	}
	for _, client := range clients {
		join(client)
	}
	w.Must(m.Unlock(w.Context()))
	for _, client := range clients {
		if a := join(client); len(a.Offers) != 1 {
			w.Errorf("%s: got %+v, want an offer", client, a)
		}
	}
}

func TestReleaseThatOvertakesTheDropPassesBothPermitsOn(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		moveFarAway(w, func(req *protocol.Request) {
			switch {
			case req.Permits == nil:
			case req.Permits.Leave:
				time.Sleep(passTrip / 4)
			default: // the other nodes offer permit 0
				req.Permits = &protocol.PermitRequest{Permits: 2, First: 1, Count: 1}
				time.Sleep(passTrip / 4)
			}
		})
		wantOffersOnFirstNode(w, w.Lock(), "a", "b")
	})
}

func TestNodeThatHasRefusedThePermitOffersItToo(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		moveFarAway(w)
		for permit := range 2 {
			w.Nodes[0].Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: protocol.PermitKey(locktest.Name, permit), Value: "another", Expiry: time.Hour})
		}
		m := w.Lock()
		time.Sleep(2 * passTrip)
		w.Nodes[0].Ask(w.Context(), protocol.Request{Op: protocol.Release, Name: protocol.PermitKey(locktest.Name, m.Permit()), Value: "another"})
		wantOffersOnFirstNode(w, m, "a")
	})
}

// Unlike package memory, the script needs the inbox to find the offer of a client that has listened.
func TestReleaseOfAPermitNamesTheInbox(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		moveFarAway(w, func(req *protocol.Request) {
			if req.Inbox == "" {
				ignorePass(req)
			}
		})
		wantPasses(w, 0, 2*passTrip)
	})
}
