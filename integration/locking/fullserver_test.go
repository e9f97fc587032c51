package locking

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// A full server still tells a standby that its lock is taken. That answer is no recovery, but the same answer from a server
// with free memory is one.
func TestStandbyOnFullServer(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1, 2}, func(t *testing.T, nodes []*servers.Server) {
		for title, c := range map[string]struct {
			name    string
			options []redlatch.Option
		}{
			"plain":         {"plain", nil},
			"fenced":        {"fenced", []redlatch.Option{redlatch.WithFence()}},
			"without queue": {"stray}", nil},
		} {
			t.Run(title, func(t *testing.T) { standByOnFullServer(t, nodes, c.name, c.options) })
		}
	})
}

// standByOnFullServer fills the first server while a standby waits for the named lock.
func standByOnFullServer(t *testing.T, nodes []*servers.Server, name string, options []redlatch.Option) {
	app.LockOnAll(t, app.Locker(t, nodes).NewMutex(name, app.LongTimeout, redlatch.WithExpiry(time.Hour)), nodes)
	var failures, recoveries atomic.Int64
	count := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		switch {
		case e.Kind == redlatch.NodeFailed && e.Node == 0:
			failures.Add(1)
		case e.Kind == redlatch.NodeRecovered && e.Node == 0:
			recoveries.Add(1)
		}
	})
	l := app.Locker(t, nodes).With(app.LongTimeout, count)

	admin.Do(t, nodes[0], "CONFIG", "SET", "maxmemory", "1")
	if err := l.NewMutex("free").TryLock(suite.Context(t)); err == nil {
		t.Fatal("got a lock from a full server")
	}
	refusals := func() int { return admin.Commands(t, nodes[0])["pttl"] } // each refusal reports the holder's time
	before := refusals()
	app.LockInBackground(t, l.NewMutex(name, options...))
	expect.Eventually(t, "several refusals of the standby", func() bool { return refusals() >= before+4 })
	if failures.Load() != 1 || recoveries.Load() != 0 {
		t.Errorf("got %d failures and %d recoveries, want 1 and 0", failures.Load(), recoveries.Load())
	}

	admin.Do(t, nodes[0], "CONFIG", "SET", "maxmemory", "0")
	expect.Eventually(t, "a recovery", func() bool { return recoveries.Load() == 1 })
}
