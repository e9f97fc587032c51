package goredis_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/goredis"
)

// A partial client implements only the methods that redsync uses to lock.
type partial struct {
	redis.UniversalClient
	client func() *redis.Client // a function hides the client from the driver
}

func (p partial) SetNX(ctx context.Context, key string, value any, expiry time.Duration) *redis.BoolCmd {
	return p.client().SetNX(ctx, key, value, expiry)
}

func (p partial) Eval(ctx context.Context, script string, keys []string, args ...any) *redis.Cmd {
	return p.client().Eval(ctx, script, keys, args...)
}

func (p partial) EvalSha(ctx context.Context, hash string, keys []string, args ...any) *redis.Cmd {
	return p.client().EvalSha(ctx, hash, keys, args...)
}

func TestPartialClients(t *testing.T) {
	client := newClient(t, protocoltest.NewServer(t).Addr())
	hidden := func() *redis.Client { return client }
	type showing struct {
		partial
		shown *redis.Client
	}
	for name, test := range map[string]struct {
		client redis.UniversalClient
		idle   int
	}{
		"a nil interface":  {partial{nil, hidden}, driver.AssumedIdle},
		"a nil pointer":    {partial{(*redis.Client)(nil), hidden}, driver.AssumedIdle},
		"a zero client":    {partial{new(redis.Client), hidden}, driver.AssumedIdle},
		"a zero cluster":   {partial{new(redis.ClusterClient), hidden}, driver.AssumedIdle},
		"a visible client": {showing{partial{nil, hidden}, client}, 1},
	} {
		p := goredis.NewPool(test.client)
		req := protocol.Request{Op: protocol.Acquire, Name: name, Value: "value", Expiry: time.Hour, Timeout: time.Minute}
		if a, err := p.Ask(t.Context(), req); a.State != protocol.Yes {
			t.Errorf("%s: got %v, %v, want Yes", name, a.State, err)
		}
		if got := p.(protocol.Idler).Idle(); got != test.idle {
			t.Errorf("%s: got %d idle connections, want %d", name, got, test.idle)
		}
		if _, err := p.(protocol.Inspector).Inspect(t.Context(), time.Minute); !errors.Is(err, protocol.ErrUnsupported) {
			t.Errorf("%s: Inspect: got %v, want ErrUnsupported", name, err)
		}
		drivertest.WantPolling(t, name, p)
	}
}
