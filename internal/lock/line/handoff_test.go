package line_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// handoffTrip is the round trip in the tests of handoffs.
const handoffTrip = 2 * time.Millisecond

// A remoteLink delays requests, answers and notifications.
type remoteLink struct {
	*pooltest.Faulty
	releaseLag time.Duration // how much longer a release takes to reach the node
}

func (l *remoteLink) Ask(ctx context.Context, req pool.Request) (pool.Answer, error) {
	if req.Op == pool.Release {
		time.Sleep(l.releaseLag)
	}
	time.Sleep(handoffTrip / 2)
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

// A narrowLink has one connection, and fails the test if a request finds that connection in use.
type narrowLink struct {
	remoteLink
	world *locktest.World
	busy  atomic.Bool
}

func (l *narrowLink) Connections() int { return 1 }

func (l *narrowLink) Ask(ctx context.Context, req pool.Request) (pool.Answer, error) {
	if l.busy.Swap(true) {
		l.world.Errorf("%v needs a second connection", req.Op)
	}
	defer l.busy.Store(false)
	time.Sleep(handoffTrip / 2)
	return l.Faulty.Ask(ctx, req) // the answer arrives before the notification
}

func TestOneConnectionIsEnoughForHandoffs(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Locker = redlatch.New(&narrowLink{remoteLink: remoteLink{Faulty: w.Faulty[0]}, world: w})
		wantHandoffs(w, 2*handoffTrip)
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
		next := startWaiting(w, w.Locker)
		time.Sleep(100 * time.Millisecond)
		for w.Faulty[0].ClearRequests(); len(w.Sent(0)) == 0; { // until just after a poll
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
