package rueidis_test

import (
	"context"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	driver "github.com/redlatch/redlatch/pool/rueidis"
)

// A minimal client implements only the methods that redsync's adapter calls.
type minimal struct {
	rueidis.Client
	inner rueidis.Client
}

func (m minimal) B() rueidis.Builder { return m.inner.B() }

func (m minimal) Do(ctx context.Context, cmd rueidis.Completed) rueidis.RedisResult {
	return m.inner.Do(ctx, cmd)
}

func TestPartialClient(t *testing.T) {
	p := driver.NewPool(minimal{inner: newClient(t, protocoltest.NewServer(t).Addr(), rueidis.ClientOption{})})
	req := protocol.Request{Op: protocol.Acquire, Name: "name", Value: "value", Expiry: time.Hour, Timeout: time.Minute}
	if a, err := p.Ask(t.Context(), req); a.State != protocol.Yes {
		t.Errorf("got %v, %v, want Yes", a.State, err)
	}
	drivertest.WantNotifications(t, "minimal", p)
}
