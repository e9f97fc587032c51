package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	syncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/valkey-io/valkey-go"
)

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
