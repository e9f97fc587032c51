package line_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// handoffTrip is the round trip in the tests of handoffs.
const handoffTrip = 2 * time.Millisecond

// A remoteLink delays requests, answers and notifications.
type remoteLink struct {
	*protocoltest.Faulty
	releaseLag time.Duration // how much longer a release takes to reach the node
}

func (l *remoteLink) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	way := handoffTrip / 2
	if req.Op == protocol.Release {
		way += l.releaseLag
	}
	time.Sleep(way)
	defer time.Sleep(handoffTrip / 2)
	return l.Faulty.Ask(ctx, req)
}

func (l *remoteLink) Listen(ctx context.Context, inbox string, up func(), handed func(string)) error {
	return l.Faulty.Listen(ctx, inbox, up, func(value string) {
		time.AfterFunc(handoffTrip/2, func() { handed(value) })
	})
}

// moveAway replaces the Locker of w by one with a remoteLink to each node.
func moveAway(w *locktest.World, releaseLag time.Duration) {
	var pools []pool.Pool
	for _, link := range w.Faulty {
		pools = append(pools, &remoteLink{link, releaseLag})
	}
	w.Locker = redlatch.New(pools...)
}

// startWaiting returns a call of Lock that has had the time to subscribe and to join the wait queues.
func startWaiting(w *locktest.World, l *redlatch.Locker) *locktest.Waiter {
	defer time.Sleep(10 * handoffTrip)
	return w.StartLock(l.NewMutex(locktest.Name))
}

// wantHandoffs passes the lock through several goroutines of one Locker, and checks the time of each handoff.
func wantHandoffs(w *locktest.World, limit time.Duration) {
	holder := w.Lock()
	var waiters []*locktest.Waiter
	for range 3 {
		waiters = append(waiters, startWaiting(w, w.Locker))
	}
	for _, next := range waiters {
		w.WantWithin(limit, func() {
			w.Must(holder.Unlock(w.Context()))
			<-next.Done
		})
		w.Must(next.Err)
		time.Sleep(2 * handoffTrip)
		w.WantKeys(next.Value())
		holder = next.Mutex
	}
	w.Must(holder.Unlock(w.Context()))
	w.WantNoKeys()
	w.WantNoQueues()
}

func TestHandoffWithinAProcessTakesOneRoundTrip(t *testing.T) {
	test := func(w *locktest.World) {
		moveAway(w, 0)
		wantHandoffs(w, handoffTrip+handoffTrip/100)
	}
	locktest.Run(t, 1, test)
	locktest.RunUnbounded(t, 1, test)
}

func TestRequestThatOvertakesTheReleaseDelaysNoHandoff(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const lag = handoffTrip / 4
		moveAway(w, lag)
		wantHandoffs(w, lag+2*handoffTrip)
	})
}

// A narrowLink refuses a request if all its free connections are in use, as a pool of redigo does by default.
type narrowLink struct {
	remoteLink
	size    int
	free    int64 // the connections that the rest of the program leaves
	active  atomic.Int64
	refused atomic.Int64
}

// narrow replaces the Locker of w by one with a narrowLink.
func narrow(w *locktest.World, size int, free int64) *narrowLink {
	l := &narrowLink{remoteLink: remoteLink{Faulty: w.Faulty[0]}, size: size, free: free}
	w.Locker = redlatch.New(l)
	return l
}

func (l *narrowLink) Connections() int { return l.size }

func (l *narrowLink) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if req.Op == protocol.Release {
		time.Sleep(l.releaseLag)
	}
	defer l.active.Add(-1)
	if l.active.Add(1) > l.free {
		l.refused.Add(1)
		return protocol.Answer{}, protocol.NotSent(errors.New("redigo: connection pool exhausted"))
	}
	time.Sleep(handoffTrip / 2)
	return l.Faulty.Ask(ctx, req) // the answer arrives before the notification
}

func (l *narrowLink) wantNoRefusals(w *locktest.World) {
	w.Helper()
	if n := l.refused.Load(); n > 0 {
		w.Errorf("got %d requests beyond %d connections, want none", n, l.free)
	}
}

func TestOneConnectionIsEnoughForHandoffs(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		link := narrow(w, 1, 1)
		wantHandoffs(w, 2*handoffTrip)
		link.wantNoRefusals(w)
	})
}

func TestHandoffSucceedsOnTheLastFreeConnection(t *testing.T) {
	for _, lag := range []time.Duration{0, handoffTrip / 4} {
		for _, options := range [][]redlatch.Option{nil, {redlatch.WithNodeTimeout(time.Second)}} {
			locktest.Run(t, 1, func(w *locktest.World) {
				narrow(w, 4, 1).releaseLag = lag
				w.Locker = w.Locker.With(options...)
				wantHandoffs(w, 10*handoffTrip)
			})
		}
	}
}

func TestBurstOfFreePermitsLeavesAQuarterOfTheConnections(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		link := narrow(w, 8, 6)
		callers := w.QueueGoroutines(w.Locker, 64, redlatch.WithPermits(64))
		time.Sleep(time.Second)
		for _, c := range callers {
			<-c.Done
			w.Must(c.Err)
			w.Must(c.Unlock(w.Context()))
		}
		link.wantNoRefusals(w)
	})
}

func TestHandoffWithinAProcessKeepsTheTurnsOfOthers(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		moveAway(w, 0)
		holder := w.Lock()
		var waiters []*locktest.Waiter
		for _, l := range []*redlatch.Locker{w.NewProcess().Locker, w.Locker, w.NewProcess().Locker, w.Locker} {
			waiters = append(waiters, startWaiting(w, l))
		}
		for i, next := range waiters {
			w.Must(holder.Unlock(w.Context()))
			time.Sleep(5 * handoffTrip)
			w.WantHolder(waiters[i:], 0)
			holder = next.Mutex
		}
		w.Must(holder.Unlock(w.Context()))
	})
}

// Without notifications, the other processes depend on finding the lock free.
func TestHandoffAmongPollersLeavesTheLockFreeForAMoment(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].FailListen(locktest.ErrDown)
		moveAway(w, 0)
		holder := w.Lock()
		next := w.StartLock(w.NewMutex(locktest.SteadyDelays)) // a random retry could follow a poll at once
		time.Sleep(120 * time.Millisecond)
		for w.Faulty[0].ClearRequests(); len(w.TakeSent(0)) == 0; { // until just after a poll
			time.Sleep(handoffTrip / 2)
		}
		time.Sleep(handoffTrip / 2)
		w.Must(holder.Unlock(w.Context()))
		w.WantNoKeys()
		<-next.Done
		w.Must(next.Unlock(w.Context()))
	})
}

func TestWorkOnAFreePermitBeginsAfterTwoRoundTrips(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		moveAway(w, 0)
		for _, work := range []time.Duration{0, handoffTrip / 2, time.Second} {
			m := w.NewMutex(redlatch.WithPermits(4))
			w.WantDuration(2*handoffTrip, func() { w.Must(m.Lock(w.Context())) })
			time.Sleep(work)
			w.Must(m.Unlock(w.Context()))
			w.WantNoKeys()
			w.WantNoQueues()
		}
	})
}

func TestPermitLeavesTheOnlyConnectionToTheWork(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		link := narrow(w, 1, 1)
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error {
			time.Sleep(time.Microsecond)
			if n := link.active.Load(); n > 0 {
				w.Errorf("%d requests run beside the work", n)
			}
			return nil
		}, redlatch.WithPermits(4)))
		w.WantNoQueues()
	})
}

// The release of a short turn waits for the request that drops the offer, so the client need not open a second connection.
func TestShortTurnOfAFreePermitNeedsOneConnection(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		link := narrow(w, 4, 1)
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error {
			time.Sleep(handoffTrip / 4)
			return nil
		}, redlatch.WithPermits(4)))
		link.wantNoRefusals(w)
	})
}

// A thriftyLink closes a second idle connection.
type thriftyLink struct{ *narrowLink }

func (thriftyLink) Traits() traits.Traits { return traits.Traits{KeepsOne: true} }

func TestHandoffsOpenNoConnection(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		link := narrow(w, 0, 1)
		w.Locker = redlatch.New(thriftyLink{link})
		wantHandoffs(w, 2*handoffTrip)
		link.wantNoRefusals(w)
	})
}
