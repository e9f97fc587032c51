package behavior_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// A stream is a series of calls with a time limit.
type stream struct {
	calls              int
	every, work, limit time.Duration
	finished           atomic.Int64 // the calls whose work has ended in time
}

// run makes the calls, and waits for all of them.
func (s *stream) run(l *redlatch.Locker) {
	var calls sync.WaitGroup
	for range s.calls {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), s.limit)
			defer cancel()
			l.Do(ctx, locktest.Name, func(ctx context.Context) error {
				select {
				case <-time.After(s.work):
					s.finished.Add(1)
				case <-ctx.Done():
				}
				return nil
			})
		})
		time.Sleep(s.every)
	}
	calls.Wait()
}

func TestReadersFinishWhileWritersOverloadTheLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		reads := stream{calls: 150, every: 101 * time.Millisecond, work: 50 * time.Millisecond, limit: time.Second}
		writes := stream{calls: 500, every: 30 * time.Millisecond, work: 50 * time.Millisecond, limit: time.Second}
		var both sync.WaitGroup
		both.Go(func() { reads.run(processAt(w, time.Millisecond).With(redlatch.WithShared())) })
		both.Go(func() { writes.run(processAt(w, time.Millisecond).Locker) })
		both.Wait()
		if read, written := reads.finished.Load(), writes.finished.Load(); read < 75 || written < 100 {
			w.Errorf("%d reads and %d writes have finished in time, want at least 75 and 100", read, written)
		}
	})
}

func TestMissedDeadlineDoesNotLetReadersOvertakeTheNextWriters(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		reads := stream{calls: 100, every: 103 * time.Millisecond, work: 700 * time.Millisecond, limit: time.Minute}
		writes := stream{calls: 5, every: 2 * time.Second, work: time.Millisecond, limit: time.Second}
		readers, v := w.NewProcess().With(redlatch.WithShared()), visits{w: w}
		v.start(w.Context(), readers, 1200*time.Millisecond)
		v.Go(func() { reads.run(readers) })
		writes.run(w.Locker)
		v.Wait()
		if got := writes.finished.Load(); got != 4 {
			w.Errorf("%d of 5 writes have finished in time, want all but the first", got)
		}
	})
}

func TestReadersBehindTheNextWriterWaitAsOne(t *testing.T) {
	for _, polls := range []bool{false, true} {
		locktest.Run(t, 1, func(w *locktest.World) {
			p, v, start := w.NewProcess(), visits{w: w}, time.Now()
			p.Links[0].Delay(10*time.Millisecond, 0) // the link would add up the delays of notifications
			if polls {
				withoutNotifications(p)
			}
			v.start(w.Context(), w.Locker, time.Second)
			v.start(w.Context(), p.Locker, 0, redlatch.WithShared())
			time.Sleep(100 * time.Millisecond)
			v.start(w.Context(), w.Locker, 4*time.Second)
			for range 100 {
				v.start(w.Context(), p.Locker, time.Second, redlatch.WithShared())
			}
			time.Sleep(3 * time.Second)
			p.Links[0].ClearRequests()
			time.Sleep(time.Second)
			if got := len(p.Links[0].Requests()); got > 30 {
				w.Errorf("polls %v: got %d requests in a second of waiting, want at most 30", polls, got)
			}
			if began := v.delays(start, time.Millisecond)[3:]; slices.Max(began)-slices.Min(began) > 30 {
				w.Errorf("polls %v: the readers have entered after %v ms, want all within three round trips", polls, began)
			}
		})
	}
}

func TestDeadPollingWritersDelayReadersOnce(t *testing.T) {
	for _, free := range []bool{false, true} {
		locktest.Run(t, 1, func(w *locktest.World) {
			h := read(w, w.Locker)
			defer h.Release()
			for range 20 {
				p := withoutNotifications(w.NewProcess())
				w.StartLock(p.NewMutex(locktest.Name, redlatch.WithMaxWait(time.Second)))
				p.Crash()
			}
			if free {
				w.Must(h.Release())
			}
			w.WantWithin(2*time.Second, func() { w.Must(w.Locker.Do(w.Context(), locktest.Name, noWork, redlatch.WithShared())) })
		})
	}
}
