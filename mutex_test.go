// This file tests the basic calls of Mutex. The other tests of the API are in internal/proof/behavior, and those on real
// servers are in integration.

package redlatch_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// Lock sets a key with the mutex's value on every node, and Unlock deletes the key. Lock also sets Until.
func TestLockAndUnlock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.NewMutex()
		if m.Name() != locktest.Name || m.Value() != "" || !m.Until().IsZero() {
			w.Errorf("got the name %q, the value %q and Until %v; want only a name", m.Name(), m.Value(), m.Until())
		}
		start := time.Now()
		if err := m.Lock(w.Context()); err != nil {
			w.Fatal(err)
		}
		if want := fmt.Sprint("/", os.Getpid(), "/"); !strings.Contains(m.Value(), want) {
			w.Errorf("got the value %q, want one that names this process", m.Value())
		}
		if got, want := m.Until(), start.Add(locktest.Validity); !got.Equal(want) {
			w.Errorf("Until is %v after the start, want %v", got.Sub(start), locktest.Validity)
		}
		value := m.Value()
		w.WantKeys(slices.Repeat([]string{value}, len(w.Nodes))...)
		w.Must(locktest.Valid(m))
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
		if m.Value() != value || m.Until() != start.Add(locktest.Validity) {
			w.Error("Unlock has changed the value or Until")
		}
	})
}

// The lock's key is named Mutex.Name and stores Mutex.Value. The TTL of the key is the expiry, rounded down to a
// millisecond.
func TestLockSetsOneKey(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock(redlatch.WithExpiry(1500*time.Millisecond + 999*time.Microsecond))
		for i, node := range w.Nodes {
			synctest.Wait()
			a, err := node.Ask(context.Background(), protocol.Request{Op: protocol.Check, Name: locktest.Name, Value: m.Value()})
			if err != nil || a.State != protocol.Yes || a.TTL != 1500*time.Millisecond {
				w.Errorf("node %d: got %+v, %v; want a key with a TTL of 1.5s", i, a, err)
			}
		}
		if got, want := time.Until(m.Until()), 1483*time.Millisecond; got != want {
			w.Errorf("the lock is valid for %v, want %v", got, want)
		}
	})
}

// If another client holds the lock, TryLock returns ErrTaken with the name of that client, and sends no release.
func TestTryLockTaken(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		first := w.Lock()
		synctest.Wait()
		for i := range w.Nodes {
			w.TakeSent(i)
		}
		second := w.NewMutex()
		err := second.TryLock(w.Context())
		w.WantErr(err, redlatch.ErrTaken)
		process := fmt.Sprint(", process ", os.Getpid(), " (")
		if node := (redlatch.NodeError{}); !errors.As(err, &node) || !strings.Contains(node.Owner, process) || !strings.Contains(err.Error(), process) {
			w.Errorf("got %v, want an error that names this process", err)
		}
		if second.Value() != "" || !second.Until().IsZero() {
			w.Error("a failed TryLock has set the value or Until")
		}
		for i := range w.Nodes { // a node that has refused the lock needs no release
			if got := w.TakeSent(i); !slices.Equal(got, []protocol.Op{protocol.Acquire}) {
				w.Errorf("node %d received %v, want one acquire", i, got)
			}
		}
		w.Must(first.Unlock(w.Context()))
		if err := second.TryLock(w.Context()); err != nil {
			w.Error(err)
		}
	})
}

// If the Mutex already holds the lock, Lock waits until the lock has expired, and then acquires it with a new value.
func TestLockingTwiceWaitsForTheExpiry(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock(redlatch.WithExpiry(2*time.Second), locktest.WithRetryDelay(100*time.Millisecond))
		value := m.Value()
		if err := m.TryLock(w.Context()); !errors.Is(err, redlatch.ErrTaken) {
			w.Errorf("got %v, want ErrTaken", err)
		}
		if m.Value() != value {
			w.Error("a failed TryLock has changed the value")
		}
		w.WantDuration(2*time.Second, func() {
			if err := m.Lock(w.Context()); err != nil {
				w.Error(err)
			}
		})
		if m.Value() == value {
			w.Error("the second lock has the value of the first, want a new value")
		}
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

// If the Mutex has never acquired the lock, the methods Unlock, Extend and Valid return ErrNotHeld, and send nothing.
func TestUnlockWithoutLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.NewMutex()
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotHeld)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrNotHeld)
		w.WantErr(locktest.Valid(m), redlatch.ErrNotHeld)
		for i := range w.Nodes {
			if got := w.TakeSent(i); len(got) != 0 {
				w.Errorf("node %d received %v, want no request", i, got)
			}
		}
	})
}

// The second Unlock returns ErrNotHeld, and not ErrLost.
func TestUnlockTwice(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock()
		w.Must(m.Unlock(w.Context()))
		err := m.Unlock(w.Context())
		w.WantErr(err, redlatch.ErrNotHeld)
		if errors.Is(err, redlatch.ErrLost) {
			w.Errorf("got %v, want no ErrLost", err)
		}
		w.WantErr(locktest.Valid(m), redlatch.ErrLost)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrNotHeld)
		w.WantNoKeys()
	})
}

// If the lock has expired, Unlock, Extend and Valid return ErrLost.
func TestExpiredLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock()
		time.Sleep(locktest.Expiry)
		w.WantErr(locktest.Valid(m), redlatch.ErrLost)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
	})
}

// If another client holds the lock, Unlock and Extend return ErrLost, and do not change the keys of that client.
func TestLockOfAnotherClient(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock(redlatch.WithExpiry(time.Hour))
		synctest.Wait()
		for i, node := range w.Nodes {
			node.Clear()
			w.Take(i)
		}
		for what, err := range map[string]error{"Extend": m.Extend(w.Context()), "Valid": locktest.Valid(m), "Unlock": m.Unlock(w.Context())} {
			if !errors.Is(err, redlatch.ErrLost) || errors.Is(err, redlatch.ErrTaken) {
				w.Errorf("%s: got %v, want ErrLost", what, err)
			}
		}
		w.WantKeys(slices.Repeat([]string{"another"}, len(w.Nodes))...)
	})
}

// With WithValue, a mutex can extend and release the lock of another mutex.
func TestWithValueContinuesALock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		first := w.Lock()
		second := w.NewMutex(redlatch.WithValue(first.Value()))
		if second.Value() != first.Value() || !second.Until().IsZero() {
			w.Errorf("got the value %q and Until %v, want the value of the lock and the zero time", second.Value(), second.Until())
		}
		w.Must(locktest.Valid(second))
		time.Sleep(time.Second)
		w.Must(second.Extend(w.Context()))
		if got := time.Until(second.Until()); got != locktest.Validity {
			w.Errorf("the lock is valid for %v, want %v", got, locktest.Validity)
		}
		w.Must(second.Unlock(w.Context()))
		w.WantNoKeys()
		third := w.NewMutex(redlatch.WithValue("something else"))
		w.WantErr(third.Unlock(w.Context()), redlatch.ErrLost)
		if err := third.Lock(w.Context()); err != nil || third.Value() == "something else" {
			w.Errorf("Lock: got %v and the value %q, want a new value", err, third.Value())
		}
	})
}

// If the function that generates values fails, or returns "", Lock fails at once and sends nothing.
func TestValueGeneratorFails(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		broken := errors.New("no more entropy")
		m := w.NewMutex(locktest.WithGenValueFunc(func() (string, error) { return "", broken }))
		w.WantDuration(0, func() { w.WantErr(m.Lock(w.Context()), broken) })
		m = w.NewMutex(locktest.WithGenValueFunc(func() (string, error) { return "", nil }))
		w.WantDuration(0, func() { w.WantErr(m.Lock(w.Context()), redlatch.ErrConfig) })
		for i := range w.Nodes {
			if got := w.TakeSent(i); len(got) != 0 {
				w.Errorf("node %d received %v, want no request", i, got)
			}
		}
	})
}

func TestNilContext(t *testing.T) {
	m := redlatch.New(memory.New()).NewMutex(locktest.Name)
	var none context.Context
	if err := m.Lock(none); err != nil {
		t.Error(err)
	}
	if err := m.Extend(none); err != nil {
		t.Error(err)
	}
	if err := locktest.Valid(m); err != nil {
		t.Error(err)
	}
	if err := m.Unlock(none); err != nil {
		t.Error(err)
	}
	if err := m.TryLock(none); err != nil {
		t.Error(err)
	}
}

// Errors name a node by its index among the arguments of New, even if each call picks a random node to contact first.
func TestShufflePoolsKeepsNodeNumbers(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(1)
		w.Faulty[2].Refuse(locktest.ErrDown)
		for range 20 {
			err := w.NewMutex(locktest.WithShufflePools()).TryLock(w.Context())
			const want = "node #1: another client holds the lock; node #2: connection refused"
			if !strings.HasSuffix(err.Error(), want) {
				w.Errorf("got %v, want %s", err, want)
			}
		}
	})
}

// If several goroutines share a Mutex, only one of them holds the lock at a time. The goroutines may call all methods
// at any time.
func TestGoroutinesShareAMutex(t *testing.T) {
	for _, n := range []int{1, 3} {
		m := newLocker(n).NewMutex(locktest.Name,
			redlatch.WithExpiry(time.Hour), locktest.WithTries(1e6), locktest.WithRetryDelay(10*time.Microsecond))
		contend(t, func(ctx context.Context, work func()) {
			if err := m.Lock(ctx); err != nil {
				t.Error(err)
				return
			}
			work()
			m.Value()
			m.Until()
			if err := m.Extend(t.Context()); err != nil {
				t.Error(err)
			}
			if err := m.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// If each goroutine uses its own Mutex for the same lock, only one goroutine holds the lock at a time.
func TestGoroutinesWithAMutexEach(t *testing.T) {
	for _, n := range []int{1, 3, 5} {
		locker := newLocker(n)
		contend(t, func(ctx context.Context, work func()) {
			m := locker.NewMutex(locktest.Name, redlatch.WithExpiry(time.Hour), locktest.WithTries(1e6),
				locktest.WithRetryDelayFunc(func(int) time.Duration { return rand.N(500 * time.Microsecond) }))
			if err := m.Lock(ctx); err != nil {
				t.Error(err)
				return
			}
			work()
			if err := m.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// All methods may be called at the same time. This test is for the race detector. It ignores the results, which depend
// on the order of the calls.
func TestAllMethodsAtOnce(t *testing.T) {
	for _, n := range []int{1, 3} {
		m := newLocker(n).NewMutex(locktest.Name, locktest.WithTries(3), locktest.WithRetryDelay(time.Microsecond), locktest.WithSetNXOnExtend())
		var wait sync.WaitGroup
		for _, call := range []func(){
			func() { m.Lock(t.Context()) }, func() { m.TryLock(t.Context()) }, func() { m.Unlock(t.Context()) }, func() { m.Extend(t.Context()) },
			func() { locktest.Valid(m) }, func() { m.Value() }, func() { m.Until() }, func() { m.Name() },
		} {
			for range 2 {
				wait.Go(func() {
					for range 50 {
						call()
					}
				})
			}
		}
		wait.Wait()
	}
}

// newLocker returns a Locker with n nodes in memory, on the real clock.
func newLocker(n int) *redlatch.Locker {
	var pools []pool.Pool
	for range n {
		pools = append(pools, memory.New())
	}
	return redlatch.New(pools...)
}

// contend starts 8 goroutines that each call the given function 25 times, and checks that their work never overlaps.
func contend(t *testing.T, enter func(ctx context.Context, work func())) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	var inside, entered atomic.Int64
	unguarded := 0 // deliberately not synchronized: the race detector reports it if the lock fails
	var wait sync.WaitGroup
	for range 8 {
		wait.Go(func() {
			for range 25 {
				enter(ctx, func() {
					if inside.Add(1) != 1 {
						t.Error("two goroutines hold the lock at once")
					}
					unguarded++
					entered.Add(1)
					inside.Add(-1)
				})
			}
		})
	}
	wait.Wait()
	if got := entered.Load(); got != 8*25 {
		t.Errorf("the lock was held %d times, want %d", got, 8*25)
	}
}

func TestZeroLockerMakesAMutex(t *testing.T) {
	if got := new(redlatch.Locker).NewMutex(locktest.Name).Name(); got != locktest.Name {
		t.Errorf("got the name %q, want %q", got, locktest.Name)
	}
}

// A Mutex copies its name, and the heartbeat needs an entry and a timer. A pool that cannot start its requests needs contexts that outlast the
// caller's context. Without a hard timeout, each request also needs a timer and a channel, in case the node is silent.
func TestAllocationsOnOneNode(t *testing.T) {
	for timeout, want := range map[time.Duration]float64{time.Second: 28, 0: 48} {
		locker := redlatch.New(memory.New()).With(locktest.Unrenewed, redlatch.WithNodeTimeout(timeout))
		allocations := testing.AllocsPerRun(100, func() {
			m := locker.NewMutex(locktest.Name)
			if err := m.Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := m.Unlock(t.Context()); err != nil {
				t.Fatal(err)
			}
		})
		if allocations > want {
			t.Errorf("with the timeout %v: got %v allocations, want at most %v", timeout, allocations, want)
		}
	}
}

// BenchmarkPair measures an uncontended Lock and Unlock, without a network.
func BenchmarkPair(b *testing.B) {
	discard := slog.New(slog.NewTextHandler(io.Discard, nil)) // its level is Info, so it skips the Debug events
	for _, n := range []int{1, 3} {
		for _, c := range []struct {
			name    string
			options []redlatch.Option
		}{
			{"no hook", nil},
			{"a hook", []redlatch.Option{redlatch.WithHooks(func(context.Context, redlatch.Event) {})}},
			{"a log", []redlatch.Option{redlatch.WithHooks(redlatch.LogTo(discard))}},
		} {
			b.Run(fmt.Sprintf("N=%d/%s", n, c.name), func(b *testing.B) {
				nodes := []pool.Pool{memory.New(), memory.New(), memory.New()}
				m := redlatch.New(nodes[:n]...).NewMutex(locktest.Name, c.options...)
				b.ReportAllocs()
				for b.Loop() {
					if err := m.Lock(b.Context()); err != nil {
						b.Fatal(err)
					}
					if err := m.Unlock(b.Context()); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
