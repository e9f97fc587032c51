package health_test

import (
	"testing"

	"github.com/redlatch/redlatch/internal/health"
	"github.com/redlatch/redlatch/pool"
)

// In each case, only the last served operation ends the failure.
func TestRecovery(t *testing.T) {
	reply := func(text string) error { return &pool.ServerError{Message: text} }
	for _, c := range []struct {
		failed pool.Op
		err    error
		served []pool.Op
	}{
		{pool.Extend, pool.ErrNoAnswer, []pool.Op{pool.Check}},
		{pool.Extend, reply("LOADING"), []pool.Op{pool.Release}},
		{pool.Extend, reply("NOREPLICAS"), []pool.Op{pool.Check, pool.Release, pool.Acquire}},
		{pool.Release, reply("READONLY"), []pool.Op{pool.Acquire}},
		{pool.Acquire, reply("MISCONF"), []pool.Op{pool.Extend}},
		{pool.Extend, reply("ERR upstream failure"), []pool.Op{pool.Release, pool.Acquire, pool.Release}},
		{pool.Check, reply("NOPERM"), []pool.Op{pool.Acquire, pool.Release}},
		{pool.Release, reply("NOPERM"), []pool.Op{pool.Acquire, pool.Acquire, pool.Release}},
		{pool.Acquire, reply("OOM"), []pool.Op{pool.Extend, pool.Release, pool.Acquire}},
		{pool.Acquire, reply("OOM"), []pool.Op{health.UnwritableAcquire, pool.Release, pool.Acquire}},
		{pool.Extend, reply("MISCONF"), []pool.Op{health.UnwritableAcquire, pool.Extend}},
		{pool.Acquire, pool.ErrNoAnswer, []pool.Op{health.UnwritableAcquire}},
		{pool.Acquire, health.ErrNoVote, []pool.Op{pool.Extend, pool.Release, pool.Acquire}},
	} {
		var s health.State
		for range 2 { // the first failure must not affect the second
			s.Record(c.failed, c.err)
			for i, op := range c.served {
				if s.Failure() != c.err {
					t.Errorf("%v, %v: got a recovery after %v, want it after %v", c.failed, c.err, c.served[:i], c.served)
				}
				s.Record(op, nil)
			}
			if s.Failing() {
				t.Errorf("%v, %v: got no recovery after %v", c.failed, c.err, c.served)
			}
		}
	}
}
