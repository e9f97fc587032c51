package line_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// traceID is the key of a context value that a smallPool reads.
type traceID struct{}

// A smallPool is a client with ten connections. Its requests wait for a free one.
type smallPool struct {
	*protocoltest.Faulty
	inUse chan struct{}
}

func newSmallPool(w *locktest.World, oneWay time.Duration) *smallPool {
	w.Faulty[0].Delay(oneWay, oneWay)
	return &smallPool{w.Faulty[0], make(chan struct{}, 10)}
}

func (p *smallPool) Connections() int { return cap(p.inUse) }

func (p *smallPool) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	ctx.Value(traceID{})
	p.inUse <- struct{}{}
	defer func() { <-p.inUse }()
	return p.Faulty.Ask(ctx, req)
}

func TestCostOfPermitsDoesNotGrowWithGoroutines(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		l := redlatch.New(newSmallPool(w, 20*time.Millisecond))
		ctx, cancel := context.WithCancel(w.Context())
		var turns atomic.Int64
		var all sync.WaitGroup
		for range 2000 {
			all.Go(func() {
				l.Do(ctx, locktest.Name, func(context.Context) error {
					turns.Add(1)
					time.Sleep(200 * time.Millisecond)
					return nil
				}, redlatch.WithPermits(5))
			})
		}
		time.Sleep(5 * time.Second)
		cancel()
		all.Wait()
		w.Must(l.Close(w.Context()))
		if turns, requests := int(turns.Load()), len(w.TakeSent(0)); turns < 60 || requests > 10*turns {
			w.Errorf("got %d turns for %d requests, want at least 60 turns, and at most 10 requests for each", turns, requests)
		}
	})
}

// A call with context values of its own must ask the nodes once, to learn which lock it waits for.
func TestGoroutinesWithoutSeatSendAtMostOneRequest(t *testing.T) {
	const calls = 500
	for _, traced := range []bool{false, true} {
		t.Run(fmt.Sprint("traced=", traced), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				two, holder := redlatch.WithPermits(2), w.NewProcess()
				for range 2 {
					w.Must(holder.NewMutex(locktest.Name, two).Lock(w.Context()))
				}
				l := redlatch.New(newSmallPool(w, time.Millisecond))
				var all sync.WaitGroup
				for i := range calls {
					time.Sleep(5 * time.Millisecond)
					ctx, maxWait := w.Context(), time.Second
					if traced {
						ctx = context.WithValue(ctx, traceID{}, i)
					}
					if i < 2 { // these calls keep the seats
						maxWait = 4 * time.Second
					}
					all.Go(func() {
						w.WantErr(l.NewMutex(locktest.Name, two, redlatch.WithMaxWait(maxWait)).Lock(ctx), redlatch.ErrTaken)
					})
				}
				all.Wait()
				w.Must(l.Close(w.Context()))
				if got, want := len(w.TakeSent(0)), map[bool]int{true: calls}[traced]+40; got > want {
					w.Errorf("got %d requests, want at most %d", got, want)
				}
			})
		})
	}
}

// All calls begin before any of them is in the queue of the node.
func TestBurstOfTracedCallsFormsOneQueue(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		two, holder := redlatch.WithPermits(2), w.NewProcess()
		for range 2 {
			w.Must(holder.NewMutex(locktest.Name, two, redlatch.WithExpiry(time.Minute)).Lock(w.Context()))
		}
		l := redlatch.New(newSmallPool(w, time.Millisecond))
		w.Must(l.Do(w.Context(), "other", func(context.Context) error { return nil }))
		for burst := range 2 { // the second burst finds the lock contended
			ctx, cancel := context.WithCancel(w.Context())
			var all sync.WaitGroup
			for i := range 200 {
				all.Go(func() {
					w.WantErr(l.NewMutex(locktest.Name, two).Lock(context.WithValue(ctx, traceID{}, i)), context.Canceled)
				})
			}
			time.Sleep(time.Second)
			w.TakeSent(0)
			time.Sleep(2 * time.Second)
			if got := len(w.TakeSent(0)); got > 20 {
				w.Errorf("burst %d: got %d requests in 2 s, want at most 20", burst, got)
			}
			cancel()
			all.Wait()
			time.Sleep(time.Second)
		}
		w.Must(l.Close(w.Context()))
	})
}

func TestWaitingForPermitsLeavesConnectionsForRenewals(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		l := redlatch.New(newSmallPool(w, 20*time.Millisecond))
		held, err := l.Hold(w.Context(), "unrelated", redlatch.WithExpiry(time.Second))
		w.Must(err)
		ctx, cancel := context.WithTimeout(w.Context(), 4*time.Second)
		defer cancel()
		var all sync.WaitGroup
		for range 1000 {
			all.Go(func() {
				l.Do(ctx, locktest.Name, func(context.Context) error { time.Sleep(time.Second); return nil }, redlatch.WithPermits(1000))
			})
		}
		all.Wait()
		w.Must(held.Release())
		w.Must(l.Close(w.Context()))
	})
}

// The pool allows fewer seats than there are permits.
func TestOnlyCallsThatFindPermitsTakenReportAWait(t *testing.T) {
	const permits = 8
	for _, taken := range []bool{false, true} {
		t.Run(fmt.Sprint("taken=", taken), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				for i := 0; taken && i < permits; i++ {
					m := w.NewMutex(redlatch.WithPermits(permits))
					w.Must(m.Lock(w.Context()))
					time.AfterFunc(2*time.Second, func() { w.Must(m.Unlock(w.Context())) })
				}
				var events locktest.Recorder
				l := redlatch.New(newSmallPool(w, time.Millisecond))
				var all sync.WaitGroup
				for range permits {
					all.Go(func() {
						work := func(context.Context) error { time.Sleep(time.Second); return nil }
						w.Must(l.Do(w.Context(), locktest.Name, work, redlatch.WithPermits(permits), redlatch.WithHooks(events.Hook)))
					})
				}
				time.Sleep(time.Second / 2)
				got := len(slices.DeleteFunc(events.TakeKinds(), func(k redlatch.EventKind) bool { return k != redlatch.Waiting }))
				if want := map[bool]int{true: permits}[taken]; got != want {
					w.Errorf("%d calls have reported a wait, want %d", got, want)
				}
				all.Wait()
				w.Must(l.Close(w.Context()))
			})
		})
	}
}

// A fromZero is a machine on which each scan begins with permit 0.
type fromZero struct{ machine.Real }

func (fromZero) N(time.Duration) time.Duration { return 0 }

// Only the last permit is free. The call finds it, but no request makes the node look at all permits.
func TestScanOfManyPermitsTakesSeveralRequests(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		many := redlatch.WithPermits(protocol.MaxPermits)
		for permit := range protocol.MaxPermits - 1 {
			_, err := w.Nodes[0].Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: protocol.PermitKey(locktest.Name, permit), Value: "other", Expiry: time.Minute})
			w.Must(err)
		}
		m := w.NewMutex(many, locktest.OnMachine(fromZero{}))
		w.Must(m.TryLock(w.Context()))
		w.WantErr(w.NewMutex(many).TryLock(w.Context()), redlatch.ErrTaken)
		for _, req := range w.Faulty[0].Requests() {
			if req.Permits != nil && req.Permits.Count > 128 {
				w.Errorf("a request looks at %d permits", req.Permits.Count)
			}
		}
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Minute)
	})
}

// The script runs two commands for each free permit that it looks at, and the server does nothing else meanwhile.
func TestFreePermitAmongManyCostsTheServerLittle(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error { return nil }, redlatch.WithPermits(protocol.MaxPermits)))
		looks := 0
		for _, req := range w.Faulty[0].Requests() {
			if req.Permits != nil {
				looks += req.Permits.Count
			}
		}
		if want := 16; looks > want {
			w.Errorf("got %d looks at permits, want at most %d", looks, want)
		}
	})
}
