package guard_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

const duration = 10 * time.Second

var guarded = redlatch.WithRestartGuard(duration)

type tenantKey struct{}

// A server begins each tenant's waiting period at that tenant's first guarded request, as Redis does.
type server struct {
	*memory.Node
	since      sync.Map // maps a tenant to a time.Time; cleared by a failover
	visits     atomic.Int32
	hung       atomic.Bool
	closed     atomic.Bool
	connecting time.Duration // how long a visit needs to reach the server
	broken     bool          // a circuit breaker refuses requests before the tenant is read
}

func (s *server) quarantine(ctx context.Context, d time.Duration) error {
	if d == 0 {
		return nil
	}
	since, _ := s.since.LoadOrStore(ctx.Value(tenantKey{}), time.Now())
	if left := d - time.Since(since.(time.Time)); left > 0 {
		return protocol.Quarantined(left)
	}
	return nil
}

func (s *server) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if s.broken {
		return protocol.Answer{}, pool.ErrNotSent
	}
	if err := s.quarantine(ctx, req.Guard); err != nil {
		return protocol.Answer{}, err
	}
	return s.Node.Ask(ctx, req)
}

func (s *server) Guard(ctx context.Context, timeout time.Duration, _ string, d time.Duration) error {
	if timeout < s.connecting {
		return protocol.NoAnswer(timeout)
	}
	if s.visits.Add(1); s.hung.Load() {
		<-ctx.Done()
	}
	if s.closed.Load() {
		return fmt.Errorf("guard: %w", pool.ErrClientClosed)
	}
	return s.quarantine(ctx, d)
}

func (s *server) wantVisitsInAMinute(t *testing.T, want int32) {
	t.Helper()
	synctest.Wait()
	s.visits.Store(0)
	time.Sleep(time.Minute)
	synctest.Wait()
	if got := s.visits.Load(); got != want {
		t.Errorf("got %d visits in a minute, want %d", got, want)
	}
}

func runJob(ctx context.Context, l *redlatch.Locker) error {
	return l.Do(ctx, "job", func(context.Context) error { return nil }, guarded, redlatch.WithNoWait())
}

func TestJobRunsLongAfterAFailover(t *testing.T) {
	for name, begin := range map[string]func(context.Context, *redlatch.Locker){
		"job":   func(ctx context.Context, l *redlatch.Locker) { runJob(ctx, l) },
		"check": func(ctx context.Context, l *redlatch.Locker) { l.With(guarded).Check(ctx) },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &server{Node: memory.New(), connecting: 2 * time.Second}
			l := redlatch.New(s)
			defer l.Close(t.Context())
			for tenant := range 5 {
				begin(context.WithValue(t.Context(), tenantKey{}, tenant), l)
			}
			time.Sleep(time.Minute)
			s.wantVisitsInAMinute(t, 12)
			s.since.Clear()
			time.Sleep(duration * 3 / 2)
			for tenant := range 5 {
				if err := runJob(context.WithValue(t.Context(), tenantKey{}, tenant), l); err != nil {
					t.Errorf("after a %s, tenant %d: %v", name, tenant, err)
				}
			}
		})
	}
}

func TestNoVisitsWithoutTheGuard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{Node: memory.New()}
		l := redlatch.New(s)
		defer l.Close(t.Context())
		l.NewMutex("job").Lock(t.Context())
		l.Check(t.Context())
		s.wantVisitsInAMinute(t, 0)
	})
}

func TestNoVisitsBeforeTheTenantIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{Node: memory.New(), broken: true}
		l := redlatch.New(s)
		defer l.Close(t.Context())
		runJob(context.WithValue(t.Context(), tenantKey{}, 1), l)
		s.wantVisitsInAMinute(t, 0)
	})
}

func TestCloseEndsAVisitToAHungServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{Node: memory.New()}
		l := redlatch.New(s)
		runJob(t.Context(), l)
		s.hung.Store(true)
		s.wantVisitsInAMinute(t, 1)
		if err := l.Close(t.Context()); err != nil {
			t.Error(err)
		}
		s.wantVisitsInAMinute(t, 0)
		runtime.KeepAlive(l)
	})
}

func TestVisitsEndWithAnAbandonedLocker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{Node: memory.New()}
		l := redlatch.New(s)
		runJob(context.WithValue(t.Context(), tenantKey{}, l), l) // a value that refers to the Locker
		s.wantVisitsInAMinute(t, 12)
		runtime.KeepAlive(l)
		s.since.Clear()
		runtime.GC()
		runtime.GC()
		s.wantVisitsInAMinute(t, 0)
	})
}

func TestVisitsEndWithTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		closed, open := &server{Node: memory.New()}, &server{Node: memory.New()}
		l := redlatch.New(closed, open)
		defer l.Close(t.Context())
		runJob(t.Context(), l)
		closed.closed.Store(true)
		closed.wantVisitsInAMinute(t, 1)
		runJob(t.Context(), l)
		closed.wantVisitsInAMinute(t, 0)
		open.wantVisitsInAMinute(t, 12)
	})
}

func TestHungServerDelaysNoOtherVisit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung, other := &server{Node: memory.New()}, &server{Node: memory.New()}
		l := redlatch.New(hung, other)
		defer l.Close(t.Context())
		runJob(t.Context(), l)
		hung.hung.Store(true)
		other.wantVisitsInAMinute(t, 12)
	})
}
