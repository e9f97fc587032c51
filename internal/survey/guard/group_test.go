package guard_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestLockersOverOneClientShareTheVisits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{Node: memory.New()}
		var lockers []*redlatch.Locker
		for range 20 {
			l := redlatch.New(s)
			runJob(t.Context(), l)
			lockers = append(lockers, l)
		}
		for _, l := range lockers {
			s.wantVisitsInAMinute(t, 12)
			l.Close(t.Context())
			l.Close(t.Context())
		}
		s.wantVisitsInAMinute(t, 0)
		l := redlatch.New(s)
		defer l.Close(t.Context())
		runJob(t.Context(), l)
		s.wantVisitsInAMinute(t, 12)
	})
}

func TestVisitsKeepTheirPaceWithALockerForEachRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{Node: memory.New()}
		previous := redlatch.New(s)
		for range 20 {
			l := redlatch.New(s)
			runJob(t.Context(), l)
			previous.Close(t.Context())
			previous = l
			time.Sleep(3 * time.Second)
			synctest.Wait()
		}
		previous.Close(t.Context())
		if got := s.visits.Load(); got != 12 {
			t.Errorf("got %d visits in a minute, want 12", got)
		}
	})
}

// Each bubble leaves its Locker open, and its clock ahead of the next bubble's.
func TestLockersInDifferentBubblesShareAClient(t *testing.T) {
	s := &server{Node: memory.New()}
	var lockers []*redlatch.Locker
	for _, guard := range []time.Duration{time.Minute, duration, duration} {
		synctest.Test(t, func(t *testing.T) {
			l := redlatch.New(s).With(redlatch.WithRestartGuard(guard))
			lockers = append(lockers, l)
			l.Check(t.Context())
			s.wantVisitsInAMinute(t, int32(2*time.Minute/guard))
			time.Sleep(time.Hour)
		})
	}
	runtime.KeepAlive(lockers)
}

// A wrapper has a record of the guard for itself, as with a key prefix, but shares its connections.
type wrapper struct {
	*server
	client *memory.Node
}

func (w wrapper) ID() any           { return w.server }
func (w wrapper) SharedClient() any { return w.client }

func TestEachWrapperIsVisitedAfterAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, ctx := memory.New(), context.Background()
		lockers := make(map[*server]*redlatch.Locker)
		for range 3 {
			s := &server{Node: memory.New()}
			lockers[s] = redlatch.New(wrapper{s, client})
			defer lockers[s].Close(ctx)
			runJob(ctx, lockers[s])
			s.since.Clear()
		}
		time.Sleep(2 * duration)
		for _, l := range lockers {
			if err := runJob(ctx, l); err != nil {
				t.Error(err)
			}
		}
	})
}
