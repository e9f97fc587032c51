package drivertest

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// listen subscribes, and ends the subscription as soon as it is active.
func listen(t *testing.T, p pool.Pool) (up bool, err error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err = p.(protocol.Listener).Listen(ctx, "inbox", func() {
		up = true
		cancel()
	}, func(string) {})
	return up, err
}

// WantNotifications checks that p can subscribe.
func WantNotifications(t *testing.T, name string, p pool.Pool) {
	t.Helper()
	if up, err := listen(t, p); !up {
		t.Errorf("%s: got %v, want a subscription", name, err)
	}
}

// WantPolling checks that p reports that it cannot subscribe.
func WantPolling(t *testing.T, name string, p pool.Pool) {
	t.Helper()
	if up, err := listen(t, p); up || !errors.Is(err, protocol.ErrNoNotifications) {
		t.Errorf("%s: got %v, want ErrNoNotifications", name, err)
	}
}

// WantShared checks that all pools report the same pointer as their shared client.
func WantShared(t *testing.T, pools ...pool.Pool) {
	t.Helper()
	want := pools[0].(protocol.Sharer).SharedClient()
	for i, p := range pools {
		if got := p.(protocol.Sharer).SharedClient(); reflect.TypeOf(got).Kind() != reflect.Pointer || got != want {
			t.Errorf("pool %d: got the shared client %T %[2]p, want %T %[3]p", i, got, want)
		}
	}
}
