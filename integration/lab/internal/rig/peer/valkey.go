package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	syncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/pool"
	poolvalkey "github.com/redlatch/redlatch/pool/valkeygo"
	dropinvalkey "github.com/redlatch/redlatch/redsync/redis/valkeygo"
)

func (cs *Clients) connectValkey(c Config) (source, error) {
	client, err := valkey.NewClient(valkey.ClientOption{
		InitAddress: c.Servers, Sentinel: valkey.SentinelOption{MasterSet: c.Master},
		Username: c.User, Password: c.Password, DialCtxFn: cs.rueidisDialer(),
	})
	return source{
		redsync:  func() syncredis.Pool { return &valkeyAdapter{client} },
		dropIn:   func() syncredis.Pool { return dropinvalkey.NewPool(&valkeyAdapter{client}) },
		native:   func() pool.Pool { return poolvalkey.NewPool(client) },
		batching: func() pool.Pool { return poolvalkey.NewBatchingPool(client) },
		get: func(ctx context.Context, key string) error {
			return ignore(client.Do(ctx, client.B().Get().Key(key).Build()).Error(), valkey.Nil)
		},
	}, err
}

// A valkeyAdapter replaces the module valkeycompat, which requires a module that the Go proxy does not have. For redsync,
// the adapter is a pool that sends the same commands as redsync's pool for valkey-go.
type valkeyAdapter struct{ client valkey.Client }

func (a *valkeyAdapter) Client() valkey.Client { return a.client }

func (a *valkeyAdapter) Get(ctx context.Context) (syncredis.Conn, error) {
	return valkeyConn{client: a.client, ctx: ctx}, nil
}

// A valkeyConn has the methods that Lock and Unlock of redsync call.
type valkeyConn struct {
	syncredis.Conn
	client valkey.Client
	ctx    context.Context
}

func (c valkeyConn) SetNX(name, value string, expiry time.Duration) (bool, error) {
	err := c.client.Do(c.ctx, c.client.B().Set().Key(name).Value(value).Nx().Px(expiry).Build()).Error()
	if errors.Is(err, valkey.Nil) {
		return false, nil
	}
	return err == nil, err
}

func (c valkeyConn) Eval(script *syncredis.Script, keysAndArgs ...any) (any, error) {
	texts := make([]string, len(keysAndArgs))
	for i, arg := range keysAndArgs {
		texts[i] = fmt.Sprint(arg)
	}
	return valkey.NewLuaScript(script.Src).Exec(c.ctx, c.client, texts[:script.KeyCount], texts[script.KeyCount:]).ToAny()
}

func (valkeyConn) Close() error { return nil }
