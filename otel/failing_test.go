package otel_test

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

var errNoReplicas = &pool.ServerError{Message: "NOREPLICAS Not enough good replicas to write."}

// request tries to acquire and release a lock. All servers answer before the release.
func (w *world) request(locker *redlatch.Locker) {
	work := func(context.Context) error { time.Sleep(time.Millisecond); return nil }
	locker.Do(w.Context(), "a", work, w.hooks, redlatch.WithNoWait())
	time.Sleep(time.Minute) // pending releases end
}

func (w *world) wantFailing(want string) {
	w.Helper()
	if got := w.series()["node.failing{node=0}"]; got != want {
		w.Errorf("got %q failing servers, want %s", got, want)
	}
}

func TestFailingWithALockerForEachRequest(t *testing.T) {
	for _, count := range []int{1, 3} {
		inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
			server := pooltest.Wrap(memory.New())
			pools := []pool.Pool{server, memory.New(), memory.New()}[:count]
			server.Refuse(errNoReplicas)
			var requests sync.WaitGroup
			for range 10 {
				requests.Go(func() { w.request(redlatch.New(pools...)) })
			}
			requests.Wait()
			w.wantFailing("1")
			runtime.GC()
			w.request(w.locker) // another server with the same index works
			w.wantFailing("1")
			server.Refuse(nil)
			w.request(redlatch.New(pools...))
			w.wantFailing("0")
		})
	}
}

// A Locker that has missed a recovery has no event for the next outage. The gauge still shows that outage.
func TestFailingWithAnIdleLocker(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		server := pooltest.Wrap(memory.New())
		newLocker := func(kinds *[]redlatch.EventKind) *redlatch.Locker {
			return redlatch.New(server).With(redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				if e.Kind == redlatch.NodeFailed || e.Kind == redlatch.NodeRecovered {
					*kinds = append(*kinds, e.Kind)
				}
			}))
		}
		var events [2][]redlatch.EventKind
		idle, busy := newLocker(&events[0]), newLocker(&events[1])
		for _, step := range []struct {
			err    error
			locker *redlatch.Locker
			want   string
		}{
			{errNoReplicas, idle, "1"},
			{errNoReplicas, busy, "1"},
			{nil, busy, "0"},
			{errNoReplicas, idle, "1"},
			{nil, busy, "0"},
			{nil, idle, "0"},
		} {
			server.Refuse(step.err)
			w.request(step.locker)
			w.wantFailing(step.want)
		}
		want := []redlatch.EventKind{redlatch.NodeFailed, redlatch.NodeRecovered}
		for _, got := range events {
			if !slices.Equal(got, want) {
				w.Errorf("got the events %v, want %v for each Locker", got, want)
			}
		}
	})
}

func TestFailingForgetsADiscardedClient(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		server := pooltest.Wrap(memory.New())
		server.Refuse(errNoReplicas)
		w.request(redlatch.New(server))
		w.wantFailing("1")
		runtime.KeepAlive(server)
		for i := 0; i < 1000 && w.series()["node.failing{node=0}"] != "0"; i++ {
			runtime.GC()
			w.request(w.locker)
		}
		w.wantFailing("0")
	})
}

func TestFailingWithForwardedEvents(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		w.hook(context.Background(), redlatch.Event{Kind: redlatch.NodeFailed, Err: errNoReplicas})
		w.wantFailing("1")
		w.hook(context.Background(), redlatch.Event{Kind: redlatch.NodeRecovered})
		w.wantFailing("0")
	})
}
