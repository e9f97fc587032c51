package driver_test

import (
	"context"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

func TestRecoveryReloadsAtALimitedRate(t *testing.T) {
	for name, test := range map[string]struct {
		err    error
		detour bool
		want   int32
	}{
		"an answer":        {nil, false, 0},
		"a refusal":        {&pool.ServerError{Message: "NOPERM"}, false, 0},
		"a cancelled call": {context.Canceled, false, 0},
		"a silent master":  {nil, true, 10},
		"a dead master":    {protocol.NotSent(syscall.ECONNREFUSED), false, 10},
		"a timeout":        {protocol.NoAnswer(time.Second), false, 10},
		"a cut-off master": {&pool.ServerError{Message: "CLUSTERDOWN The cluster is down"}, false, 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			var reloads atomic.Int32
			r := driver.Recovery{Reload: func(context.Context) { reloads.Add(1) }}
			r.Share(new(driver.State))
			for range 1400 {
				r.Ask(t.Context(), protocol.Request{Detour: test.detour}, func(context.Context, protocol.Request) (protocol.Answer, error) {
					return protocol.Answer{}, test.err
				})
				time.Sleep(7 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			if got := reloads.Load(); got != test.want {
				t.Errorf("%s: got %d reloads in 10 s, want %d", name, got, test.want)
			}
		})
	}
}

// A deadMaster is a client whose server refuses connections.
type deadMaster struct{}

func (deadMaster) Idle() int { return 0 }

func (deadMaster) Do(context.Context, time.Duration, ...any) (any, bool, error) {
	return nil, false, protocol.NotSent(syscall.ECONNREFUSED)
}

func TestVisitOfTheGuardReloadsSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reloads atomic.Int32
		n := driver.NewNode(nil, nil, new(driver.State), deadMaster{})
		n.Recovery.Reload = func(context.Context) { reloads.Add(1) }
		err := n.Guard(t.Context(), time.Second, "", time.Minute)
		synctest.Wait()
		if err == nil || reloads.Load() != 1 {
			t.Errorf("got %v and %d reloads, want an error and 1", err, reloads.Load())
		}
	})
}
