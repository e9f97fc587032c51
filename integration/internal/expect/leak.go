package expect

import (
	"runtime"
	"slices"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/servers"
)

const (
	// Cycles is how often a test for leaks calls Lock, Extend and Unlock.
	Cycles = 250

	// MaxGrowth limits how much the number of goroutines or connections can grow during a test, regardless of the
	// number of cycles. Some growth is normal, because a client needs some goroutines and connections for each node. It
	// also needs goroutines and connections for the commands that it has already sent to a hanging node.
	MaxGrowth = 40
)

// NoGoroutineLeak ends the test if the number of goroutines exceeds before by more than MaxGrowth.
func NoGoroutineLeak(t *testing.T, before int) {
	t.Helper()
	if runtime.NumGoroutine() > before+MaxGrowth {
		runtime.GC() // while the garbage collector frees the stacks of ended goroutines, these goroutines count again
	}
	if now := runtime.NumGoroutine(); now > before+MaxGrowth {
		t.Fatalf("got %d goroutines, want not many more than the %d before", now, before)
	}
}

// NoConnectionLeak waits until the number of connections to each node exceeds before by at most MaxGrowth.
func NoConnectionLeak(t *testing.T, nodes []*servers.Server, before int) {
	t.Helper()
	Eventually(t, "few connections", func() bool {
		return !slices.ContainsFunc(nodes, func(s *servers.Server) bool { return admin.Connections(t, s) > before+MaxGrowth })
	})
}
