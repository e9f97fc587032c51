// Package worker contains the parts of the benchmark that run in separate processes. See [Worker].
package worker

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// None is an empty type for methods without arguments or without a reply.
type None struct{}

// A Worker has the methods that the benchmark calls in a worker process. Several methods can run at the same time.
type Worker struct {
	// Open sets these fields.
	clients peer.Clients
	peers   map[peer.Peer]peer.Do
	config  peer.Config // the argument of the latest call

	lost atomic.Int64 // see Lost

	mu   sync.Mutex
	held map[string]func() (time.Time, error) // the function that releases each held lock, by name; guarded by mu
}

// maxWait is the maximum time that a call waits for a lock.
const maxWait = time.Minute

// Open connects to the servers with the libraries that c names. All peers of a Worker share their clients. A method
// whose arguments name no peer uses the peer that was opened last.
func (w *Worker) Open(c peer.Config, _ *None) error {
	do, err := w.clients.Open(c)
	if err != nil {
		return err
	}
	if w.peers == nil {
		w.peers, w.held = make(map[peer.Peer]peer.Do), make(map[string]func() (time.Time, error))
	}
	w.config, w.peers[c.Peer] = c, do
	return nil
}

// A Turn records when Lock was called and when it acquired the lock. Times from different processes are comparable,
// because all processes run on one machine.
type Turn struct{ Called, Acquired time.Time }

// Lock acquires a lock and holds it until Unlock is called.
func (w *Worker) Lock(name string, t *Turn) error {
	acquired, release, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	var released time.Time
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), maxWait)
		defer cancel()
		t.Called = time.Now()
		done <- w.peers[w.config.Peer](ctx, name, func(ctx context.Context) error {
			t.Acquired = time.Now()
			close(acquired)
			select {
			case <-release:
			case <-ctx.Done():
				w.lost.Add(1)
				<-release
			}
			released = time.Now()
			return nil
		})
	}()
	select {
	case err := <-done:
		return err
	case <-acquired:
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[name] = func() (time.Time, error) {
		close(release)
		err := <-done
		return released, err
	}
	return nil
}

// Unlock releases a lock and returns the time at which the release began.
func (w *Worker) Unlock(name string, began *time.Time) (err error) {
	w.mu.Lock()
	unlock := w.held[name]
	w.mu.Unlock()
	*began, err = unlock()
	return err
}

// Lost returns for how many locks of [Worker.Lock] the context of the work has ended before the call of Unlock.
func (w *Worker) Lost(_ None, n *int) error {
	*n = int(w.lost.Load())
	return nil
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
			err := w.peers[w.config.Peer](ctx, c.Lock, nothing)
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
