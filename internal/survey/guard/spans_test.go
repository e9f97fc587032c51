package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

const scopes = 100

// runInEachScope returns the number of jobs that fail.
func runInEachScope(t *testing.T, l *redlatch.Locker) (failed int) {
	for tenant := range scopes {
		if runJob(context.WithValue(t.Context(), tenantKey{}, tenant), l) != nil {
			failed++
		}
	}
	return failed
}

// The spans of a trace look like tenants, so a client can have many scopes.
func TestEachScopeIsAskedOnceAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{Node: memory.New()}
		l := redlatch.New(s)
		defer l.Close(t.Context())
		runInEachScope(t, l)
		time.Sleep(time.Minute + time.Second)
		s.since.Clear()
		s.wantVisitsInAMinute(t, 12+scopes-1)
	})
}

func TestSecondLossDuringTheWaitingPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{Node: memory.New()}
		l := redlatch.New(s)
		defer l.Close(t.Context())
		runInEachScope(t, l)
		time.Sleep(duration/2 + time.Millisecond) // just after the first visit
		s.since.Clear()
		time.Sleep(duration * 3 / 2)
		if failed := runInEachScope(t, l); failed > 0 {
			t.Errorf("got %d failed jobs, want 0", failed)
		}
	})
}
