package line_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// takeAcquires returns how many acquires the Locker has sent to node i since the previous call.
func takeAcquires(w *locktest.World, i int) int {
	return len(slices.DeleteFunc(w.TakeSent(i), func(op protocol.Op) bool { return op != protocol.Acquire }))
}

// On one node, last tries cannot split a vote, so each goroutine makes its own.
func TestGoroutinesWithoutASeatShareTheLatestRefusal(t *testing.T) {
	const calls = 200
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		w.Take(w.All()...)
		seated := w.StartLock(w.NewMutex())
		behind := w.QueueGoroutines(w.Locker, calls, redlatch.WithMaxWait(1100*time.Millisecond))
		time.Sleep(1050 * time.Millisecond)
		w.TakeSent(0)
		for _, g := range behind {
			<-g.Done
			w.WantErr(g.Err, redlatch.ErrTaken)
		}
		want := map[int]int{1: calls, 3: 0}[len(w.Nodes)]
		if got := takeAcquires(w, 0); got != want {
			w.Errorf("got %d last tries, want %d", got, want)
		}
		w.Free()
		<-seated.Done
		w.Must(seated.Err)
	})
}

// The seated goroutine is second in the wait queues, so it asks only once a second.
func TestOldRefusalDoesNotReplaceALastTry(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		w.Take(w.All()...)
		frozen := w.NewProcess()
		w.StartLockContext(ctx, frozen.NewMutex(locktest.Name))
		time.Sleep(time.Millisecond)
		w.StartLockContext(ctx, w.NewMutex())
		behind := w.StartLock(w.NewMutex(redlatch.WithMaxWait(locktest.NodeTimeout + 100*time.Millisecond)))
		time.Sleep(10 * time.Millisecond) // until the subscriptions have begun
		for _, link := range frozen.Links {
			link.Refuse(locktest.ErrDown)
		}
		w.Free()
		<-behind.Done
		w.Must(behind.Err)
	})
}

// The request of the seated goroutine is slow, and is about to win.
func TestRequestUnderWayReplacesALastTry(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(w.All()...)
		seated := w.StartLock(w.NewMutex())
		behind := w.StartLock(w.NewMutex(redlatch.WithMaxWait(500 * time.Millisecond)))
		time.Sleep(10 * time.Millisecond) // until the subscriptions have begun
		w.Free()
		for _, faulty := range w.Faulty {
			faulty.Delay(300*time.Millisecond, 0)
		}
		w.TakeSent(0)
		<-behind.Done
		w.WantErr(behind.Err, redlatch.ErrTaken)
		<-seated.Done
		w.Must(seated.Err)
		if got := takeAcquires(w, 0); got != 1 {
			w.Errorf("got %d acquires, want only that of the seated goroutine", got)
		}
	})
}

func TestEarlierRefusalHidesNoOutage(t *testing.T) {
	faults := map[string]func(w *locktest.World, i int){
		"dead": func(w *locktest.World, i int) { w.Faulty[i].Refuse(locktest.ErrDown) },
		"hung": func(w *locktest.World, i int) { w.Faulty[i].Hang() },
	}
	for name, fail := range faults {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				w.Take(w.All()...)
				w.StartLock(w.NewMutex(redlatch.WithMaxWait(2 * time.Second)))
				behind := w.StartLock(w.NewMutex(redlatch.WithMaxWait(time.Second)))
				fail(w, 1)
				fail(w, 2)
				<-behind.Done
				if !errors.Is(behind.Err, redlatch.ErrNoQuorum) || errors.Is(behind.Err, redlatch.ErrTaken) {
					w.Errorf("got %v, want only ErrNoQuorum", behind.Err)
				}
			})
		})
	}
}

// The first reader enters just before the others stop waiting, and most of them have no seat yet.
func TestReadersEnterAtTheirLastTry(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		writer := w.NewProcess().NewMutex(locktest.Name)
		w.Must(writer.Lock(w.Context()))
		for _, faulty := range w.Faulty {
			faulty.Delay(0, 10*time.Millisecond)
		}
		const readers = 600
		errs := make(chan error)
		for range readers {
			go func() {
				read := func(context.Context) error { time.Sleep(time.Second); return nil }
				errs <- w.Locker.Do(w.Context(), locktest.Name, read, redlatch.WithShared(), redlatch.WithMaxWait(time.Second))
			}()
		}
		time.Sleep(time.Second - 25*time.Millisecond)
		w.Must(writer.Unlock(w.Context()))
		for range readers {
			w.Must(<-errs)
		}
	})
}

// The maximum wait ends during the first request, so all last tries begin at the same moment.
func TestOneOfSimultaneousLastTriesWins(t *testing.T) {
	short := redlatch.WithMaxWait(time.Microsecond)
	for name, options := range map[string][]redlatch.Option{"queue": {short}, "polling": {short, redlatch.WithPolling(time.Second)}} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				all, _ := splitVotes(w, func(p pool.Pool) pool.Pool { return p }, options...)
				winners := 0
				for _, g := range all {
					if <-g.Done; g.Err == nil {
						winners++
					}
				}
				if winners != 1 {
					w.Errorf("got %d winners, want 1", winners)
				}
			})
		})
	}
}

// The leftover key keeps the vote split.
func TestLastTryIsRepeatedOnlyBriefly(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Refuse(locktest.ErrDown)
		w.Take(0)
		w.Faulty[1].Delay(0, time.Millisecond)
		w.WantErr(w.NewMutex(redlatch.WithMaxWait(time.Microsecond)).Lock(w.Context()), redlatch.ErrTaken)
		if got := takeAcquires(w, 0); got != 5 {
			w.Errorf("got %d acquires, want the first try, the last one, and three repetitions", got)
		}
	})
}

// Each seated goroutine waits for the hung nodes until its call ends, and the next one then begins a new request.
func TestNewRequestsInAStallRenewNoRefusal(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(w.All()...)
		w.StartLock(w.NewMutex(redlatch.WithMaxWait(time.Second)))
		w.Faulty[1].Hang()
		w.Faulty[2].Hang()
		var calls []*locktest.Waiter
		for range 100 {
			calls = append(calls, w.StartLock(w.NewMutex(redlatch.WithMaxWait(time.Second))))
			time.Sleep(100 * time.Millisecond)
		}
		for _, g := range calls {
			<-g.Done
			w.WantErr(g.Err, redlatch.ErrNoQuorum)
		}
	})
}
