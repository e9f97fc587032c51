package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// These tests play jobs that harm their replica, and locks that other programs have left.

func readMissingRecord(context.Context) error {
	var records []error
	return records[0]
}

func TestOnceReturnsAPanicWithItsStack(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		ran, err := w.Locker.Once(w.Context(), locktest.Name, halfPeriod, readMissingRecord)
		if _, ok := errors.AsType[runtime.Error](err); !ran || !ok || !strings.Contains(err.Error(), "readMissingRecord") {
			w.Errorf("got %t and %v, want the runtime's error with the stack", ran, err)
		}
		w.WantNoKeys()

		_, err = w.Locker.Once(w.Context(), locktest.Name, halfPeriod, func(context.Context) error { panic("bad record") })
		if !strings.Contains(fmt.Sprint(err), "bad record") {
			w.Errorf("got %v, want the text of the panic", err)
		}
		w.WantNoKeys()
	})
}

// endRuns lets five replicas call Once, and ends the first runs by the given function. It returns the number of runs, and the
// errors of the replicas that have not run the job.
func endRuns(w *locktest.World, process func() *locktest.Process, first int64, end func(*locktest.Process, context.CancelFunc), options ...redlatch.Option) (runs int64, errs []error) {
	var calls sync.WaitGroup
	var started atomic.Int64
	var mu sync.Mutex
	for range 5 {
		p := process()
		calls.Go(func() {
			ctx, stop := context.WithCancel(w.Context())
			defer stop()
			ran, err := p.Once(ctx, locktest.Name, halfPeriod, func(context.Context) error {
				if started.Add(1) > first {
					return nil
				}
				time.Sleep(10 * time.Second)
				end(p, stop)
				return errJob
			}, options...)
			mu.Lock()
			defer mu.Unlock()
			if !ran {
				errs = append(errs, err)
			}
		})
	}
	calls.Wait()
	return started.Load(), errs
}

func kill(p *locktest.Process, _ context.CancelFunc)           { p.Crash() }
func stopInOrder(_ *locktest.Process, stop context.CancelFunc) { stop() }

var jobExpiries = []time.Duration{2 * time.Second, locktest.Expiry, 30 * time.Second}

func TestJobKillsAtMostTwoReplicas(t *testing.T) {
	for _, expiry := range jobExpiries {
		t.Run(fmt.Sprint(expiry), func(t *testing.T) {
			onEachDeployment(t, func(k *tick, process func() *locktest.Process) {
				tick := time.Now()
				runs, errs := endRuns(k.World, process, 5, kill, redlatch.WithExpiry(expiry))
				if runs != 2 {
					k.Errorf("got %d runs, want 2", runs)
				}
				restarted := k.callIn(process())
				k.want(0, 0, 1)
				for _, err := range append(errs, restarted.err) {
					if !errors.Is(err, dropin.ErrAbandoned) || errors.Is(err, redlatch.ErrTaken) {
						k.Errorf("got %v, want the error of an abandoned job", err)
					}
				}

				time.Sleep(time.Until(tick.Add(halfPeriod + time.Second)))
				k.callIn(process())
				k.want(1, 1, 1)
			})
		})
	}
}

func TestDeployEndsWithAFinishedJob(t *testing.T) {
	for _, expiry := range jobExpiries {
		t.Run(fmt.Sprint(expiry), func(t *testing.T) {
			onEachDeployment(t, func(k *tick, process func() *locktest.Process) {
				runs, errs := endRuns(k.World, process, 3, stopInOrder, redlatch.WithExpiry(expiry))
				if err := errors.Join(errs...); runs != 4 || err != nil {
					k.Errorf("got %d runs and %v, want 4 runs and no error", runs, err)
				}
			})
		})
	}
}

// The renewals end at the limit, and each holder releases its key shortly before it would expire.
func TestSlowStopAfterMaxHoldIsNoDeath(t *testing.T) {
	onEachDeployment(t, func(k *tick, process func() *locktest.Process) {
		runs, errs := endRuns(k.World, process, 3, stopInOrder, redlatch.WithMaxHold(5*time.Second))
		if err := errors.Join(errs...); runs != 4 || err != nil {
			k.Errorf("got %d runs and %v, want 4 runs and no error", runs, err)
		}
	})
}

func TestOnceDoesNotOutwaitTheMarkOfAnotherProgram(t *testing.T) {
	onEachDeployment(t, func(k *tick, process func() *locktest.Process) {
		k.Must(process().NewMutex(locktest.Name, locktest.DropIn, redlatch.WithExpiry(time.Minute)).TryLock(k.Context()))
		r := k.callIn(process())
		k.WantWithin(time.Second, func() { k.want(0, 0, 1) })
		k.WantErr(r.err, redlatch.ErrTaken)
		if !strings.Contains(r.err.Error(), "another program") {
			k.Errorf("got %v, want the reason", r.err)
		}
	})
}
