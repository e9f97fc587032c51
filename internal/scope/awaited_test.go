package scope_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"weak"

	"github.com/redlatch/redlatch/internal/scope"
)

// A program can pass one context to all its calls, for as long as it runs.
func TestAwaitedWorkLeavesNothingInTheCallersContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		call := scope.Clients{}.Begin(t.Context())
		_, cancel := context.WithCancel(scope.Awaited(call))
		call.End()
		cancel()
		left := weak.Make(call)
		synctest.Wait()
		runtime.GC()
		if left.Value() != nil {
			t.Error("the caller's context keeps the call alive")
		}
	})
}
