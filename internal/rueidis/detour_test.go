package rueidis

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/traits"
)

// The limit applies to all pools of a client together.
func TestDetoursUseFewConnectionsAndCloseThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		idle, dialled := 0, 0
		c := Client{ID: new(int), DoBlocking: func(_ context.Context, _ []any, last bool) (any, error) {
			mu.Lock()
			if idle--; idle < 0 {
				idle, dialled = 0, dialled+1
			}
			mu.Unlock()
			time.Sleep(time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			if !last {
				idle++
			}
			return "OK", nil
		}}
		var calls sync.WaitGroup
		for range 1000 {
			calls.Go(func() {
				if reply, _, err := newCommander(c).Detour().Do(t.Context(), time.Second, "GET", "name"); reply != "OK" {
					t.Errorf("got %v, %v", reply, err)
				}
			})
		}
		calls.Wait()
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		if dialled != traits.MaxSpares || idle != 0 {
			t.Errorf("%d of %d connections are open, want 0 of %d", idle, dialled, traits.MaxSpares)
		}
	})
}

func TestDetourOfAHiddenClientStaysOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Client{ID: new(int), Hidden: true, DoBlocking: func(_ context.Context, args []any, last bool) (any, error) {
			if last {
				t.Errorf("%v was sent on a dedicated connection", args)
			}
			return "OK", nil
		}}
		if reply, _, err := newCommander(c).Detour().Do(t.Context(), time.Second, "GET", "name"); reply != "OK" {
			t.Errorf("got %v, %v", reply, err)
		}
		time.Sleep(time.Minute)
	})
}
