package drivertest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// RunZeroClients tests a program that sets up its locks on a client that cannot work, and never uses them. Unit tests do
// that, and redsync accepts it.
func RunZeroClients[Client, Pool any](t *testing.T, clients []Client, constructors ...func(Client) Pool) {
	for _, client := range clients {
		t.Run(fmt.Sprintf("%T", client), func(t *testing.T) {
			defer func() {
				if r := recover(); r != nil {
					t.Errorf("got the panic %q, want none", r)
				}
			}()
			for _, newPool := range constructors {
				node, _ := any(newPool(client)).(pool.Pool) // nil for a nil client
				locker := redlatch.New(node)
				locker.NewMutex("lock")
				locker.Close(t.Context())
			}
		})
	}
}

// RunMock tests that locks work through a mock, which embeds a zero client and overrides the methods that redsync calls.
func RunMock(t *testing.T, node pool.Pool) {
	t.Helper()
	locker := redlatch.New(node).With(redlatch.WithExpiry(time.Hour))
	holder := locker.NewMutex("lock")
	Eventually(t, holder.TryLock)
	want(t.Context(), t, node, request(protocol.Acquire, "lock", "rival"), protocol.Other)
	WantPolling(t, "the mock", node)
	Eventually(t, holder.Extend)
	if err := errors.Join(holder.Unlock(t.Context()), locker.Close(t.Context())); err != nil {
		t.Error(err)
	}
}
