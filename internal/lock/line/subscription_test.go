package line_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver/keepopen"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/proof/slow"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A listener is a node that counts its subscriptions. It can delay the beginning and the end of a subscription.
type listener struct {
	*memory.Node
	beginDelay time.Duration // how long a subscription takes to begin
	endDelay   time.Duration // how long a subscription takes to end
	closed     atomic.Bool   // the client is closed, which does not break its subscriptions

	mu    sync.Mutex
	now   int                // how many subscriptions there are; guarded by mu
	begun int                // how many subscriptions there have been in total; guarded by mu
	err   error              // the error of new subscriptions; nil if they succeed; guarded by mu
	end   []func()           // functions that end the subscriptions; guarded by mu
	asked []protocol.Request // guarded by mu
}

func (l *listener) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	l.mu.Lock()
	l.asked = append(l.asked, req)
	node := l.Node
	l.mu.Unlock()
	return node.Ask(ctx, req)
}

func (l *listener) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keepopen.While(ctx, func() bool { return !l.closed.Load() })
	l.mu.Lock()
	l.begun++
	err, node := l.err, l.Node
	if err == nil {
		l.now++
		l.end = append(l.end, cancel)
	}
	l.mu.Unlock()
	if err != nil {
		return err
	}
	time.Sleep(l.beginDelay)
	err = node.Listen(ctx, inbox, up, handed)
	time.Sleep(l.endDelay)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now--
	return err
}

// endAll ends all subscriptions. New subscriptions fail with err, unless err is nil.
func (l *listener) endAll(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = err
	for _, end := range l.end {
		end()
	}
	l.end = nil
}

// want checks the number of current subscriptions, and the number of all subscriptions so far.
func (l *listener) want(t *testing.T, now, begun int) {
	t.Helper()
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now != now || l.begun != begun {
		t.Errorf("got %d subscriptions now and %d in all, want %d and %d", l.now, l.begun, now, begun)
	}
}

// takeSent returns the requests since the last call.
func (l *listener) takeSent() []protocol.Request {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	asked := l.asked
	l.asked = nil
	return asked
}

// runListeners runs f with a Locker that uses n listeners.
func runListeners(t *testing.T, n int, f func(w *locktest.World, listeners []*listener)) {
	bubble.Test(t, func(t *testing.T) {
		w := &locktest.World{T: t}
		var listeners []*listener
		var pools []pool.Pool
		for range n {
			l := &listener{Node: memory.New()}
			listeners, w.Nodes, pools = append(listeners, l), append(w.Nodes, l.Node), append(pools, l)
		}
		w.Locker = redlatch.New(pools...)
		f(w, listeners)
		time.Sleep(2 * time.Hour)
	})
}

// A Locker has one subscription to each node for all goroutines and locks. The subscription begins when a goroutine has
// to wait, and ends 10 seconds after the last goroutine has stopped waiting.
func TestOneSubscriptionForEachNode(t *testing.T) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprintf("N=%d", n), func(t *testing.T) {
			runListeners(t, n, func(w *locktest.World, listeners []*listener) {
				want := func(now, begun int) {
					t.Helper()
					for _, l := range listeners {
						l.want(t, now, begun)
					}
				}
				var held []*redlatch.Mutex
				var all []*locktest.Waiter
				for i := range 10 {
					m := w.Locker.NewMutex(fmt.Sprint(i))
					w.Must(m.Lock(w.Context()))
					held = append(held, m)
				}
				want(0, 0)
				for i := range 50 {
					all = append(all, w.StartLock(w.Locker.NewMutex(fmt.Sprint(i%10))))
				}
				want(1, 1)
				time.Sleep(time.Second)
				for _, m := range held {
					w.Must(m.Unlock(w.Context()))
				}
				for _, g := range all {
					<-g.Done
					w.Must(g.Err)
					w.Must(g.Unlock(w.Context()))
				}
				time.Sleep(10*time.Second - time.Millisecond)
				want(1, 1)
				time.Sleep(time.Millisecond)
				want(0, 1)
			})
		})
	}
}

// When the last goroutine has stopped waiting, the subscription continues for 10 seconds. If another goroutine begins
// to wait in this time, the Locker uses the same subscription.
func TestSubscriptionOutlastsTheLastWait(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, listeners []*listener) {
		contended := func() {
			w.Take(0)
			g := w.StartLock(w.NewMutex())
			w.Nodes[0].Clear()
			<-g.Done
			w.Must(g.Err)
			w.Must(g.Unlock(w.Context()))
		}
		contended()
		for range 3 {
			time.Sleep(9 * time.Second)
			listeners[0].want(t, 1, 1)
			contended()
		}
		time.Sleep(10 * time.Second)
		listeners[0].want(t, 0, 1)
		contended()
		listeners[0].want(t, 1, 2)
		w.Must(w.Locker.Close(context.Background()))
		listeners[0].want(t, 0, 2)
	})
}

// If a failover does not close the connections, a waiting process is still subscribed to the old master. The process
// notices this within a second, even if it is not the first in the wait queue. The new master then notifies the waiting
// processes in order.
func TestSubscriptionToAnOldMaster(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, first []*listener) {
		before, after := w.Nodes[0], memory.New()
		holder := protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: "holder", Expiry: time.Hour}
		for _, node := range []*memory.Node{before, after} {
			if _, err := node.Ask(w.Context(), holder); err != nil {
				t.Fatal(err)
			}
		}
		listeners, lockers := first, []*redlatch.Locker{w.Locker}
		for range 9 {
			l := &listener{Node: before}
			listeners, lockers = append(listeners, l), append(lockers, redlatch.New(l))
		}
		var all []*locktest.Waiter
		for _, l := range lockers {
			all = append(all, w.StartLock(l.NewMutex(locktest.Name, locktest.NoPause)))
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Minute)
		for _, l := range listeners {
			l.want(t, 1, 1)
			l.mu.Lock()
			l.Node = after
			l.mu.Unlock()
		}
		time.Sleep(time.Second + 100*time.Millisecond)
		for _, l := range listeners {
			l.want(t, 1, 2)
		}
		holder.Op, holder.HandOver = protocol.Release, true
		if _, err := after.Ask(w.Context(), holder); err != nil {
			t.Fatal(err)
		}
		for i := range all {
			w.WantDuration(0, func() { w.WantHolder(all[i:], 0) })
			w.Must(all[i].Unlock(w.Context()))
		}
	})
}

// If another server replaces the node's server, the new server reports that it has no subscription. The client then
// asks again at once, and reports that it receives no notifications, without waiting for the old subscription to end.
// The client asks once more when the new subscription has begun.
func TestLostSubscriptionCountsAtOnce(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, listeners []*listener) {
		l, after := listeners[0], memory.New()
		l.endDelay = time.Second
		if _, err := after.Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: "holder", Expiry: time.Hour}); err != nil {
			t.Fatal(err)
		}
		w.Take(0)
		g := w.StartLock(w.NewMutex(locktest.NoPause))
		time.Sleep(time.Second)
		l.takeSent()
		l.mu.Lock()
		l.Node = after
		l.mu.Unlock()
		for _, want := range [][]bool{{true, false}, {false, true}} { // before and after the end of the old subscription
			time.Sleep(time.Second)
			var listens []bool
			for _, req := range l.takeSent() {
				listens = append(listens, req.Listens)
			}
			if listens = slices.Compact(listens); !slices.Equal(listens, want) {
				t.Errorf("the requests have Listens = %v, want %v", listens, want)
			}
		}
		after.Clear()
		<-g.Done
	})
}

// A promoted replica may have missed the latest releases. It has then missed the next acquire as well, so only the
// outdated key excludes a second holder. The key must stay, even if a waiting client notices the failover.
func TestReleasesAreNotRepeatedAfterAFailover(t *testing.T) {
	for _, reused := range []bool{false, true} {
		runListeners(t, 1, func(w *locktest.World, listeners []*listener) {
			l, after := listeners[0], memory.New()
			set := func(name, value string) {
				if _, err := after.Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: name, Value: value, Expiry: time.Hour}); err != nil {
					t.Fatal(err)
				}
			}
			w.Take(0)
			g := w.StartLock(w.NewMutex()) // so that there is a subscription
			time.Sleep(time.Second)
			var options []redlatch.Option
			if reused {
				options = append(options, locktest.WithOneValue())
			}
			m := w.Locker.NewMutex("released", options...)
			w.Must(m.Lock(w.Context()))
			w.Must(m.Unlock(w.Context()))
			set(locktest.Name, "another")
			set("released", m.Value())
			l.mu.Lock()
			l.Node = after
			l.mu.Unlock()
			time.Sleep(2 * time.Second)
			if _, left := after.Keys()["released"]; !left {
				w.Errorf("the value is reused: %v; the key on the new master was deleted", reused)
			}
			after.Clear()
			<-g.Done
		})
	}
}

// An old subscription ends after a new subscription has begun. The requests must still report that the client has a
// subscription.
func TestSlowSubscriptionDoesNotAffectTheNext(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, listeners []*listener) {
		l := listeners[0]
		l.beginDelay, l.endDelay = time.Millisecond, time.Second
		w.Take(0)
		ctx, cancel := context.WithCancel(context.Background())
		g := w.StartLockContext(ctx, w.NewMutex())
		cancel()
		<-g.Done
		time.Sleep(10*time.Second + time.Millisecond)
		m := w.NewMutex()
		g = w.StartLock(m)
		for _, req := range l.takeSent() {
			if req.Listens {
				w.Errorf("the subscription has not begun, but a request has Listens: %+v", req)
			}
		}
		time.Sleep(2 * time.Second)
		l.takeSent()
		time.Sleep(time.Second)
		sent := l.takeSent()
		if len(sent) > 4 || len(sent) < 3 {
			w.Errorf("the client asked %d times in a second, want 3 or 4", len(sent))
		}
		for _, req := range sent {
			if !req.Listens {
				w.Errorf("the subscription has begun, but a request lacks Listens: %+v", req)
			}
		}
		w.Nodes[0].Clear()
		<-g.Done
	})
}

// When a subscription breaks or begins, every waiting client asks the node again. If a subscription has broken, the
// Locker tries to renew it after delays that grow to 5 seconds. The delays grow to a minute if the node sends no
// notifications. If the node refuses the subscription, the Locker tries again after a minute.
func TestBrokenSubscriptionIsRenewed(t *testing.T) {
	slow.SkipIfShort(t)
	runListeners(t, 1, func(w *locktest.World, listeners []*listener) {
		l := listeners[0]
		var all []*locktest.Waiter
		for i := range 10 {
			w.Must(w.Locker.NewMutex(fmt.Sprint(i), redlatch.WithExpiry(time.Hour)).Lock(w.Context()))
			all = append(all, w.StartLock(w.Locker.NewMutex(fmt.Sprint(i))))
		}
		time.Sleep(10 * time.Millisecond)
		l.want(t, 1, 1)
		wantAsked := func(listens bool) {
			t.Helper()
			names := make(map[string]bool)
			for _, req := range l.takeSent() {
				if req.Listens == listens {
					names[req.Name] = true
				}
			}
			if len(names) != len(all) {
				t.Errorf("%d clients have asked the node, want %d", len(names), len(all))
			}
		}
		l.takeSent()
		l.endAll(errors.New("broken"))
		time.Sleep(10 * time.Millisecond)
		l.want(t, 0, 1)
		wantAsked(false)
		time.Sleep(20 * time.Second)
		begun := func() int {
			l.mu.Lock()
			defer l.mu.Unlock()
			return l.begun
		}
		if n := begun(); n < 9 || n > 12 { // after 50 ms, 100 ms, … 5 s, 5 s
			t.Errorf("%d subscriptions were tried in 20 s, want 9 to 12", n)
		}
		l.endAll(protocol.ErrNoNotifications)
		time.Sleep(10 * time.Minute)
		before := begun()
		time.Sleep(10 * time.Minute)
		if n := begun() - before; n != 10 {
			t.Errorf("%d subscriptions were tried in 10 minutes, want 10", n)
		}
		l.endAll(nil)
		time.Sleep(time.Minute)
		before = begun()
		l.endAll(errors.Join(protocol.ErrNoNotifications, &pool.ServerError{Message: "NOPERM no permissions"}))
		time.Sleep(59 * time.Second)
		l.want(t, 0, before+1) // one try, after 50 ms, because the last subscription had worked
		l.endAll(nil)
		l.takeSent()
		before = begun()
		time.Sleep(time.Minute)
		l.want(t, 1, before+1)
		wantAsked(true)
		l.endAll(errors.New("broken"))
		l.endAll(nil)
		time.Sleep(60 * time.Millisecond) // the delays begin at 50 ms again, because the last subscription had worked
		l.want(t, 1, before+2)
		w.Must(w.Locker.Close(context.Background()))
	})
}

// Close waits until all subscriptions have ended.
func TestCloseWaitsForSubscriptions(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, listeners []*listener) {
		listeners[0].endDelay = time.Second
		w.Take(0)
		w.StartLock(w.NewMutex())
		w.WantDuration(time.Second, func() { w.Must(w.Locker.Close(context.Background())) })
		listeners[0].want(t, 0, 1)
	})
}

// In each request, a waiting client reports whether it receives notifications. When this changes, the client sends a
// new request.
func TestRequestReportsTheSubscription(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		p.Links[0].FailListen(locktest.ErrDown)
		g := w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))
		wantListens := func(want bool) {
			t.Helper()
			time.Sleep(10 * time.Second) // a failed subscription is retried every 5 s
			all := p.Links[0].Requests()
			if got := all[len(all)-1].Listens; got != want {
				w.Errorf("the request has Listens = %v, want %v", got, want)
			}
		}
		wantListens(false)
		p.Links[0].FailListen(nil)
		wantListens(true)
		p.Links[0].FailListen(locktest.ErrDown)
		wantListens(false)
		p.Links[0].FailListen(nil)
		wantListens(true)
		w.Must(held.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{g}, 0)
	})
}
