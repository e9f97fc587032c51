package health_test

import (
	"testing"

	"github.com/redlatch/redlatch/internal/health"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// In each case, only the last served operation ends the failure.
func TestRecovery(t *testing.T) {
	reply := func(text string) error { return &pool.ServerError{Message: text} }
	for _, c := range []struct {
		failed protocol.Op
		err    error
		served []protocol.Op
	}{
		{protocol.Extend, pool.ErrNoAnswer, []protocol.Op{protocol.Check}},
		{protocol.Extend, reply("LOADING"), []protocol.Op{protocol.Release}},
		{protocol.Extend, reply("NOREPLICAS"), []protocol.Op{protocol.Check, protocol.Release, protocol.Acquire}},
		{protocol.Release, reply("READONLY"), []protocol.Op{protocol.Acquire}},
		{protocol.Acquire, reply("MISCONF"), []protocol.Op{protocol.Extend}},
		{protocol.Extend, reply("ERR upstream failure"), []protocol.Op{protocol.Release, protocol.Acquire, protocol.Release}},
		{protocol.Check, reply("NOPERM"), []protocol.Op{protocol.Acquire, protocol.Release}},
		{protocol.Release, reply("NOPERM"), []protocol.Op{protocol.Acquire, protocol.Acquire, protocol.Release}},
		{protocol.Acquire, reply("OOM"), []protocol.Op{protocol.Extend, protocol.Release, protocol.Acquire}},
		{protocol.Acquire, reply("OOM"), []protocol.Op{health.UnwritableAcquire, protocol.Release, protocol.Acquire}},
		{protocol.Extend, reply("MISCONF"), []protocol.Op{health.UnwritableAcquire, protocol.Extend}},
		{protocol.Acquire, pool.ErrNoAnswer, []protocol.Op{health.UnwritableAcquire}},
		{protocol.Acquire, health.ErrNoVote, []protocol.Op{protocol.Extend, protocol.Release, protocol.Acquire}},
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
