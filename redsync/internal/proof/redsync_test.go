package proof_test

//lint:file-ignore SA1019 Valid is deprecated as in redsync, and must keep working.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-redsync/redsync/v4/redis/redigo"
	client "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

func TestLockExtendUnlock(t *testing.T) {
	for _, n := range []int{1, 2, 3, 5} {
		inWorld(t, n, func(w *world) {
			m := w.rs.NewMutex(name)
			if m.Name() != name || m.Value() != "" || !m.Until().IsZero() {
				w.Errorf("before Lock: got the name %q, the value %q and Until %v, want only a name", m.Name(), m.Value(), m.Until())
			}
			start := time.Now()
			if err := m.Lock(); err != nil {
				w.Fatal(err)
			}
			// As in redsync, the lock is valid for the expiry minus the allowance for clock drift, with no further
			// margin.
			if got, want := m.Until().Sub(start), expiry-expiry/100; got != want {
				w.Errorf("Until is %v from now, want %v", got, want)
			}
			synctest.Wait()
			for i, node := range w.nodes {
				if got := node.Keys()[name]; got != m.Value() || len(got) != 24 {
					w.Errorf("node %d has the key %q, want %q with 24 characters", i, got, m.Value())
				}
			}
			w.wantShape(w.rs.NewMutex(name).TryLock(), map[int]string{1: "taken[0]", 2: "taken[0 1]", 3: "taken[0 1 2]", 5: "taken[0 1 2 3 4]"}[n])
			time.Sleep(time.Second)
			w.wantTrue(m.Extend())
			if got, want := m.Until().Sub(start), time.Second+expiry-expiry/100; got != want {
				w.Errorf("after Extend, Until is %v after the start, want %v", got, want)
			}
			w.wantTrue(m.Valid())
			value, until := m.Value(), m.Until()
			w.wantTrue(m.Unlock())
			synctest.Wait()
			if m.Value() != value || m.Until() != until {
				w.Error("Unlock has changed Value or Until")
			}
			for i, node := range w.nodes {
				if len(node.Keys()) > 0 {
					w.Errorf("node %d has the keys %v, want none", i, node.Keys())
				}
			}
		})
	}
}

// The type of the error depends on the number of nodes on which other clients have the key.
func TestLockErrors(t *testing.T) {
	refusal := errors.New("connection refused")
	for _, test := range []struct {
		name           string
		n              int
		taken, refused []int
		want           string
	}{
		{"one of one taken", 1, []int{0}, nil, "taken[0]"},
		{"one of one refuses", 1, nil, []int{0}, "node 0: connection refused"},
		{"one of two taken", 2, []int{1}, nil, "node taken 1"},
		{"one of two taken, one refuses", 2, []int{1}, []int{0}, "node 0: connection refused; node taken 1"},
		{"two of two taken", 2, []int{0, 1}, nil, "taken[0 1]"},
		{"two of three taken", 3, []int{0, 2}, nil, "taken[0 2]"},
		{"two of three taken, one refuses", 3, []int{0, 2}, []int{1}, "taken[0 2]"},
		{"one of three taken, one refuses", 3, []int{0}, []int{2}, "node 2: connection refused; node taken 0"},
		{"two of four taken", 4, []int{0, 3}, nil, "node taken 0; node taken 3"},
		{"three of four taken", 4, []int{0, 1, 3}, nil, "taken[0 1 3]"},
	} {
		t.Run(test.name, func(t *testing.T) {
			inWorld(t, test.n, func(w *world) {
				w.take(test.taken...)
				for _, i := range test.refused {
					w.faulty[i].Refuse(refusal)
				}
				for call, err := range map[string]error{
					"TryLock": w.rs.NewMutex(name).TryLock(),
					"Lock":    w.rs.NewMutex(name, redsync.WithTries(2)).Lock(),
				} {
					if got := shape(err); got != test.want {
						w.Errorf("%s: got %s, want %s", call, got, test.want)
					}
				}
			})
		})
	}
}

// If the lock's key holds another Redis type, such as a list, the lock counts as taken, no matter which command fails
// with WRONGTYPE.
func TestLockOfAnotherType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rs := redsync.New(&wrongType{}, &wrongType{}, &wrongType{})
		err := rs.NewMutex(name, redsync.WithTries(2)).Lock()
		if got, want := shape(err), "taken[0 1 2]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		time.Sleep(time.Hour)
	})
}

type wrongType struct {
	redis.Pool
	_ int // makes the size nonzero, so that each wrongType has its own address
}

func (*wrongType) Ask(_ context.Context, req protocol.Request) (protocol.Answer, error) {
	if req.Op == protocol.Acquire && !req.Explain {
		return protocol.Answer{State: protocol.Other}, nil
	}
	return protocol.Answer{}, &pool.ServerError{Message: "WRONGTYPE Operation against a key holding the wrong kind of value"}
}

// If the context ends before the last try, the error is equal to ErrFailed, and matches the error of the context.
func TestErrFailedAndTheContext(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.take(0, 1, 2)
		for _, test := range []struct {
			want, not error
			context   func() (context.Context, context.CancelFunc)
		}{
			{context.DeadlineExceeded, context.Canceled, func() (context.Context, context.CancelFunc) {
				return context.WithTimeout(context.Background(), time.Second)
			}},
			{context.Canceled, context.DeadlineExceeded, func() (context.Context, context.CancelFunc) {
				ctx, cancel := context.WithCancel(context.Background())
				time.AfterFunc(time.Second, cancel)
				return ctx, cancel
			}},
		} {
			ctx, cancel := test.context()
			err := w.rs.NewMutex(name).LockContext(ctx)
			cancel()
			if err != redsync.ErrFailed || !errors.Is(err, redsync.ErrFailed) {
				w.Errorf("got %v, want an error that is equal to ErrFailed", err)
			}
			if !errors.Is(err, test.want) || errors.Is(err, test.not) {
				w.Errorf("got %v, want an error that matches %v, and not %v", err, test.want, test.not)
			}
		}
		if err := redsync.ErrFailed; errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
			w.Error("ErrFailed itself matches the error of a context")
		}
	})
}

// If the context has already ended, a call that tries only once returns the context's error for each node.
func TestEndedContextInTheLastTry(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		const ended = "node 0: context canceled; node 1: context canceled; node 2: context canceled"
		w.wantShape(w.rs.NewMutex(name).TryLockContext(ctx), ended)
		w.wantShape(w.rs.NewMutex(name, redsync.WithTries(1)).LockContext(ctx), ended)
		w.wantShape(w.rs.NewMutex(name).LockContext(ctx), "ErrFailed")
		if got := w.faulty[0].Requests(); len(got) > 0 {
			w.Errorf("got the requests %v, want none", got)
		}
	})
}

// If the context ends before some nodes have answered, the error contains the context's error for each of these nodes.
func TestContextEndsBeforeSomeNodesAnswer(t *testing.T) {
	inWorld(t, 5, func(w *world) {
		w.take(0)
		w.faulty[1].Refuse(errors.New("connection refused"))
		for _, faulty := range w.faulty[2:] {
			faulty.Hang()
		}
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		w.wantShape(w.rs.NewMutex(name).TryLockContext(ctx),
			"node 1: connection refused; node 2: context deadline exceeded; node 3: context deadline exceeded; node 4: context deadline exceeded; node taken 0")
	})
}

// The context ends while a quorum hangs, before or after these nodes count as silent.
func TestEndedCallsMatchTheirContext(t *testing.T) {
	withoutResult := func(_ bool, err error) error { return err }
	for call, f := range map[string]func(context.Context, *redsync.Mutex) error{
		"Lock":    func(ctx context.Context, m *redsync.Mutex) error { return m.LockContext(ctx) },
		"TryLock": func(ctx context.Context, m *redsync.Mutex) error { return m.TryLockContext(ctx) },
		"Extend":  func(ctx context.Context, m *redsync.Mutex) error { return withoutResult(m.ExtendContext(ctx)) },
		"Unlock":  func(ctx context.Context, m *redsync.Mutex) error { return withoutResult(m.UnlockContext(ctx)) },
		"Valid":   func(ctx context.Context, m *redsync.Mutex) error { return withoutResult(m.ValidContext(ctx)) },
	} {
		for _, n := range []int{1, 3} {
			for _, after := range []time.Duration{0, 10 * time.Millisecond, time.Second} {
				for _, want := range []error{context.DeadlineExceeded, context.Canceled} {
					inWorld(t, n, func(w *world) {
						m := w.lock()
						synctest.Wait()
						for _, faulty := range w.faulty[n/2:] {
							faulty.Hang()
						}
						ctx, cancel := context.WithCancel(context.Background())
						defer cancel()
						if want == context.Canceled {
							time.AfterFunc(after, cancel)
						} else {
							ctx, cancel = context.WithTimeout(ctx, after)
							defer cancel()
						}
						if err := f(ctx, m); !errors.Is(err, want) {
							w.Errorf("%s on %d nodes, the context ends after %v: got %v, want %v", call, n, after, err, want)
						}
					})
				}
			}
		}
	}
}

// If the nodes answer only after the lock has expired, Lock returns ErrFailed.
func TestErrFailedWhenTooLate(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		for _, faulty := range w.faulty {
			faulty.Delay(0, 9*time.Millisecond)
		}
		err := w.rs.NewMutex(name, redsync.WithExpiry(10*time.Millisecond), redsync.WithTimeoutFactor(1),
			redsync.WithDriftFactor(0.5), redsync.WithTries(1)).Lock()
		if err != redsync.ErrFailed {
			w.Errorf("got %v, want ErrFailed", err)
		}
	})
}

func TestUnlockErrors(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		ok, err := w.rs.NewMutex(name).Unlock()
		if ok || !errors.Is(err, redlatch.ErrNotHeld) || !errors.Is(err, redsync.ErrLockAlreadyExpired) {
			w.Errorf("never locked: got %v, %v, want ErrNotHeld and ErrLockAlreadyExpired", ok, err)
		}

		m := w.lock()
		synctest.Wait()
		w.nodes[0].Clear()
		w.wantTrue(m.Unlock())
		_, err = m.Unlock()
		const gone = "redsync: failed to unlock, lock was already expired"
		w.wantShape(err, gone+"; "+gone+"; "+gone)

		m = w.lock(noPause)
		synctest.Wait()
		for _, node := range w.nodes {
			node.Clear()
		}
		w.take(0, 1)
		_, err = m.Unlock()
		w.wantShape(err, "taken[0 1]")
	})
}

func TestExtendErrors(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		for what, m := range map[string]*redsync.Mutex{
			"never locked":                       w.rs.NewMutex(name),
			"never locked, with SetNX on Extend": w.rs.NewMutex(name, redsync.WithSetNXOnExtend()),
		} {
			ok, err := m.Extend()
			if taken := new(redsync.ErrTaken); ok || !errors.Is(err, redlatch.ErrNotHeld) || !errors.As(err, &taken) {
				w.Errorf("%s: got %v, %v, want ErrNotHeld and ErrTaken", what, ok, err)
			}
		}

		m := w.rs.NewMutex("slow", redsync.WithExpiry(time.Second), redsync.WithTimeoutFactor(1))
		if err := m.Lock(); err != nil {
			w.Fatal(err)
		}
		for _, faulty := range w.faulty {
			faulty.Delay(0, 991*time.Millisecond)
		}
		ok, err := m.Extend()
		if ok || err != redsync.ErrExtendFailed {
			w.Errorf("too late: got %v, %v, want ErrExtendFailed", ok, err)
		}
	})
}

// Programs stop their work when Extend returns an *ErrTaken. Extend therefore returns an *ErrTaken for every lost lock.
// If the lock has expired, the error also matches ErrLockAlreadyExpired.
func TestLostLockIsTaken(t *testing.T) {
	forget := func(nodes ...int) func(*world) {
		return func(w *world) {
			for _, i := range nodes {
				w.nodes[i].Clear()
			}
		}
	}
	for _, test := range []struct {
		what    string
		nodes   int
		lose    func(*world)
		shape   string
		expired bool
	}{
		{"no key is left", 1, forget(0), "taken[0]", true},
		{"only its stand-in is left", 1, func(w *world) { forget(0)(w); time.Sleep(time.Second) }, "taken[0]", true},
		{"no key is left on three nodes", 3, forget(0, 1, 2), "taken[0 1 2]", true},
		{"a quorum has no key", 3, forget(0, 2), "taken[0 2]", true},
		{"half of the nodes have no key", 2, forget(1), "node taken 1", true},
		{"its time is over", 3, func(*world) { time.Sleep(time.Minute) }, "taken[0 1 2]", true},
		{"the next client has it", 3, func(w *world) { forget(0, 1, 2)(w); w.take(0, 1, 2) }, "taken[0 1 2]", false},
		{"the next client has a part of it", 3, func(w *world) { forget(0, 1, 2)(w); w.take(2) }, "taken[0 1 2]", true},
	} {
		t.Run(test.what, func(t *testing.T) {
			inWorld(t, test.nodes, func(w *world) {
				m := w.lock()
				synctest.Wait()
				test.lose(w)
				for call, ask := range map[string]func() (bool, error){"Extend": m.Extend, "Valid": m.Valid} {
					ok, err := ask()
					got := shape(err)
					if ok || got != test.shape {
						t.Errorf("%s: got %v, %s (%v), want %s", call, ok, got, err, test.shape)
					}
					if errors.Is(err, redsync.ErrLockAlreadyExpired) != test.expired {
						t.Errorf("%s: %v matches ErrLockAlreadyExpired: %v, want %v", call, err, !test.expired, test.expired)
					}
				}
			})
		})
	}
}

func TestValidErrors(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		if ok, err := w.rs.NewMutex(name).Valid(); ok || !errors.Is(err, redlatch.ErrNotHeld) {
			w.Errorf("never locked: got %v, %v, want ErrNotHeld", ok, err)
		}
		m := w.lock()
		synctest.Wait()
		w.nodes[0].Clear()
		w.wantTrue(m.Valid())
		w.nodes[1].Clear()
		if ok, err := m.Valid(); ok || !errors.Is(err, redsync.ErrLockAlreadyExpired) {
			w.Errorf("without keys on a majority: got %v, %v, want ErrLockAlreadyExpired", ok, err)
		}
	})
}

// A RedisError contains the error of the client library. If a node does not answer, the error matches
// context.DeadlineExceeded.
func TestRedisErrors(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		own := errors.New("NOPERM this user has no permissions")
		w.faulty[0].Refuse(&pool.ServerError{Message: own.Error(), Err: own})
		err := w.rs.NewMutex(name).TryLock()
		var failure *redsync.RedisError
		if !errors.As(err, &failure) || failure.Node != 0 || failure.Err != own {
			w.Errorf("got %v, want the error of the client library", err)
		}
		w.faulty[0].Refuse(nil)
		w.faulty[0].Hang()
		err = w.rs.NewMutex(name).TryLock()
		if !errors.As(err, &failure) || !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, pool.ErrNoAnswer) {
			w.Errorf("got %v, want DeadlineExceeded and ErrNoAnswer", err)
		}
	})
}

// Each Lock calls the function passed to WithGenValueFunc once, and returns that function's error unchanged.
func TestWithGenValueFunc(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.take(0, 1)
		made := 0
		m := w.rs.NewMutex(name, redsync.WithTries(5), redsync.WithGenValueFunc(func() (string, error) {
			made++
			return "mine", nil
		}))
		w.wantShape(m.Lock(), "taken[0 1]")
		if made != 1 || m.Value() != "" {
			w.Errorf("got %d generated values and the value %q, want 1 generated value and an empty value", made, m.Value())
		}
		want := errors.New("no entropy")
		m = w.rs.NewMutex(name, redsync.WithGenValueFunc(func() (string, error) { return "", want }))
		if err := m.Lock(); err != want {
			w.Errorf("got %v, want the error of the function", err)
		}
	})
}

// Lock waits in the queues of the nodes, unless the program generates the values of its locks. WithGenValueFunc(nil)
// restores the default.
func TestGeneratorAndQueue(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.lock()
		fixed := func() (string, error) { return "mine", nil }
		for _, test := range []struct {
			options []redsync.Option
			waits   bool
		}{
			{nil, true},
			{[]redsync.Option{redsync.WithGenValueFunc(fixed)}, false},
			{[]redsync.Option{redsync.WithGenValueFunc(fixed), redsync.WithGenValueFunc(nil)}, true},
		} {
			w.faulty[0].ClearRequests()
			if err := w.rs.NewMutex(name, append(test.options, redsync.WithTries(5))...).Lock(); !errors.Is(err, redsync.ErrFailed) {
				w.Errorf("got %v, want ErrFailed", err)
			}
			waits := slices.ContainsFunc(w.faulty[0].Requests(), func(req protocol.Request) bool { return req.Wait })
			if waits != test.waits {
				w.Errorf("with %d options, Lock waits in a queue: %v, want %v", len(test.options), waits, test.waits)
			}
		}
	})
}

func TestOptions(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.take(0, 1)
		var tries []int
		start := time.Now()
		m := w.rs.NewMutex(name, redsync.WithTries(4), redsync.WithRetryDelay(time.Hour), redsync.WithShufflePools(true),
			redsync.WithRetryDelayFunc(func(n int) time.Duration {
				tries = append(tries, n)
				return time.Second
			}), redsync.WithFailFast(true))
		w.wantShape(m.Lock(), "taken[0 1]")
		if len(tries) != 3 || tries[0] != 1 || tries[2] != 3 || time.Since(start) != 3*time.Second {
			w.Errorf("got delays after the tries %v, and %v in total; want the tries 1 to 3, and 3s", tries, time.Since(start))
		}
		for _, node := range w.nodes {
			node.Clear()
		}

		m = w.lock(redsync.WithExpiry(time.Minute), redsync.WithDriftFactor(0.5), redsync.WithRetryDelay(0))
		if got := time.Until(m.Until()); got != 30*time.Second {
			w.Errorf("the lock is valid for %v, want 30s", got)
		}
		handed := w.rs.NewMutex(name, redsync.WithValue(m.Value()))
		if handed.Value() != m.Value() {
			w.Error("WithValue has set no value")
		}
		w.wantTrue(handed.Extend())
		w.wantTrue(handed.Unlock())

		m = w.lock(redsync.WithSetNXOnExtend(), redsync.OptionFunc(func(m *redsync.Mutex) {
			if m.Name() != name {
				w.Errorf("an option received a Mutex with the name %q, want the name of the lock", m.Name())
			}
			redsync.WithExpiry(time.Hour).Apply(m)
		}), redsync.WithRedlatch(redlatch.WithDriftFactor(0)))
		if got := time.Until(m.Until()); got != time.Hour {
			w.Errorf("the lock is valid for %v, want 1h", got)
		}
		synctest.Wait()
		for _, node := range w.nodes {
			node.Clear()
		}
		w.wantTrue(m.Extend())
		w.wantTrue(m.Unlock())
	})
}

// If the configuration is invalid, every call returns an error, and sends nothing.
func TestBadConfiguration(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		good := native{w.faulty[0]}
		var none *externalPool
		mutexes := map[string]*redsync.Mutex{
			"no pools":            redsync.New().NewMutex(name),
			"not made by New":     new(redsync.Redsync).NewMutex(name),
			"nil":                 redsync.New(good, nil).NewMutex(name),
			"nil in an interface": redsync.New(none).NewMutex(name),
			"a wrapper of nil":    redsync.New(redigo.NewPool(nil)).NewMutex(name),
			"the same twice":      redsync.New(good, good).NewMutex(name),
			"nil option":          w.rs.NewMutex(name, nil),
			"no expiry":           w.rs.NewMutex(name, redsync.WithExpiry(0)),
			"drift":               w.rs.NewMutex(name, redsync.WithDriftFactor(-1)),
			"nil of redlatch":     w.rs.NewMutex(name, redsync.WithRedlatch(nil)),
		}
		client := &client.Pool{}
		mutexes["two pools over one client"] = redsync.New(redigo.NewPool(client), redigo.NewPool(client)).NewMutex(name)
		mutexes["the client of another's pool"] = redsync.New(redigo.NewPool(client), &identifiedNode{native{w.faulty[0]}, client}).NewMutex(name)
		mutexes["two pools over one value"] = redsync.New(redigo.NewPool(structClient{client}), redigo.NewPool(structClient{client})).NewMutex(name)
		for what, m := range mutexes {
			if err := m.Lock(); !errors.Is(err, redlatch.ErrConfig) || !errors.Is(err, redsync.ErrFailed) {
				w.Errorf("%s: Lock: got %v, want ErrConfig and ErrFailed", what, err)
			}
			for call, f := range map[string]func() (bool, error){"Unlock": m.Unlock, "Extend": m.Extend, "Valid": m.Valid} {
				ok, err := f()
				if ok || !errors.Is(err, redlatch.ErrConfig) || call == "Extend" && !errors.Is(err, redsync.ErrExtendFailed) {
					w.Errorf("%s: %s: got %v, %v, want ErrConfig", what, call, ok, err)
				}
			}
		}
		if got := w.faulty[0].Requests(); len(got) > 0 {
			w.Errorf("got the requests %v, want none", got)
		}
	})
}

// If an option is out of range, calls that do not need the option still work, as with redsync.
func TestOptionsOutOfRange(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		for what, option := range map[string]redsync.Option{
			"nil delay":         redsync.WithRetryDelayFunc(nil),
			"nil generator":     redsync.WithGenValueFunc(nil),
			"timeout factor 0":  redsync.WithTimeoutFactor(0),
			"timeout factor -1": redsync.WithTimeoutFactor(-1),
			"timeout factor 2":  redsync.WithTimeoutFactor(2),
			"no tries":          redsync.WithTries(0),
		} {
			w.wantTrue(w.rs.NewMutex(name, redsync.WithValue(w.lock().Value()), option).Unlock())
			m := w.rs.NewMutex(name, option)
			if err := m.TryLock(); err != nil {
				w.Errorf("%s: TryLock: %v", what, err)
			}
			w.wantTrue(m.Unlock())
			if what == "no tries" {
				if err := m.Lock(); !errors.Is(err, redsync.ErrFailed) || !errors.Is(err, redlatch.ErrConfig) {
					w.Errorf("%s: Lock: got %v, want ErrFailed and ErrConfig", what, err)
				}
				continue
			}
			w.take(0)
			time.AfterFunc(time.Second, w.nodes[0].Clear)
			if err := m.Lock(); err != nil {
				w.Errorf("%s: Lock: %v", what, err)
			}
			w.wantTrue(m.Unlock())
		}

		// Some programs create a second Mutex with an expiry of 0, only to release a lock that the first Mutex
		// acquired.
		for _, option := range []redsync.Option{redsync.WithExpiry(0), redsync.WithDriftFactor(-1)} {
			m := w.rs.NewMutex(name, redsync.WithValue(w.lock().Value()), option)
			w.wantTrue(m.Valid())
			if ok, err := m.Extend(); ok || !errors.Is(err, redlatch.ErrConfig) {
				w.Errorf("Extend: got %v, %v, want ErrConfig", ok, err)
			}
			w.wantTrue(m.Unlock())
			if err := m.Lock(); !errors.Is(err, redsync.ErrFailed) || !errors.Is(err, redlatch.ErrConfig) {
				w.Errorf("Lock: got %v, want ErrFailed and ErrConfig", err)
			}
		}
	})
}

// If a call fails without sending anything, its error begins with the text of redsync's error, and names the reason
// only once.
func TestTextOfUnsentErrors(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		bad, m := redsync.New().NewMutex(name), w.rs.NewMutex(name)
		const config = "bad configuration: New was called without a pool: pass at least one"
		_, badExtend := bad.Extend()
		_, extend := m.Extend()
		_, unlock := m.Unlock()
		for err, want := range map[error]string{
			bad.Lock():    "redsync: failed to acquire lock: " + config,
			bad.TryLock(): "redsync: failed to acquire lock: " + config,
			badExtend:     "redsync: failed to extend lock: " + config,
			extend:        "lock not held: this mutex has not acquired it, or has released it",
			unlock:        "redsync: failed to unlock, lock was already expired: not locked by this mutex",
		} {
			if err.Error() != want {
				w.Errorf("got %q, want %q", err, want)
			}
		}
	})
}

// An identifiedNode is a node whose ID method returns its client, as the nodes of the real drivers do.
type identifiedNode struct {
	native
	client *client.Pool
}

func (k *identifiedNode) ID() any { return k.client }

// structClient is a client whose type is a struct.
type structClient struct{ *client.Pool }

// Two pools of an unknown type count as different nodes, even if their contents look the same.
func TestPoolsOfUnknownTypesAreDifferent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rs := redsync.New(&wrapper{}, &wrapper{&externalPool{node: memory.New()}}, &wrapper{&externalPool{node: memory.New()}})
		if err := rs.NewMutex(name).TryLock(); errors.Is(err, redlatch.ErrConfig) {
			t.Error(err)
		}
		time.Sleep(time.Hour)
	})
}

// A Mutex m and m.Redlatch() share one lock.
func TestRedlatch(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		m := w.lock()
		other := w.rs.Redlatch().NewMutex(name)
		if err := other.TryLock(w.Context()); !errors.Is(err, redlatch.ErrTaken) {
			w.Errorf("TryLock of the Locker: got %v, want ErrTaken", err)
		}
		if m.Redlatch().Value() != m.Value() || m.Redlatch().Until() != m.Until() {
			w.Error("Value or Until of the two Mutexes differ")
		}
		if err := m.Redlatch().Unlock(w.Context()); err != nil {
			w.Error(err)
		}
		if err := m.Redlatch().Lock(w.Context()); err != nil {
			w.Error(err)
		}
		w.wantTrue(m.Unlock())
	})
}

func TestNilContext(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.rs.NewMutex(name)
		var none context.Context
		if err := m.LockContext(none); err != nil {
			w.Error(err)
		}
		w.wantTrue(m.ExtendContext(none))
		w.wantTrue(m.ValidContext(none))
		w.wantTrue(m.UnlockContext(none))
		if err := m.TryLockContext(none); err != nil {
			w.Error(err)
		}
		w.wantTrue(m.Unlock())
	})
}

var _ redis.Pool = native{protocoltest.Wrap(memory.New())}

// Programs use the zero value of Mutex in their tests, so it must work without a server.
func TestZeroMutex(t *testing.T) {
	var m redsync.Mutex
	if m.Name() != "" || m.Value() != "" || !m.Until().IsZero() {
		t.Errorf("got name %q, value %q, until %v", m.Name(), m.Value(), m.Until())
	}
	for what, call := range map[string]func() (bool, error){"Unlock": m.Unlock, "Valid": m.Valid} {
		if ok, err := call(); !ok || err != nil {
			t.Errorf("%s: got %v, %v, want true", what, ok, err)
		}
	}
	if ok, err := m.Extend(); ok || !errors.Is(err, redsync.ErrExtendFailed) {
		t.Errorf("Extend: got %v, %v, want ErrExtendFailed", ok, err)
	}
	native := func() error { return m.Redlatch().Lock(t.Context()) }
	for what, call := range map[string]func() error{"Lock": m.Lock, "TryLock": m.TryLock, "Redlatch": native} {
		if err := call(); !errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("%s: got %v, want ErrConfig", what, err)
		}
	}
	redsync.WithTries(1).Apply(&m)
	redsync.WithExpiry(time.Second).Apply(&m)
}

// Programs are allowed to apply options to a Mutex that they have already used.
func TestOptionsAppliedLater(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.rs.NewMutex(name)
		made := 0
		redsync.WithGenValueFunc(func() (string, error) { made++; return "constant", nil }).Apply(m)
		redsync.WithTries(3).Apply(m)
		redsync.WithExpiry(time.Minute).Apply(m)
		w.take(0)
		w.wantShape(m.Lock(), "taken[0]")
		if made != 1 {
			w.Errorf("%d values were generated, want 1", made)
		}
		w.nodes[0].Clear()
		if err := m.Lock(); err != nil {
			w.Fatal(err)
		}
		redsync.WithExpiry(time.Second).Apply(m)
		start := time.Now()
		w.wantTrue(m.Extend())
		if got := m.Until().Sub(start); got != 990*time.Millisecond {
			w.Errorf("the lock is valid for %v, want 990ms", got)
		}
		w.wantTrue(m.Unlock())
	})
}

// If an option is given twice, the later one applies, even if the earlier one is invalid.
func TestOptionGivenTwice(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.lock(redsync.WithTries(0), redsync.WithTimeoutFactor(0), redsync.WithRetryDelayFunc(nil), redsync.WithGenValueFunc(nil),
			redsync.WithTries(1), redsync.WithTimeoutFactor(1), redsync.WithRetryDelay(0), constant)
	})
}

// By default, a call waits for the only node for the expiry, from 3 to 30 s.
func TestDefaultTimeout(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.faulty[0].Hang()
		for expiry, want := range map[time.Duration]time.Duration{
			10 * time.Millisecond: 3 * time.Second,
			8 * time.Second:       8 * time.Second,
			time.Minute:           30 * time.Second,
		} {
			start := time.Now()
			if err := w.rs.NewMutex(name, redsync.WithExpiry(expiry)).TryLock(); err == nil || time.Since(start) != want {
				w.Errorf("with an expiry of %v: got %v after %v, want an error after %v", expiry, err, time.Since(start), want)
			}
		}
	})
}

// A RedisError contains the error that the client library has returned.
func TestNodeErrorsAreTheClients(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		dial := &net.OpError{Op: "dial", Err: errors.New("connection refused")}
		for _, c := range []struct{ err, want error }{
			{protocol.NotSent(dial), dial},
			{&pool.ServerError{Message: "NOPERM", Err: dial}, dial},
			{driver.Closed(io.EOF), io.EOF},
			{fmt.Errorf("%w; the retry failed: %v", driver.Closed(io.EOF), dial), io.EOF},
		} {
			w.faulty[0].Refuse(c.err)
			var failure *redsync.RedisError
			if err := w.rs.NewMutex(name).TryLock(); !errors.As(err, &failure) || failure.Err != c.want {
				w.Errorf("%v: got %v, want %v", c.err, err, c.want)
			}
		}
	})
}
