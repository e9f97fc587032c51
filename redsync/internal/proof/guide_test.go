package proof_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/redsync"
)

// cautiousMutex returns a mutex whose waiting calls have the timing of redsync.
func cautiousMutex(rs *redsync.Redsync, name string) *redsync.Mutex {
	return rs.NewMutex(name, redsync.WithRedlatch(redlatch.WithPolling(150*time.Millisecond)))
}

// withLog returns an option that makes mutexes log their events.
func withLog(logger *slog.Logger) redsync.Option {
	return redsync.WithRedlatch(redlatch.WithHooks(redlatch.LogTo(logger)))
}

func TestCautiousMutexWaitsAsRedsync(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.take(0)
		start := time.Now()
		w.wantShape(cautiousMutex(w.rs, name).Lock(), "taken[0]")
		if took, pauses := time.Since(start), time.Duration(31); took < pauses*50*time.Millisecond || took > pauses*250*time.Millisecond {
			t.Errorf("Lock took %v, want 31 pauses of 50 to 250 ms", took)
		}
		if got := len(w.faulty[0].Requests()); got != 32 {
			t.Errorf("got %d requests, want 32", got)
		}
	})
}

func TestLoggedMutex(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		var out strings.Builder
		m := w.lock(withLog(slog.New(slog.NewTextHandler(&out, nil))))
		w.nodes[0].Clear()
		m.Extend()
		if !strings.Contains(out.String(), name) {
			t.Errorf("got the log %q, want a line about the lost lock", out.String())
		}
	})
}

// workBesideTicker extends the lock in a goroutine. Programs that use redsync need such a goroutine to hold a lock for
// longer than its expiry.
func workBesideTicker(ctx context.Context, mutex *redsync.Mutex, work func(context.Context) error) error {
	if err := mutex.Lock(); err != nil {
		return err
	}
	defer mutex.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for ctx.Err() == nil {
			time.Sleep(3 * time.Second)
			if ok, _ := mutex.Extend(); !ok { // how long may the work go on?
				cancel()
			}
		}
	}()
	return work(ctx)
}

// workInDo replaces workBesideTicker, because Do renews the lock itself.
func workInDo(ctx context.Context, rs *redsync.Redsync, name string, work func(context.Context) error) error {
	return rs.Redlatch().Do(ctx, name, work)
}

// workBesideTicker and workInDo hold the lock until the work is done.
func TestLongWork(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		work := func(ctx context.Context) error {
			time.Sleep(5 * expiry)
			if err := w.rs.NewMutex(name).TryLock(); err == nil {
				t.Error("another client has acquired the lock")
			}
			return ctx.Err()
		}
		if err := workBesideTicker(context.Background(), w.rs.NewMutex(name), work); err != nil {
			t.Errorf("with a ticker: %v", err)
		}
		if err := workInDo(context.Background(), w.rs, name, work); err != nil {
			t.Errorf("in Do: %v", err)
		}
	})
}

// beforeExit lets slow servers receive their pending releases, and the keys of the locks that the program still holds.
func beforeExit(rs *redsync.Redsync) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	return rs.Redlatch().Close(ctx)
}

// After beforeExit, the lock is still held, and even a slow node has its key.
func TestBeforeExit(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.faulty[2].Delay(100*time.Millisecond, 0)
		w.lock()
		if err := beforeExit(w.rs); err != nil {
			w.Fatal(err)
		}
		for i, node := range w.nodes {
			if _, found := node.Keys()[name]; !found {
				w.Errorf("node %d lacks the key", i)
			}
		}
	})
}
