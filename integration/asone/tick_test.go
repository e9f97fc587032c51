package asone

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// clockSkew is the longest time between the calls of one tick. It is about a round trip, so that votes split.
	clockSkew = 2 * time.Millisecond

	// tickLimit ends the calls of a tick that make no progress.
	tickLimit = 10 * time.Second
)

// A schedule describes ticks, at which several callers want to run the same job at the same moment.
type schedule struct {
	period  time.Duration
	callers int // spread over the replicas
	runs    int // how many callers must run the job
}

// A tick is one occurrence of a schedule. Each tick needs its own lock. It is safe for concurrent use.
type tick struct {
	name string
	runs atomic.Int64
}

// job returns work that lasts for the duration d, and counts as a run of the tick.
func (t *tick) job(d time.Duration) work {
	return func(context.Context) error {
		t.runs.Add(1)
		time.Sleep(d)
		return nil
	}
}

// A tickCall is the call of one caller. It returns nil or errTurnedAway if its result is right.
type tickCall func(ctx context.Context, r *replica, t *tick) error

// ticks begins a tick in each period of the play, and records one result for each. The end of ctx interrupts no tick.
func (w *world) ticks(ctx context.Context, s schedule, call tickCall) {
	var ticks sync.WaitGroup
	for number := range int(playTime / s.period) {
		ticks.Go(func() { w.playTick(context.WithoutCancel(ctx), s, number, call) })
		time.Sleep(s.period)
	}
	ticks.Wait()
}

func (w *world) playTick(ctx context.Context, s schedule, number int, call tickCall) {
	ctx, cancel := context.WithTimeout(ctx, tickLimit)
	defer cancel()
	began := time.Now()
	t := &tick{name: strconv.Itoa(number)}
	random := rand.New(rand.NewPCG(3, uint64(number)))
	errs := make([]error, s.callers)
	var callers sync.WaitGroup
	for i := range s.callers {
		skew := time.Duration(random.Int64N(int64(clockSkew)))
		callers.Go(func() {
			time.Sleep(skew)
			errs[i] = call(ctx, w.replicas[i%replicas], t)
		})
	}
	callers.Wait()

	runs := int(t.runs.Load())
	if runs > s.runs {
		w.record.breach(fmt.Sprintf("tick %s has run %d times instead of %d", t.name, runs, s.runs))
	}
	w.record.add(began, s.outcome(runs, errs))
}

// outcome returns nil if the job has run often enough, and no caller has failed.
func (s schedule) outcome(runs int, errs []error) error {
	if runs < s.runs {
		return fmt.Errorf("the job has run %d times instead of %d; the first caller has returned: %v", runs, s.runs, errs[0])
	}
	for _, err := range errs {
		if err != nil && !errors.Is(err, errTurnedAway) {
			return err
		}
	}
	return nil
}

// inNewProcess returns a call that starts a process for each tick, as the system's cron does.
func (w *world) inNewProcess(call tickCall) tickCall {
	return func(ctx context.Context, r *replica, t *tick) error {
		process := w.startReplica(r.number)
		defer process.exit()
		return call(ctx, process, t)
	}
}
