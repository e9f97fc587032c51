package behavior_test

import (
	"context"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// If the second request of a call wins, the call already has its keys during the Waiting event.
func TestPanicAfterShortestWaitLeavesNoKey(t *testing.T) {
	for _, count := range []int{1, 3} {
		bubble.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Hour) // lets the subscriptions end
			var servers, nodes []pool.Pool
			for range count {
				server := memory.New()
				servers = append(servers, server)
				nodes = append(nodes, &brieflyTakenNode{Node: server, afterRefusal: func() {}})
			}
			hook := func(_ context.Context, e redlatch.Event) {
				if e.Kind == redlatch.Waiting {
					panic("the hook has failed")
				}
			}
			func() {
				defer func() {
					if recover() == nil {
						t.Error("got no panic, want that of the hook")
					}
				}()
				redlatch.New(nodes...).NewMutex(cartKey, redlatch.WithHooks(hook)).Lock(t.Context())
			}()
			time.Sleep(time.Second) // a top-up would set its key in this time
			for i, server := range servers {
				if err := redlatch.New(server).NewMutex(cartKey).TryLock(t.Context()); err != nil {
					t.Errorf("node %d of %d: got %v, want a free lock", i, count, err)
				}
			}
		})
	}
}
