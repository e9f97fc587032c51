package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// obstacles contains states of the nodes that keep a call busy. Each node is a millisecond away.
var obstacles = map[string]func(w *locktest.World){
	"taken": func(w *locktest.World) {
		w.Take(w.All()...)
		store(w, protocol.PermitKey(locktest.Name, 1), "another", time.Hour, w.All()...)
	},
	"taken beside a slow name": func(w *locktest.World) {
		w.Take(w.All()...)
		var pools []pool.Pool
		for _, f := range w.Faulty {
			pools = append(pools, locktest.PoolFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
				if req.Name == "z" {
					time.Sleep(20 * time.Millisecond)
				}
				return f.Ask(ctx, req)
			}))
		}
		w.Locker = redlatch.New(pools...)
	},
	"split": func(w *locktest.World) {
		for i := range w.Nodes {
			store(w, locktest.Name, fmt.Sprint(i), time.Hour, i)
		}
		w.Faulty[0].Delay(0, 5*time.Millisecond)
	},
	"guarded": func(w *locktest.World) { w.Locker = w.Locker.With(redlatch.WithRestartGuard(time.Hour)) },
	"hung":    func(w *locktest.World) { eachNode(w, func(i int) { w.Faulty[i].Hang() }) },
	"refused": func(w *locktest.World) { eachNode(w, func(i int) { w.Faulty[i].Refuse(io.EOF) }) },
}

func eachNode(w *locktest.World, f func(i int)) {
	for i := range w.Nodes {
		f(i)
	}
}

// eachEnd runs the call with contexts that end in each phase of a call, by a deadline or by a cancellation with a cause.
// If the context has ended before a hook learns of the failure, the error must match the error of the context.
func eachEnd(w *locktest.World, call func(ctx context.Context, l *redlatch.Locker) error) {
	for after := 700 * time.Microsecond; after < 40*time.Millisecond; after *= 2 {
		for _, want := range []error{context.DeadlineExceeded, context.Canceled} {
			ctx, cancel := endingWith(want, after)
			failedEarlier := false
			err := call(ctx, w.Locker.With(redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				if e.Kind == redlatch.AcquireFailed {
					failedEarlier = ctx.Err() == nil
				}
			})))
			if err != nil && ctx.Err() != nil && !failedEarlier && !errors.Is(err, want) {
				w.Fatalf("the context ends after %v: got %q, want %q", after, err, want)
			}
			cancel()
		}
	}
}

// endingWith returns a context that ends with the given error after the duration d.
func endingWith(err error, d time.Duration) (context.Context, func()) {
	if err == context.DeadlineExceeded {
		return context.WithTimeout(context.Background(), d)
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	timer := time.AfterFunc(d, func() { cancel(errors.New("shutting down")) })
	return ctx, func() { timer.Stop() }
}

func TestEndedAcquireMatchesItsContext(t *testing.T) {
	limits := map[string]time.Duration{"no wait": 0, "short wait": 10 * time.Millisecond, "long wait": time.Hour}
	for name, obstruct := range obstacles {
		for wait, limit := range limits {
			t.Run(name+"/"+wait, func(t *testing.T) {
				eachLockingCall(t, func(w *locktest.World, call lockingCall) {
					eachNode(w, func(i int) { w.Faulty[i].Delay(time.Millisecond, 0) })
					obstruct(w)
					eachEnd(w, func(ctx context.Context, l *redlatch.Locker) error {
						return call(ctx, l.With(redlatch.WithMaxWait(limit)), func() {})
					})
				})
			})
		}
	}
}

func TestOtherEndedCallsMatchTheirContext(t *testing.T) {
	calls := map[string]func(ctx context.Context, m *redlatch.Mutex, l *redlatch.Locker) error{
		"Extend": func(ctx context.Context, m *redlatch.Mutex, _ *redlatch.Locker) error { return m.Extend(ctx) },
		"Unlock": func(ctx context.Context, m *redlatch.Mutex, _ *redlatch.Locker) error { return m.Unlock(ctx) },
		"takeover": func(ctx context.Context, m *redlatch.Mutex, l *redlatch.Locker) error {
			return l.Do(ctx, m.Name(), nothing, redlatch.WithValue(m.Value()))
		},
		"HoldAll": func(ctx context.Context, _ *redlatch.Mutex, l *redlatch.Locker) error {
			_, err := l.HoldAll(ctx, abc)
			return err
		},
	}
	for name, observe := range observers {
		calls[name] = func(ctx context.Context, _ *redlatch.Mutex, l *redlatch.Locker) error {
			_, err := observe(ctx, l)
			return err
		}
	}
	for name, call := range calls {
		for driver, run := range locktest.Drivers {
			t.Run(name+"/"+driver, func(t *testing.T) {
				for _, n := range []int{1, 3} {
					run(t, n, func(w *locktest.World) {
						m := w.Lock(redlatch.WithExpiry(time.Hour))
						for _, f := range w.Faulty[n/2:] {
							f.Hang()
						}
						eachEnd(w, func(ctx context.Context, l *redlatch.Locker) error { return call(ctx, m, l) })
					})
				}
			})
		}
	}
}

// Lead would begin a new election, but its context ends while the function of the former leader still runs.
func TestInterruptedLeadMatchesItsContext(t *testing.T) {
	for _, end := range []error{context.DeadlineExceeded, context.Canceled} {
		for _, reason := range []error{redlatch.ErrLost, redlatch.ErrMaxHold} {
			locktest.Run(t, 1, func(w *locktest.World) {
				ctx, cancel := endingWith(end, time.Minute)
				defer cancel()
				w.WantErr(w.Locker.Lead(ctx, locktest.Name, asJob(func() {
					if reason == redlatch.ErrLost {
						w.LoseData(w.Nodes)
					}
					<-ctx.Done()
				}), redlatch.WithMaxHold(30*time.Second)), end, reason)
			})
		}
	}
}

// The context ends while the call waits for a hung quorum to retain the lock of a periodic job.
func TestEndedRetentionMatchesItsContext(t *testing.T) {
	for _, name := range []string{"Do", "Lead", "DoAll", "permit"} {
		for _, end := range []error{context.DeadlineExceeded, context.Canceled} {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				ctx, cancel := endingWith(end, time.Second)
				defer cancel()
				hang := func() { eachNode(w, func(i int) { w.Faulty[i].Hang() }) }
				w.WantErr(lockingCalls[name](ctx, w.Locker.With(redlatch.WithMinHold(time.Minute)), hang), redlatch.ErrNotRetained, end)
			})
		}
	}
}

// A caller that received an error would repeat the work.
func TestFinishedWorkIsNoErrorAfterTheContext(t *testing.T) {
	eachLockingCall(t, func(w *locktest.World, call lockingCall) {
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		w.Must(call(ctx, w.Locker, cancel))
	})
}

// One name is taken, and the context ends before another name is granted. The error keeps its other meanings.
func TestEndedCallStillMatchesErrTaken(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Delay(time.Millisecond, 0) // so that the call asks for both names before it receives an answer
		obstacles["taken beside a slow name"](w)
		ctx, cancel := context.WithTimeout(w.Context(), 10*time.Millisecond)
		defer cancel()
		err := lockingCalls["DoAll"](ctx, w.Locker, func() {})
		w.WantErr(err, context.DeadlineExceeded, redlatch.ErrTaken)
		if node := new(redlatch.NodeError); !errors.As(err, &node) {
			w.Errorf("got %q, want a NodeError", err)
		}
	})
}

// A hastyNode ends a scan just before the deadline's own timer fires, like a connection with that deadline.
type hastyNode struct{ *memory.Node }

func (hastyNode) Scan(ctx context.Context, _ protocol.Request, _ func([]protocol.Entry)) error {
	end, _ := ctx.Deadline()
	time.Sleep(time.Until(end))
	return os.ErrDeadlineExceeded
}

// A lateContext ends a millisecond after its deadline.
type lateContext struct{ context.Context }

func (c lateContext) Deadline() (time.Time, bool) {
	end, ok := c.Context.Deadline()
	return end.Add(-time.Millisecond), ok
}

func TestListMatchesADeadlineThatTheClientNoticesFirst(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		_, err := observers["List"](lateContext{ctx}, redlatch.New(hastyNode{w.Nodes[0]}))
		w.WantErr(err, context.DeadlineExceeded)
	})
}
