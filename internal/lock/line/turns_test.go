package line_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/proof/slow"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

const (
	holdTime = 5 * time.Millisecond
	oneWay   = 50 * time.Microsecond
)

// A poller is a process that receives no notifications.
type poller struct {
	*redlatch.Locker
	dead     atomic.Bool
	requests atomic.Int64
}

// newPoller returns a poller whose requests take a round trip. Without queues, it cannot use the wait queues either.
func newPoller(w *locktest.World, queues bool) *poller {
	p := new(poller)
	var pools []pool.Pool
	for _, node := range w.Nodes {
		pools = append(pools, locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			p.requests.Add(1)
			time.Sleep(oneWay)
			defer time.Sleep(oneWay)
			if p.dead.Load() {
				return protocol.Answer{}, protocol.NotSent(locktest.ErrDown)
			}
			if !queues {
				req.Wait, req.Again, req.HandOver, req.Explain = false, false, false, req.Explain || req.Wait
			}
			return node.Ask(ctx, req)
		}))
	}
	p.Locker = redlatch.New(pools...)
	return p
}

// waits records how long calls have waited for the lock.
type waits struct {
	mu  sync.Mutex
	all []time.Duration // guarded by mu
}

// turn holds the lock for the given time.
func (r *waits) turn(w *locktest.World, l *redlatch.Locker, hold time.Duration) {
	m, start := l.NewMutex(locktest.Name), time.Now()
	w.Must(m.Lock(w.Context()))
	r.mu.Lock()
	r.all = append(r.all, time.Since(start))
	r.mu.Unlock()
	time.Sleep(hold)
	w.Must(m.Unlock(w.Context()))
}

// saturate makes a goroutine for each Locker take turns for the given time.
func saturate(w *locktest.World, lockers []*redlatch.Locker, hold, duration time.Duration) []time.Duration {
	var r waits
	var all sync.WaitGroup
	end := time.Now().Add(duration)
	for _, l := range lockers {
		time.Sleep(7 * time.Microsecond)
		all.Go(func() {
			for time.Now().Before(end) {
				r.turn(w, l, hold)
			}
		})
	}
	all.Wait()
	return r.all
}

// After a slow holder, the backlog of polling processes drains, and no call waits much longer than that holder took.
func TestBacklogOfPollersDrains(t *testing.T) {
	for _, perSecond := range []float64{40, 140} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			var pollers []*poller
			for range 8 {
				pollers = append(pollers, newPoller(w, true))
			}
			random := rand.New(rand.NewPCG(1, 2))
			var r waits
			var all sync.WaitGroup
			all.Go(func() { r.turn(w, pollers[0].Locker, 300*time.Millisecond) })
			for range int(2 * perSecond) {
				time.Sleep(time.Duration(random.ExpFloat64() * float64(time.Second) / perSecond))
				p := pollers[random.IntN(len(pollers))]
				all.Go(func() { r.turn(w, p.Locker, holdTime) })
			}
			all.Wait()
			if longest := slices.Max(r.all); longest > 700*time.Millisecond {
				w.Errorf("at %v calls a second, a call has waited for %v", perSecond, longest)
			}
		})
	}
}

// A saturated lock is busy most of the time, although no polling process starves.
func TestSaturatedPollersTakeTurns(t *testing.T) {
	for _, test := range []struct {
		processes, goroutines, listeners int
		longest                          time.Duration
	}{{2, 1, 0, 300 * time.Millisecond}, {16, 1, 0, 500 * time.Millisecond}, {4, 8, 0, time.Second}, {3, 1, 4, 400 * time.Millisecond}} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				var lockers []*redlatch.Locker
				for range test.processes {
					lockers = append(lockers, slices.Repeat([]*redlatch.Locker{newPoller(w, true).Locker}, test.goroutines)...)
				}
				for range test.listeners {
					lockers = append(lockers, w.NewProcess().Locker)
				}
				waited := saturate(w, lockers, holdTime, 2*time.Second)
				if most := int(2 * time.Second / (holdTime + 4*oneWay)); len(waited) < most*9/10 {
					w.Errorf("got %d turns, want nearly %d", len(waited), most)
				}
				if longest := slices.Max(waited); longest > test.longest {
					w.Errorf("a call has waited for %v, want at most %v", longest, test.longest)
				}
			})
		})
	}
}

// The goroutines of a process pass the lock on without a pause, even if the server keeps no wait queue.
func TestReleasePromptsTheNextGoroutine(t *testing.T) {
	for _, queues := range []bool{true, false} {
		locktest.Run(t, 1, func(w *locktest.World) {
			const hold = 300 * time.Microsecond
			waited := saturate(w, slices.Repeat([]*redlatch.Locker{newPoller(w, queues).Locker}, 4), hold, 100*time.Millisecond)
			if most := int(100 * time.Millisecond / (hold + 4*oneWay)); len(waited) < most*9/10 {
				w.Errorf("wait queue: %v: got %d turns, want nearly %d", queues, len(waited), most)
			}
		})
	}
}

// The release alone prompts the next goroutine, even if no further call begins.
func TestLastReleasePromptsTheNextGoroutine(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newPoller(w, false)
		holder := p.NewMutex(locktest.Name, locktest.LongExpiry...)
		w.Must(holder.Lock(w.Context()))
		next := w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))
		time.Sleep(10 * time.Millisecond) // less than any retry delay
		w.Must(holder.Unlock(w.Context()))
		w.WantDuration(2*oneWay, func() { <-next.Done })
		w.Must(next.Unlock(w.Context()))
	})
}

// A new call does not wait for the next poll of another goroutine.
func TestNewCallPromptsTheFirstGoroutine(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Take(0)
		p := newPoller(w, false)
		first := w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))
		time.Sleep(time.Second)
		w.Free()
		second := w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))
		w.WantDuration(2*oneWay, func() { <-first.Done })
		w.Must(first.Unlock(w.Context()))
		<-second.Done
		w.Must(second.Unlock(w.Context()))
	})
}

// However many polling processes have died, they cost one short reservation. The live ones still do not starve.
func TestDeadPollersCostNoTurns(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held := w.Lock()
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		var dead []*poller
		for range 20 {
			dead = append(dead, newPoller(w, true))
			w.StartLockContext(ctx, dead[len(dead)-1].NewMutex(locktest.Name))
		}
		time.Sleep(time.Second)
		for _, p := range dead {
			p.dead.Store(true)
		}
		w.Must(held.Unlock(w.Context()))
		waited := saturate(w, []*redlatch.Locker{newPoller(w, true).Locker, newPoller(w, true).Locker}, holdTime, 2*time.Second)
		if len(waited) < 320 || slices.Max(waited) > time.Second {
			w.Errorf("got %d turns and a wait of %v, want at least 320 and at most 1s", len(waited), slices.Max(waited))
		}
		w.WantNoQueues()
	})
}

// A frozen process stays subscribed, so it costs a reservation. But many frozen processes cost only two.
func TestFrozenListenersCostTwoTurns(t *testing.T) {
	slow.SkipIfShort(t)
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		frozenListeners(w, w.NewProcess().Locker)
		frozenListeners(w, newPoller(w, true).Locker)
	})
}

func frozenListeners(w *locktest.World, live *redlatch.Locker) {
	held := w.Lock(locktest.LongExpiry...)
	_, frozen := queueProcesses(w, 12, locktest.LongExpiry...)
	for _, p := range frozen {
		for _, link := range p.Links {
			link.Hang()
		}
	}
	w.Must(held.Unlock(w.Context()))
	var r waits
	start := time.Now()
	for range 20 {
		r.turn(w, live, 0)
	}
	if took := time.Since(start); took > time.Second+2*protocol.Reservation {
		w.Errorf("20 turns took %v", took)
	}
	for _, p := range frozen {
		w.Shutdown(p)
	}
	time.Sleep(time.Second)
}

// Polls grow much more slowly than the queue.
func TestPollsOfALongQueue(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var pollers []*poller
		var lockers []*redlatch.Locker
		for i := range 32 {
			pollers = append(pollers, newPoller(w, true))
			lockers = append(lockers, pollers[i].Locker)
		}
		turns, requests := len(saturate(w, lockers, holdTime, time.Second)), 0
		for _, p := range pollers {
			requests += int(p.requests.Load())
		}
		if requests > 15*turns {
			w.Errorf("%d turns took %d requests", turns, requests)
		}
	})
}
