package line_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// The hooks receive Waiting when Lock begins to wait. When Lock has acquired the lock, they receive Acquired, which
// contains the waiting time.
func TestEventsOfAWaitingLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		old := w.Lock()
		first := w.StartLock(w.NewMutex(redlatch.WithHooks(recorder.Hook)))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Waiting, Err: redlatch.ErrTaken})
		second := w.StartLock(w.NewMutex(redlatch.WithHooks(recorder.Hook)))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Waiting}) // the second goroutine has not asked the nodes
		time.Sleep(time.Second)
		start := time.Now()
		w.Must(old.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{first, second}, 0)
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Acquired, HoldID: 1, Waited: true, Took: time.Second, Until: start.Add(locktest.Validity)})
		w.Must(first.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{second}, 0)
		got := recorder.Take()
		if len(got) != 2 || got[0].Kind == got[1].Kind { // two goroutines report these events, in any order
			t.Errorf("got the events %v, want Released and Acquired", got)
		}
		for _, e := range got {
			if e.Kind == redlatch.Released && (e.HoldID != 1 || e.Waited || e.Held != 1) ||
				e.Kind == redlatch.Acquired && (e.HoldID != 2 || !e.Waited || e.Took != time.Second) {
				t.Error(locktest.Describe(e))
			}
		}
		w.Must(second.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

// If the first try of Lock fails and the second try succeeds, the events report that Lock has waited.
func TestEventsOfAShortWait(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Take(w.All()...)
		for _, node := range w.Faulty {
			node.Delay(10*time.Millisecond, 10*time.Millisecond)
		}
		g := w.StartLock(w.NewMutex(redlatch.WithHooks(recorder.Hook)))
		time.Sleep(15 * time.Millisecond) // the refusal has not arrived yet
		w.Free()
		<-g.Done
		got := recorder.Take()
		if len(got) != 2 || got[0].Kind != redlatch.Waiting || got[1].Kind != redlatch.Acquired || !got[1].Waited {
			t.Errorf("got the events %v, want Waiting, and then Acquired with Waited", got)
		}
		w.Must(g.Unlock(w.Context()))
	})
}

// If Lock finds a previously contended lock free, it does not report a wait. The next call of Lock then makes its first
// try without joining the wait queues.
func TestFreeLockAfterContention(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		waiter := w.StartLock(w.NewMutex(locktest.LongExpiry...))
		time.Sleep(time.Second)
		w.Must(held.Unlock(w.Context()))
		<-waiter.Done
		w.Must(waiter.Unlock(w.Context()))
		for i := range 3 {
			var recorder locktest.Recorder
			w.Faulty[0].ClearRequests()
			m := w.Lock(append(locktest.LongExpiry, redlatch.WithHooks(recorder.Hook))...)
			synctest.Wait()
			for _, e := range recorder.Take() {
				if e.Kind != redlatch.Acquired || e.Waited {
					t.Errorf("Lock %d of a free lock reports %s", i, locktest.Describe(e))
				}
			}
			for _, req := range w.Faulty[0].Requests() {
				if req.Wait && i > 0 {
					t.Errorf("Lock %d asks for a place in the wait queue, although the lock was free before", i)
				}
			}
			w.Must(m.Unlock(w.Context()))
		}
	})
}

// If Lock waits and then fails, the hooks receive exactly one AcquireFailed. The reason can be that the context has
// ended, that the tries are used up, or that the Locker was closed.
func TestEventsOfAWaitThatFails(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Take(w.All()...)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		first := w.StartLockContext(ctx, w.NewMutex(redlatch.WithHooks(recorder.Hook)))
		behind := w.StartLockContext(ctx, w.NewMutex(redlatch.WithHooks(recorder.Hook)))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Waiting, Err: redlatch.ErrTaken}, redlatch.Event{Kind: redlatch.Waiting})
		<-first.Done
		<-behind.Done
		refused := redlatch.Event{Kind: redlatch.AcquireFailed, Waited: true, Took: time.Second, Err: context.DeadlineExceeded}
		w.WantEvents(&recorder, refused, refused)

		start := time.Now()
		w.WantErr(w.NewMutex(redlatch.WithHooks(recorder.Hook), locktest.WithTries(3)).Lock(w.Context()), redlatch.ErrTaken)
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Waiting, Err: redlatch.ErrTaken},
			redlatch.Event{Kind: redlatch.AcquireFailed, Waited: true, Took: time.Since(start), Err: redlatch.ErrTaken})

		left := w.StartLock(w.NewMutex(redlatch.WithHooks(recorder.Hook)))
		w.Must(w.Locker.Close(context.Background()))
		<-left.Done
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Waiting, Err: redlatch.ErrTaken},
			redlatch.Event{Kind: redlatch.AcquireFailed, Waited: true, Err: redlatch.ErrClosed})
	})
}

// When Lock polls, it reports the same events as when it waits in a queue.
func TestEventsOfAPollingLock(t *testing.T) {
	const pause = time.Second - time.Nanosecond // the middle of the range, rounded down
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Take(w.All()...)
		polls := w.StartLock(w.NewMutex(redlatch.WithPolling(time.Second), locktest.SteadyDelays, redlatch.WithHooks(recorder.Hook)))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Waiting, Err: redlatch.ErrTaken})
		time.Sleep(1500 * time.Millisecond)
		w.Free()
		<-polls.Done
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Acquired, HoldID: 1, Waited: true, Took: 2 * pause, Until: time.Now().Add(locktest.Validity)})
		w.Must(polls.Unlock(w.Context()))
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Released, HoldID: 1, Held: 1})
		w.Take(w.All()...)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second/2)
		defer cancel()
		w.WantErr(polls.Lock(ctx), context.DeadlineExceeded)
		w.WantEvents(&recorder, redlatch.Event{Kind: redlatch.Waiting, Err: redlatch.ErrTaken},
			redlatch.Event{Kind: redlatch.AcquireFailed, Waited: true, Took: time.Second / 2, Err: context.DeadlineExceeded})
	})
}
