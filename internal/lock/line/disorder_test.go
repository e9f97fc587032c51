package line_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// changingLocker returns a Locker for the only node of w. The given function can change each answer.
func changingLocker(w *locktest.World, change func(protocol.Request, *protocol.Answer)) (*redlatch.Locker, *protocoltest.Faulty) {
	link := protocoltest.Wrap(w.Nodes[0])
	l := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
		a, err := link.Ask(ctx, req)
		change(req, &a)
		return a, err
	}))
	return l.With(redlatch.WithNodeTimeout(locktest.NodeTimeout)), link
}

// resendJoin reports that the driver has sent the request to join the wait queue twice.
func resendJoin(req protocol.Request, a *protocol.Answer) { a.Resent = req.Wait && !req.Again }

// acquireAfterWait makes l wait for the lock and acquire it. The given function runs when the wait has begun.
func acquireAfterWait(w *locktest.World, l *redlatch.Locker, waiting func()) *redlatch.Mutex {
	w.Helper()
	held := w.Lock(locktest.LongExpiry...)
	g := w.StartLock(l.NewMutex(locktest.Name))
	waiting()
	time.Sleep(2 * time.Second)
	w.Must(held.Unlock(w.Context()))
	<-g.Done
	w.Must(g.Err)
	return g.Mutex
}

// The release after a wait leaves the queue of a single node only if the node may have run the client's requests in the
// wrong order.
func TestReleaseLeavesTheQueueAfterDisorder(t *testing.T) {
	for _, fault := range []string{"none", "unanswered", "sent twice", "sent twice, and expired"} {
		t.Run(fault, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				change := resendJoin
				if fault == "none" || fault == "unanswered" {
					change = func(protocol.Request, *protocol.Answer) {}
				}
				l, link := changingLocker(w, change)
				m := acquireAfterWait(w, l.With(locktest.Unrenewed), func() {
					if fault == "unanswered" {
						link.LoseReplies(1)
					}
				})
				link.ClearRequests()
				if fault == "sent twice, and expired" {
					time.Sleep(locktest.Expiry)
					link.ClearRequests() // those of the heartbeat
					w.Must(private.Of(m).Reacquire(w.Context(), redlatch.ErrLost))
				}
				w.Must(m.Unlock(w.Context()))
				if release := link.Requests()[0]; release.Op != protocol.Release || release.Again != (fault != "none") {
					w.Errorf("got the request %v with Again = %v", release.Op, release.Again)
				}
				w.Must(l.Close(w.Context()))
			})
		})
	}
}

// After a failover, a repeated release could delete the key that excludes a second holder. A holder therefore does not
// repeat its release only because the node refuses the wait queue, as it does while a slot moves.
func TestReleaseIsNotRepeatedForTheQueue(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		l, link := changingLocker(w, func(req protocol.Request, a *protocol.Answer) {
			resendJoin(req, a)
			a.Queued = req.Op == protocol.Release && req.Again
		})
		m := acquireAfterWait(w, l, func() {})
		link.ClearRequests()
		link.LoseReplies(1)
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotReleased)
		time.Sleep(time.Minute)
		isProbe := func(req protocol.Request) bool { return req.Op == protocol.Check }
		if got := len(slices.DeleteFunc(link.Requests(), isProbe)); got != 4 {
			w.Errorf("got %d releases, want the unanswered one and three for the resent request", got)
		}
		w.Must(l.Close(w.Context()))
	})
}

// If the client has sent an acquire twice, the first copy can still set the key after the second copy was refused.
func TestResentAcquireIsReleased(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Take(0)
		l, link := changingLocker(w, func(_ protocol.Request, a *protocol.Answer) { a.Resent = true })
		w.WantErr(l.NewMutex(locktest.Name).TryLock(w.Context()), redlatch.ErrTaken)
		w.Free()
		w.Nodes[0].Ask(w.Context(), link.Requests()[0])
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}
