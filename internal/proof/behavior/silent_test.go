package behavior_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// acquiringCalls contains each way to acquire a lock.
var acquiringCalls = map[string]func(ctx context.Context, l *redlatch.Locker) error{
	"TryLock": func(ctx context.Context, l *redlatch.Locker) error { return l.NewMutex(locktest.Name).TryLock(ctx) },
	"Lock":    func(ctx context.Context, l *redlatch.Locker) error { return l.NewMutex(locktest.Name).Lock(ctx) },
	"polling": func(ctx context.Context, l *redlatch.Locker) error {
		return l.NewMutex(locktest.Name, locktest.WithOneValue()).Lock(ctx)
	},
	"permit": func(ctx context.Context, l *redlatch.Locker) error {
		return l.NewMutex(locktest.Name, redlatch.WithPermits(2)).Lock(ctx)
	},
	"DoAll": func(ctx context.Context, l *redlatch.Locker) error {
		return l.DoAll(ctx, []string{locktest.Name, "other"}, func(context.Context) error { return nil })
	},
}

// withHungServers runs f on one server and on three, with both kinds of drivers. The function hang makes all servers hang.
func withHungServers(t *testing.T, f func(w *locktest.World, hang func(), events *locktest.Recorder)) {
	for _, run := range locktest.Drivers {
		for _, n := range []int{1, 3} {
			run(t, n, func(w *locktest.World) {
				var events locktest.Recorder
				w.Locker = w.Locker.With(redlatch.WithHooks(events.Hook))
				f(w, func() {
					synctest.Wait()
					for _, faulty := range w.Faulty {
						faulty.Hang()
					}
				}, &events)
			})
		}
	}
}

// within calls f with a context that has the given timeout.
func within(w *locktest.World, timeout time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(w.Context(), timeout)
	defer cancel()
	return f(ctx)
}

// wantSilence checks that the error and the events name a hung server.
func wantSilence(w *locktest.World, err error, events *locktest.Recorder, reason error) {
	w.Helper()
	var named *redlatch.NodeError
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, reason) || !errors.As(err, &named) || !errors.Is(named, pool.ErrNoAnswer) {
		w.Errorf("%d servers: got %v, want the context's error, %v and a server without an answer", len(w.Nodes), err, reason)
	}
	if events != nil && !slices.Contains(events.TakeKinds(), redlatch.NodeFailed) {
		w.Errorf("%d servers: the hooks have not received NodeFailed", len(w.Nodes))
	}
}

func TestHungServerIsReportedAtTheDeadline(t *testing.T) {
	for name, call := range acquiringCalls {
		t.Run(name, func(t *testing.T) {
			withHungServers(t, func(w *locktest.World, hang func(), events *locktest.Recorder) {
				hang()
				err := within(w, time.Second, func(ctx context.Context) error { return call(ctx, w.Locker) })
				wantSilence(w, err, events, redlatch.ErrNoQuorum)
			})
		})
	}
}

// A single short call says nothing about the server. Many of them in a row do.
func TestHungServerIsReportedToShortCalls(t *testing.T) {
	for name, call := range acquiringCalls {
		t.Run(name, func(t *testing.T) {
			withHungServers(t, func(w *locktest.World, hang func(), events *locktest.Recorder) {
				limit := locktest.NodeTimeout * 3 / 4
				short := func() error {
					return within(w, limit, func(ctx context.Context) error { return call(ctx, w.Locker) })
				}
				hang()
				if err := short(); errors.Is(err, redlatch.ErrNoQuorum) || slices.Contains(events.TakeKinds(), redlatch.NodeFailed) {
					w.Errorf("the first call has reported the server: %v", err)
				}
				wantSilence(w, short(), events, redlatch.ErrNoQuorum)
			})
		})
	}
}

// The servers hang while the calls wait. Only the first call has a request under way.
func TestHungServerIsReportedToWaitingCalls(t *testing.T) {
	withHungServers(t, func(w *locktest.World, hang func(), events *locktest.Recorder) {
		w.Take(w.All()...)
		var calls sync.WaitGroup
		for _, timeout := range []time.Duration{2 * time.Second, 1500 * time.Millisecond} {
			calls.Go(func() { wantSilence(w, within(w, timeout, w.NewMutex().Lock), nil, redlatch.ErrNoQuorum) })
			time.Sleep(10 * time.Millisecond)
		}
		hang()
		calls.Wait()
		if !slices.Contains(events.TakeKinds(), redlatch.NodeFailed) {
			w.Error("the hooks have not received NodeFailed")
		}
	})
}

func TestHungServerIsReportedToOtherCalls(t *testing.T) {
	withHungServers(t, func(w *locktest.World, hang func(), events *locktest.Recorder) {
		m := w.Lock()
		hang()
		wantSilence(w, within(w, time.Second, m.Extend), events, redlatch.ErrNoQuorum)
		wantSilence(w, within(w, time.Second, m.Unlock), nil, redlatch.ErrNotReleased)
	})
	withHungServers(t, func(w *locktest.World, hang func(), _ *locktest.Recorder) {
		hang()
		wantSilence(w, within(w, time.Second, func(ctx context.Context) error {
			_, err := w.Locker.Status(ctx, locktest.Name)
			return err
		}), nil, redlatch.ErrNoQuorum)
	})
}

// The try for "b" fails after 3 s. The context ends while the call releases "c", before it can wait for "b".
func TestDoAllNamesAServerThatHangsHalfway(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		start := time.Now()
		w.Faulty[0].Hang()
		defer w.Faulty[0].Resume()
		l := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if req.Name != "b" && time.Since(start) == 0 {
				return w.Nodes[0].Ask(ctx, req)
			}
			return w.Faulty[0].Ask(ctx, req)
		}))
		ctx, cancel := context.WithTimeout(w.Context(), 5*time.Second)
		defer cancel()
		err := l.DoAll(ctx, []string{"a", "b", "c"}, func(context.Context) error { return nil })
		w.WantErr(err, context.DeadlineExceeded)
		w.WantErr(err, redlatch.ErrNoQuorum)
		w.WantErr(err, pool.ErrNoAnswer)
	})
}
