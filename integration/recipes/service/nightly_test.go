package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// A fleet consists of replicas that call nightly with a job of half an hour.
type fleet struct {
	*testing.T
	server   *memory.Node
	midnight time.Time
	replicas []replica
	group    sync.WaitGroup
	worker   atomic.Pointer[replica] // the replica whose job runs, or nil

	brokenUntil time.Time // until then, the job fails at once

	mu       sync.Mutex
	finished []int // the day of each finished job; guarded by mu
}

type replica struct {
	network *pooltest.Faulty
	stop    context.CancelFunc // like SIGTERM
}

// deploy replaces all replicas by three new ones.
func (f *fleet) deploy() {
	f.stop()
	for range 3 {
		ctx, stop := context.WithCancel(f.Context())
		r := replica{pooltest.Wrap(f.server), stop}
		f.replicas = append(f.replicas, r)
		f.group.Go(func() {
			nightly(ctx, redlatch.New(r.network), func(ctx context.Context) error { return f.job(ctx, &r) })
		})
	}
}

func (f *fleet) stop() {
	for _, r := range f.replicas {
		r.network.Refuse(nil)
		r.stop()
	}
	f.group.Wait()
	f.replicas = nil
}

// killWorker stops the replica whose job runs, and lets it release nothing.
func (f *fleet) killWorker() {
	r := f.worker.Load()
	r.network.Refuse(errors.New("the process is dead"))
	r.stop()
}

func (f *fleet) job(ctx context.Context, r *replica) error {
	if f.worker.Swap(r) != nil {
		f.Errorf("two jobs run at %v", time.Since(f.midnight))
	}
	defer f.worker.Store(nil)
	if time.Now().Before(f.brokenUntil) {
		return errors.New("the database is down")
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(30 * time.Minute):
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.finished = append(f.finished, int(time.Since(f.midnight)/(24*time.Hour)))
	return nil
}

// The job finishes once each night, whatever happens to the replicas during or after the first run.
func TestNightly(t *testing.T) {
	const duringJob = 3*time.Hour + 10*time.Minute
	for name, test := range map[string]struct {
		at    time.Duration
		event func(*fleet)
	}{
		"deploy during the job":       {duringJob, (*fleet).deploy},
		"deploy soon after the job":   {8 * time.Hour, (*fleet).deploy},
		"deploy after the retention":  {16 * time.Hour, (*fleet).deploy},
		"SIGKILL during the job":      {duringJob, (*fleet).killWorker},
		"empty server during the job": {duringJob, func(f *fleet) { f.server.Clear() }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fleet{T: t, server: memory.New(), midnight: time.Now()} // virtual time begins at midnight, UTC
				f.deploy()
				time.Sleep(test.at)
				if working := f.worker.Load() != nil; working != (test.at == duringJob) {
					t.Fatalf("the job runs at %v: %t", test.at, working)
				}
				test.event(f)
				time.Sleep(28*time.Hour - test.at)
				f.stop()
				if want := []int{0, 1}; !slices.Equal(f.finished, want) {
					t.Errorf("the job has finished on the days %v, want %v", f.finished, want)
				}
			})
		})
	}
}

func TestNightlyRepeatsAJobThatHasFailedInAllReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{T: t, server: memory.New(), midnight: time.Now()}
		f.brokenUntil = f.midnight.Add(4 * time.Hour)
		f.deploy()
		time.Sleep(24 * time.Hour)
		f.stop()
		if want := []int{0}; !slices.Equal(f.finished, want) {
			t.Errorf("the job has finished on the days %v, want %v", f.finished, want)
		}
	})
}

// The job kills each replica that runs it, and a supervisor restarts that replica.
func TestNightlyMakesNoCrashLoop(t *testing.T) {
	for _, replicas := range []int{1, 2, 3} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithTimeout(t.Context(), 28*time.Hour)
			defer stop()
			server := memory.New()
			var deaths atomic.Int64
			var group sync.WaitGroup
			for range replicas {
				group.Go(func() {
					for ; ctx.Err() == nil; time.Sleep(10 * time.Second) {
						liveUntilTheJob(ctx, server, &deaths)
					}
				})
			}
			group.Wait()
			if got := deaths.Load(); got != 4 {
				t.Errorf("%d replicas: got %d deaths, want 2 in each of the two nights", replicas, got)
			}
		})
	}
}

// liveUntilTheJob runs a replica until its job kills it, or ctx ends.
func liveUntilTheJob(ctx context.Context, server *memory.Node, deaths *atomic.Int64) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	network := pooltest.Wrap(server)
	nightly(ctx, redlatch.New(network), func(context.Context) error {
		time.Sleep(time.Second)
		deaths.Add(1)
		network.Refuse(errors.New("the process is dead"))
		stop()
		return nil
	})
}

func TestNightlyWithTheOptionsOfItsLocker(t *testing.T) {
	for _, option := range []redlatch.Option{redlatch.WithStartDelay(time.Minute), redlatch.WithRestartGuard(time.Minute), redlatch.WithPolling(time.Second)} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithTimeout(t.Context(), 4*time.Hour)
			defer stop()
			runs := 0
			nightly(ctx, redlatch.New(memory.New()).With(option), func(context.Context) error { runs++; return nil })
			if runs != 1 {
				t.Errorf("got %d runs, want 1", runs)
			}
		})
	}
}
