package behavior_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A lockingCall acquires the lock in one of the ways that the API offers, runs the work, and releases the lock.
type lockingCall func(ctx context.Context, l *redlatch.Locker, work func()) error

func asJob(work func()) func(context.Context) error {
	return func(context.Context) error {
		work()
		return nil
	}
}

var lockingCalls = map[string]lockingCall{
	"Mutex": func(ctx context.Context, l *redlatch.Locker, work func()) error {
		m := l.NewMutex(locktest.Name)
		if err := m.Lock(ctx); err != nil {
			return err
		}
		work()
		return m.Unlock(ctx)
	},
	"Do": func(ctx context.Context, l *redlatch.Locker, work func()) error {
		return l.Do(ctx, locktest.Name, asJob(work))
	},
	"Do with a hard timeout": func(ctx context.Context, l *redlatch.Locker, work func()) error {
		return l.Do(ctx, locktest.Name, asJob(work), redlatch.WithNodeTimeout(2*time.Second))
	},
	"Lead": func(ctx context.Context, l *redlatch.Locker, work func()) error {
		return l.Lead(ctx, locktest.Name, asJob(work))
	},
	"DoAll": func(ctx context.Context, l *redlatch.Locker, work func()) error {
		return l.DoAll(ctx, []string{"a", locktest.Name, "z"}, asJob(work))
	},
	"permit": func(ctx context.Context, l *redlatch.Locker, work func()) error {
		return l.Do(ctx, locktest.Name, asJob(work), redlatch.WithPermits(2))
	},
	"Hold": func(ctx context.Context, l *redlatch.Locker, work func()) error {
		held, err := l.Hold(ctx, locktest.Name)
		if err != nil {
			return err
		}
		work()
		return held.Release()
	},
}

func eachLockingCall(t *testing.T, f func(w *locktest.World, call lockingCall)) {
	for name, call := range lockingCalls {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) { f(w, call) })
		})
	}
}

// traces returns the number of keys and queue entries on all nodes. Unlike the methods of a World, it does not wait for
// background work.
func traces(w *locktest.World) (sum int) {
	for _, node := range w.Nodes {
		sum += len(node.Keys())
		for _, queue := range node.Queues() {
			sum += len(queue)
		}
	}
	return sum
}

func TestCancelledCallLeavesNoTraceWhenItReturns(t *testing.T) {
	for _, taken := range []bool{false, true} {
		eachLockingCall(t, func(w *locktest.World, call lockingCall) {
			if taken {
				other := w.NewProcess().With(redlatch.WithExpiry(time.Hour), redlatch.WithPermits(2))
				w.Must(other.NewMutex(locktest.Name).Lock(w.Context()))
				w.Must(other.NewMutex(locktest.Name).Lock(w.Context()))
			}
			for i, faulty := range w.Faulty {
				faulty.Delay(time.Duration(2+i)*time.Millisecond, time.Millisecond)
			}
			time.Sleep(time.Second)
			before := traces(w)
			for after := 100 * time.Microsecond; after < 30*time.Millisecond; after += 700 * time.Microsecond {
				ctx, cancel := context.WithTimeout(context.Background(), after)
				call(ctx, w.Locker, func() { <-ctx.Done() })
				cancel()
				if got := traces(w); got != before {
					w.Fatalf("cancelled after %v: got %d keys and entries, want %d", after, got, before)
				}
			}
		})
	}
}

func TestCallReturnsSoonIfServersHangDuringTheRelease(t *testing.T) {
	eachLockingCall(t, func(w *locktest.World, call lockingCall) {
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		limit := 600*time.Millisecond + locktest.Cleanup
		if strings.Contains(w.Name(), "/Hold/") { // Release has no context
			limit = locktest.Patience
		}
		w.WantWithin(limit, func() {
			call(ctx, w.Locker, func() {
				synctest.Wait()
				for _, faulty := range w.Faulty {
					faulty.Hang()
				}
			})
		})
		for _, faulty := range w.Faulty {
			faulty.Resume()
		}
		time.Sleep(2 * time.Second)
		if got := traces(w); got != 0 {
			w.Errorf("got %d keys and entries, want none", got)
		}
	})
}

// Programs limit the wait of Hold by its context, and cancel that context as soon as they hold the lock.
func TestEndedContextOfHoldDoesNotCostTheRetention(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		ctx, cancel := context.WithCancel(context.Background())
		retained, err := w.Locker.Hold(ctx, "job", redlatch.WithMinHold(time.Hour))
		w.Must(err)
		detached, err := w.Locker.Hold(ctx, "upload")
		w.Must(err)
		cancel()
		synctest.Wait()
		for _, faulty := range w.Faulty {
			faulty.Delay(time.Second, 0)
		}
		w.Must(retained.Release())
		_, err = detached.Detach()
		w.Must(err)
	})
}

func TestEndedContextOfHoldDoesNotShortenRelease(t *testing.T) {
	for _, names := range [][]string{{"a"}, {"a", "b"}} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			one, err := w.Locker.Hold(ctx, "job")
			w.Must(err)
			all, err := w.Locker.HoldAll(ctx, names)
			w.Must(err)
			cancel()
			for _, held := range []*redlatch.Held{one, all} {
				synctest.Wait()
				for _, faulty := range w.Faulty {
					faulty.Hang()
					time.AfterFunc(2*time.Second, faulty.Resume)
				}
				w.WantDuration(2*time.Second, func() { w.Must(held.Release()) })
			}
			synctest.Wait()
			if got := traces(w); got != 0 {
				w.Errorf("got %d keys, want none", got)
			}
		})
	}
}

// The program may exit when Release returns.
func TestReleaseAtShutdownWaitsForASlowerNode(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Delay(6*time.Millisecond, 0)
		ctx, cancel := context.WithCancel(context.Background())
		held, err := w.Locker.Hold(ctx, "job")
		w.Must(err)
		time.Sleep(time.Second)
		cancel()
		w.Must(held.Release())
		if got := traces(w); got != 0 {
			w.Errorf("got %d keys, want none", got)
		}
	})
}

// A recycled is a context that has ended, and that a framework has reused since.
type recycled struct{ context.Context }

func (recycled) Err() error    { return nil }
func (recycled) Value(any) any { return nil }

func TestReleaseAfterTheContextOfHoldWasReused(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		ctx, cancel := context.WithCancel(context.Background())
		held, err := w.Locker.Hold(recycled{ctx}, locktest.Name)
		w.Must(err)
		cancel()
		w.Must(held.Release())
		w.WantNoKeys()
	})
}

// A request is a context that a web framework reuses after the handler has returned.
type request struct {
	context.Context
	t        *testing.T
	returned atomic.Bool
}

func (r *request) use(method string) {
	if r.returned.Load() {
		r.t.Errorf("%s is called after the handler has returned", method)
	}
}

func (r *request) Deadline() (time.Time, bool) {
	r.use("Deadline")
	return r.Context.Deadline()
}

func (r *request) Done() <-chan struct{} {
	r.use("Done")
	return r.Context.Done()
}

func (r *request) Err() error {
	r.use("Err")
	return r.Context.Err()
}

// Value hides the parent from package context, as the contexts of frameworks do.
func (r *request) Value(key any) any {
	r.use("Value")
	if key != (tenantKey{}) {
		return nil
	}
	return r.Context.Value(key)
}

func TestContextIsNotReadAfterTheCall(t *testing.T) {
	for name, call := range lockingCalls {
		t.Run(name, func(t *testing.T) {
			runTenants(t, func(w *locktest.World, _ *atomic.Bool) {
				handle := func(work func()) {
					ctx, cancel := context.WithTimeout(ofTenant("a"), 500*time.Millisecond)
					defer cancel()
					r := &request{Context: ctx, t: w.T}
					call(r, w.Locker, work)
					w.Locker.Status(r, locktest.Name)
					r.returned.Store(true)
				}
				last := w.Faulty[len(w.Faulty)-1]
				handle(func() {})
				handle(func() { handle(func() {}) }) // begins a subscription
				last.FailListen(locktest.ErrDown)
				handle(last.Hang) // leaves pending releases and probes
				handle(func() {})
				time.Sleep(2 * time.Second)
				last.Resume()
				time.Sleep(2 * time.Second)
				if got := traces(w); got != 0 {
					w.Errorf("got %d keys and entries, want none", got)
				}
			})
		})
	}
}

// After the first unconfirmed release, DoAll releases its other locks in the background.
func TestHooksOfDoAllDoNotReadTheContextAfterTheCall(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var names []string
		for i := range 100 {
			names = append(names, strconv.Itoa(i))
		}
		reads := redlatch.WithHooks(func(ctx context.Context, _ redlatch.Event) { ctx.Value(tenantKey{}) })
		r := &request{Context: context.Background(), t: w.T}
		w.Must(w.Locker.DoAll(r, names, asJob(w.Faulty[0].Hang), reads))
		r.returned.Store(true)
	})
}

// A circuit breaker keeps the client's first commands from the hook for tenants. A later release would lack the tenant, and
// could delete another lock with the same value.
func TestGeneratedValueIsNotReleasedWithoutTenant(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var closed atomic.Bool
		var pools []pool.Pool
		for _, node := range w.Nodes {
			pools = append(pools, locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
				if !closed.Load() {
					return protocol.Answer{}, errors.New("the circuit breaker is open")
				}
				if ctx.Value(tenantKey{}) == nil {
					w.Errorf("%v has no tenant", req.Op)
				}
				return node.Ask(ctx, req)
			}))
		}
		l := redlatch.New(pools...).With(locktest.WithOneValue())
		w.WantErr(l.NewMutex(locktest.Name).TryLock(ofTenant("a")), redlatch.ErrNoQuorum)
		synctest.Wait()
		closed.Store(true)
		w.Must(l.NewMutex(locktest.Name).TryLock(ofTenant("b")))
		time.Sleep(2 * time.Second)
	})
}

// The keys that a client reads are known to each new Locker.
func TestNewLockerKnowsTheValuesOfItsClient(t *testing.T) {
	runTenants(t, func(w *locktest.World, open *atomic.Bool) {
		var pools []pool.Pool
		for i, faulty := range w.Faulty {
			pools = append(pools, &tenantPool{faulty, w.T, w.Nodes[i], open})
		}
		m := redlatch.New(pools...).NewMutex(locktest.Name)
		w.Must(m.Lock(ofTenant("a")))
		synctest.Wait()
		open.Store(true)
		other := redlatch.New(pools...).NewMutex(locktest.Name, redlatch.WithValue(m.Value()))
		w.WantErr(other.Unlock(ofTenant("a")), redlatch.ErrNotReleased)
		open.Store(false)
		time.Sleep(2 * time.Second)
		if got := traces(w); got != 0 {
			w.Errorf("got %d keys, want none", got)
		}
	})
}

func TestPanicOnAcquiredLeavesNoKey(t *testing.T) {
	panics := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if e.Kind == redlatch.Acquired && e.Name == locktest.Name {
			panic(e.Kind)
		}
	})
	for name, call := range lockingCalls {
		if name == "DoAll" { // its hooks can run in other goroutines, where a panic ends the program
			continue
		}
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			defer func() {
				synctest.Wait()
				if r := recover(); r != redlatch.Acquired || traces(w) != 0 {
					w.Errorf("%s: got the panic %v and %d keys, want acquired and none", name, r, traces(w))
				}
			}()
			call(w.Context(), w.Locker.With(panics), func() {})
		})
	}
}
