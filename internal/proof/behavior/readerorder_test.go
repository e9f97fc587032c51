package behavior_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/proof/slow"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A visits value runs calls of Do in goroutines, and records when their work begins.
type visits struct {
	w *locktest.World
	sync.WaitGroup
	began []*time.Time
}

// start begins a call whose work takes the duration d. The next call begins a millisecond later.
func (v *visits) start(ctx context.Context, l *redlatch.Locker, d time.Duration, options ...redlatch.Option) {
	began := new(time.Time)
	v.began = append(v.began, began)
	v.Go(func() {
		v.w.Must(l.Do(ctx, locktest.Name, func(context.Context) error {
			*began = time.Now()
			time.Sleep(d)
			return nil
		}, options...))
	})
	time.Sleep(time.Millisecond)
}

// delays waits for all calls, and returns how long after the given time their work has begun, rounded down to the unit.
func (v *visits) delays(start time.Time, unit time.Duration) (all []int) {
	v.Wait()
	for _, began := range v.began {
		all = append(all, int(began.Sub(start)/unit))
	}
	return all
}

// processAt returns a process whose requests take the given round trip.
func processAt(w *locktest.World, roundTrip time.Duration) *locktest.Process {
	p := w.NewProcess()
	for _, link := range p.Links {
		link.Delay(roundTrip/2, roundTrip/2)
	}
	return p
}

func withoutNotifications(p *locktest.Process) *locktest.Process {
	for _, link := range p.Links {
		link.FailListen(protocol.ErrNoNotifications)
	}
	return p
}

func TestReadersAndWritersTakeTurns(t *testing.T) {
	for name, locker := range map[string]func(*locktest.World) *redlatch.Locker{
		"one process": func(w *locktest.World) *redlatch.Locker { return w.Locker },
		"processes":   func(w *locktest.World) *redlatch.Locker { return w.NewProcess().Locker },
		"polling":     func(w *locktest.World) *redlatch.Locker { return withoutNotifications(w.NewProcess()).Locker },
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				v, start := visits{w: w}, time.Now()
				for _, role := range "rrwrrrwwrr" {
					l := locker(w)
					if role == 'r' {
						l = l.With(redlatch.WithShared())
					}
					v.start(w.Context(), l, 5*time.Second)
					time.Sleep(50 * time.Millisecond)
				}
				if got, want := v.delays(start, 5*time.Second), []int{0, 0, 1, 2, 2, 2, 3, 4, 5, 5}; !slices.Equal(got, want) {
					w.Errorf("got the turns %v, want %v", got, want)
				}
				w.WantNoKeys()
				w.WantNoQueues()
			})
		})
	}
}

func TestShortReadDoesNotLetAWriterOvertakeADistantReader(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		v, start := visits{w: w}, time.Now()
		v.start(w.Context(), w.Locker, time.Second)
		v.start(w.Context(), w.Locker, 0, redlatch.WithShared())
		v.start(w.Context(), processAt(w, 40*time.Millisecond).Locker, time.Second, redlatch.WithShared())
		time.Sleep(100 * time.Millisecond)
		v.start(w.Context(), w.Locker, time.Second)
		if got, want := v.delays(start, time.Second), []int{0, 1, 1, 2}; !slices.Equal(got, want) {
			w.Errorf("got the turns %v, want %v", got, want)
		}
	})
}

func TestReadingGoroutinesWaitAsOneAndEnterTogether(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		const roundTrip = 40 * time.Millisecond
		writer, p, v := w.Lock(), processAt(w, roundTrip), visits{w: w}
		for range 200 {
			v.start(w.Context(), p.Locker, time.Second, redlatch.WithShared())
		}
		time.Sleep(time.Second)
		p.Links[0].ClearRequests()
		time.Sleep(time.Second)
		if got := len(p.Links[0].Requests()); got > 4 {
			w.Errorf("got %d requests in a second of waiting, want at most 4", got)
		}
		w.Must(writer.Unlock(w.Context()))
		if got := slices.Max(v.delays(time.Now(), roundTrip)); got > 3 {
			w.Errorf("the last reader has entered after %d round trips, want at most 3", got)
		}
	})
}

func TestTracedReadersShareAQueueBehindAWaitingWriter(t *testing.T) {
	runTenants(t, func(w *locktest.World, _ *atomic.Bool) {
		v := visits{w: w}
		v.start(ofTenant("a"), w.Locker, time.Second, redlatch.WithShared())
		v.start(ofTenant("a"), w.Locker, time.Second)
		for range 50 {
			v.start(withSpan(ofTenant("a")), w.Locker, time.Second, redlatch.WithShared())
		}
		if got := len(w.Nodes[0].Queues()["a:"+locktest.Name]); got != 2 {
			w.Errorf("%d goroutines are in the server's queue, want the writer and one reader", got)
		}
		v.Wait()
	})
}

func TestWriterDoesNotWaitForTheReadersOfAnotherTenant(t *testing.T) {
	runTenants(t, func(w *locktest.World, _ *atomic.Bool) {
		v, start := visits{w: w}, time.Now()
		v.start(ofTenant("a"), w.Locker, 5*time.Second, redlatch.WithShared())
		v.start(ofTenant("b"), w.Locker, time.Second, redlatch.WithShared())
		v.start(ofTenant("a"), w.Locker, 0)
		v.start(ofTenant("b"), w.Locker, 0)
		if got, want := v.delays(start, time.Second), []int{0, 0, 5, 1}; !slices.Equal(got, want) {
			w.Errorf("the calls have begun after %v seconds, want %v", got, want)
		}
	})
}

func TestReadersEnterWhenTheWaitingWriterIsGone(t *testing.T) {
	for name, c := range map[string]struct {
		polls, crashes bool
		within         time.Duration
	}{
		"gives up":          {within: 10 * time.Millisecond},
		"crashes":           {crashes: true, within: time.Second},
		"polls and crashes": {polls: true, crashes: true, within: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				h, p, v := read(w, w.Locker), w.NewProcess(), visits{w: w}
				if c.polls {
					withoutNotifications(p)
				}
				ctx, cancel := context.WithCancel(w.Context())
				w.StartLockContext(ctx, p.NewMutex(locktest.Name))
				for range 3 {
					v.start(w.Context(), w.NewProcess().Locker, time.Minute, redlatch.WithShared())
				}
				time.Sleep(5500 * time.Millisecond)
				wantReaders(w, redlatch.StateHeld, 1)
				if err := tryToRead(w); !strings.HasSuffix(fmt.Sprint(err), "readers, and a writer waits") {
					w.Errorf("got %v, want a refusal because of the writer", err)
				}
				if c.crashes {
					p.Crash()
				}
				cancel()
				time.Sleep(c.within)
				wantReaders(w, redlatch.StateHeld, 4)
				w.Must(h.Release())
				v.Wait()
			})
		})
	}
}

func TestReaderLeavesAFreeLockToTheWaitingWriter(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		w.Take(w.All()...)
		writer := w.StartLock(w.NewProcess().NewMutex(locktest.Name))
		time.Sleep(time.Second)
		synctest.Wait()
		w.Free()
		w.WantErr(tryToRead(w), redlatch.ErrTaken)
		time.Sleep(10 * time.Millisecond)
		w.WantHolder([]*locktest.Waiter{writer}, 0)
	})
}

func TestCancelledReadersLeaveNothing(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for release := 950 * time.Millisecond; release <= 1050*time.Millisecond; release += 10 * time.Millisecond {
			writer := w.Lock()
			ctx, cancel := context.WithTimeout(w.Context(), time.Second)
			var readers sync.WaitGroup
			for _, l := range slices.Repeat([]*redlatch.Locker{w.Locker, processAt(w, 20*time.Millisecond).Locker}, 3) {
				readers.Go(func() { l.Do(ctx, locktest.Name, noWork, redlatch.WithShared()) })
			}
			time.Sleep(release)
			w.Must(writer.Unlock(w.Context()))
			readers.Wait()
			cancel()
			w.WantNoKeys()
			w.WantNoQueues()
		}
	})
}

func TestWriterBesideBusyReaders(t *testing.T) {
	slow.SkipIfShort(t)
	const hold = 50 * time.Millisecond
	for name, c := range map[string]struct {
		nodes       int
		down, polls bool
		options     []redlatch.Option
	}{
		"one node":           {nodes: 1},
		"three nodes":        {nodes: 3},
		"two of three nodes": {nodes: 3, down: true},
		"polling":            {nodes: 1, polls: true},
		"the drop-in":        {nodes: 1, options: []redlatch.Option{locktest.DropIn}},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, c.nodes, func(w *locktest.World) {
				process := func(n int) *locktest.Process {
					p := w.NewProcess()
					for i, link := range p.Links {
						link.Delay(time.Duration(1+(n+i)%3)*300*time.Microsecond, 500*time.Microsecond)
					}
					if c.down {
						p.Links[0].Refuse(locktest.ErrDown)
					}
					if c.polls {
						withoutNotifications(p)
					}
					return p
				}
				ctx, stop := context.WithTimeout(w.Context(), time.Minute)
				var readers sync.WaitGroup
				var reading, reads atomic.Int64
				for n := range 8 {
					l := process(n).With(redlatch.WithShared())
					readers.Go(func() {
						for ctx.Err() == nil {
							l.Do(ctx, locktest.Name, func(context.Context) error {
								reads.Add(1)
								reading.Add(1)
								time.Sleep(hold - time.Duration(n)*3*time.Millisecond)
								reading.Add(-1)
								return nil
							})
						}
					})
				}
				writer := process(0).With(c.options...)
				var waits []time.Duration
				for n := range 21 {
					time.Sleep(time.Duration(n) * 13 * time.Millisecond)
					start := time.Now()
					w.Must(locktest.Do(ctx, writer, locktest.Name, func(context.Context) error {
						waits = append(waits, time.Since(start))
						before, beside := reads.Load(), reading.Load()
						time.Sleep(hold)
						if beside > 0 || reads.Load() != before {
							w.Error("a reader has worked beside the writer")
						}
						return nil
					}))
				}
				stop()
				readers.Wait()
				slices.Sort(waits)
				if len(waits) < 21 || waits[10] > 2*hold || waits[20] > time.Second || reads.Load() < 8*21 {
					w.Errorf("got the waits %v and %d reads, want a median of at most two holds, and a read by each reader for each write", waits, reads.Load())
				}
			})
		})
	}
}
