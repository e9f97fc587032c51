// Package worker contains the parts of the benchmark that run in separate processes. See [Worker].
package worker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/bench/internal/peer"
)

// None is an empty type for methods without arguments or without a reply.
type None struct{}

// A Worker has the methods that the benchmark calls in a worker process. Several methods can run at the same time.
type Worker struct {
	config peer.Config // set by Open
	lock   peer.Lock   // set by Open

	mu   sync.Mutex
	held map[string]func() error // the unlock function of each held lock, by name; guarded by mu
}

// maxWait is the maximum time that a call waits for a lock.
const maxWait = time.Minute

// Open connects to the servers with the libraries that c names. The other methods then use these libraries.
func (w *Worker) Open(c peer.Config, _ *None) (err error) {
	w.config, w.held = c, make(map[string]func() error)
	w.lock, err = peer.Open(c)
	return err
}

// Pairs describes a measurement in which several goroutines acquire and release locks. The field Each is the number of
// acquisitions per goroutine.
type Pairs struct{ Goroutines, Each int }

// Times contains the duration of the whole measurement. For each acquisition of a lock, it also contains the time from
// Lock to the end of Unlock.
type Times struct {
	All  time.Duration
	Each []time.Duration
}

// Pairs acquires and releases locks in several goroutines. Each goroutine uses its own lock, which no other goroutine
// of any process uses.
func (w *Worker) Pairs(p Pairs, t *Times) error {
	t.Each = make([]time.Duration, p.Goroutines*p.Each)
	var all errgroup.Group
	start := time.Now()
	for i := range p.Goroutines {
		all.Go(func() error { return w.pairs(fmt.Sprintf("pair-%d-%d", os.Getpid(), i), t.Each[i*p.Each:(i+1)*p.Each]) })
	}
	err := all.Wait()
	t.All = time.Since(start)
	return err
}

func (w *Worker) pairs(name string, times []time.Duration) error {
	last := time.Now()
	for i := range times {
		if err := w.pair(name); err != nil {
			return err
		}
		now := time.Now()
		times[i], last = now.Sub(last), now
	}
	return nil
}

// pair acquires and releases the lock once. Each call has a new context, as in the handler of an HTTP request.
func (w *Worker) pair(name string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	unlock, err := w.lock(ctx, name)
	if err != nil {
		return err
	}
	return unlock(ctx)
}

// A Turn records when Lock was called and when it acquired the lock. Times from different processes are comparable,
// because all processes run on one machine.
type Turn struct{ Called, Acquired time.Time }

// Lock acquires a lock and holds it until Unlock is called.
func (w *Worker) Lock(name string, t *Turn) error {
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	t.Called = time.Now()
	unlock, err := w.lock(ctx, name)
	t.Acquired = time.Now()
	if err != nil {
		cancel()
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[name] = func() error {
		defer cancel()
		return unlock(ctx)
	}
	return nil
}

// Unlock releases a lock and returns the time at which the release began.
func (w *Worker) Unlock(name string, began *time.Time) error {
	w.mu.Lock()
	unlock := w.held[name]
	w.mu.Unlock()
	*began = time.Now()
	return unlock()
}

// WaitArgs contains the arguments of [Worker.Wait].
type WaitArgs struct {
	Lock       string
	Goroutines int
}

// Wait starts goroutines that wait for a lock, which another process holds. It returns how much memory each goroutine
// needs.
func (w *Worker) Wait(c WaitArgs, bytes *int64) error {
	before := memory()
	failed := make(chan error, c.Goroutines) // buffered, so that no goroutine blocks
	for range c.Goroutines {
		time.Sleep(100 * time.Microsecond) // the goroutines start one after the other, like requests
		go func() {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			_, err := w.lock(ctx, c.Lock)
			failed <- errors.Join(errors.New("a goroutine stopped waiting"), err)
		}()
	}
	select {
	case err := <-failed:
		return err
	case <-time.After(warmUp):
	}
	*bytes = (memory() - before) / int64(c.Goroutines)
	return nil
}

// warmUp is the delay before [Worker.Wait] measures memory use. It gives all goroutines time to connect and to try to
// acquire the lock.
const warmUp = time.Second

// memory returns how much memory this process has obtained from the operating system.
func memory() int64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.Sys - m.HeapReleased)
}
