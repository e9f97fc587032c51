package scripts

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// wantsDryRun checks that a dry run of req returns the expected error and changes no keys.
func (w *world) wantsDryRun(want string, req protocol.Request) {
	w.Helper()
	before := fmt.Sprint(w.Keys())
	if got := fmt.Sprint(w.node.DryRun(context.Background(), req)); got != want {
		w.Errorf("dry run: got %q, want %q", got, want)
	}
	if after := fmt.Sprint(w.Keys()); after != before {
		w.Errorf("the dry run has changed %s to %s", before, after)
	}
}

// A dry run reports every required command that the Redis user is not allowed to run. The report is the same whether or
// not the lock is held.
func TestDryRunReportsDeniedCommands(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		lock := request(protocol.Acquire, "other")
		queue, fence := lock, lock
		queue.Wait, fence.Fenced = true, true
		wants := func(req protocol.Request, commands ...string) {
			t.Helper()
			w.Deny()
			w.wantsDryRun("<nil>", req)
			for _, command := range commands {
				w.Deny(command)
				w.wantsDryRun("NOPERM this user may not run "+command, req)
			}
		}
		wants(lock, "GET", "SET", "PEXPIRE", "DEL")
		wants(queue, "PTTL", "TIME", "ZADD", "ZRANGE", "ZRANK", "ZREM", "ZPOPMIN", "PUBSUB")
		wants(fence, "GET", "SET", "TIME")
		w.Deny("SET", "DEL")
		w.wantsDryRun("NOPERM this user may not run SET, DEL", lock)

		w.Deny()
		w.listen("in")
		w.wants(protocol.Answer{State: protocol.Yes, Fence: bubbleStart + 1}, fence)
		w.join(waits("waiter", "in"))
		wants(lock, "GET", "SET")
		wants(queue, "PTTL", "TIME", "ZADD", "ZRANGE", "ZRANK", "ZREM", "PUBSUB")
		wants(fence, "GET", "SET", "TIME")
	})
}

// The restart guard's waiting period starts when Guard is first called with a nonzero duration.
func TestDryRunOfGuard(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		wants := func(want error, d time.Duration) {
			t.Helper()
			if err := w.node.Guard(context.Background(), time.Second, "k", d); !errors.Is(err, want) {
				t.Errorf("for %v: got %v, want %v", d, err, want)
			}
		}
		wants(nil, 0)
		w.wantsKeys()
		wants(pool.ErrQuarantined, time.Second)
		time.Sleep(time.Second)
		wants(nil, time.Second)
		wants(pool.ErrQuarantined, 2*time.Second)
		w.wantsKeys(guardKey + " = a1 b1 0 946684800000, for ever")
	})
}

// A server without a run ID has no restart guard, even if the test does not start the waiting period.
func TestDryRunOfGuardWithoutRunID(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.SetIDs(IDs{"", "b1", -1})
		for _, d := range []time.Duration{0, time.Second} {
			if err := w.node.Guard(context.Background(), time.Second, "k", d); !strings.HasPrefix(fmt.Sprint(err), "UNGUARDED") {
				t.Errorf("for %v: got %v, want UNGUARDED", d, err)
			}
		}
	})
}
