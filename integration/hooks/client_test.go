package hooks

import (
	"context"
	"testing"
	"time"

	redis8 "github.com/go-redis/redis/v8"
	redigo "github.com/gomodule/redigo/redis"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"
)

// patience is a timeout that no test reaches.
const patience = time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A command is a Cmder of any version of go-redis.
type command interface {
	Name() string
	Args() []any
	String() string
}

// A hook9 is a hook for the single commands of go-redis 9.
type hook9 func(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error

// client returns a client with one connection. Its handshake bypasses the hook.
func (h hook9) client(t *testing.T, addr string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, PoolSize: 1, ReadTimeout: patience})
	t.Cleanup(func() { c.Close() })
	c.AddHook(h)
	return c
}

func (h hook9) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if cmd.Name() == "hello" || cmd.Name() == "client" {
			return next(ctx, cmd)
		}
		return h(ctx, cmd, next)
	}
}

func (hook9) DialHook(next redis.DialHook) redis.DialHook { return next }

func (hook9) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// A hook runs before and after each single command of go-redis 8 or 9.
type hook struct {
	before func(command)
	after  func(command, error) error
}

func (h hook) client9(t *testing.T, addr string) *redis.Client {
	return hook9(func(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error {
		h.before(cmd)
		return h.after(cmd, next(ctx, cmd))
	}).client(t, addr)
}

func (h hook) client8(t *testing.T, addr string) *redis8.Client {
	c := redis8.NewClient(&redis8.Options{Addr: addr, PoolSize: 1, ReadTimeout: patience})
	t.Cleanup(func() { c.Close() })
	c.AddHook(h)
	return c
}

func (h hook) BeforeProcess(ctx context.Context, cmd redis8.Cmder) (context.Context, error) {
	h.before(cmd)
	return ctx, nil
}

func (h hook) AfterProcess(_ context.Context, cmd redis8.Cmder) error { return h.after(cmd, cmd.Err()) }

func (hook) BeforeProcessPipeline(ctx context.Context, _ []redis8.Cmder) (context.Context, error) {
	return ctx, nil
}

func (hook) AfterProcessPipeline(context.Context, []redis8.Cmder) error { return nil }

// A wording changes the error of a command with the given arguments.
type wording func(args any, err error) error

func (w wording) apply(args any, err error) error {
	if err == nil {
		return nil
	}
	return w(args, err)
}

func (w wording) hook() hook {
	return hook{func(command) {}, func(cmd command, err error) error { return w.apply(cmd.Args(), err) }}
}

func (w wording) redigo(t *testing.T, addr string) *redigo.Pool {
	p := &redigo.Pool{Dial: func() (redigo.Conn, error) {
		conn, err := redigo.Dial("tcp", addr)
		return wordingConn{conn, w}, err
	}}
	t.Cleanup(func() { p.Close() })
	return p
}

type wordingConn struct {
	redigo.Conn
	wording
}

func (c wordingConn) Do(name string, args ...any) (any, error) {
	reply, err := c.Conn.Do(name, args...)
	return reply, c.apply(args, err)
}

func (w wording) rueidis(t *testing.T, addr string) rueidis.Client {
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{addr}, DisableCache: true})
	must(t, err)
	t.Cleanup(c.Close)
	return &wordingRueidis{c, w}
}

type wordingRueidis struct {
	rueidis.Client
	wording
}

func (c *wordingRueidis) Do(ctx context.Context, cmd rueidis.Completed) rueidis.RedisResult {
	result := c.Client.Do(ctx, cmd.Pin())
	if err := c.apply(cmd.Commands(), result.Error()); err != nil {
		return rueidis.NewErrorResult(err)
	}
	return result
}

func (w wording) valkey(t *testing.T, addr string) valkey.Client {
	c, err := valkey.NewClient(valkey.ClientOption{InitAddress: []string{addr}, DisableCache: true})
	must(t, err)
	t.Cleanup(c.Close)
	return &wordingValkey{c, w}
}

type wordingValkey struct {
	valkey.Client
	wording
}

func (c *wordingValkey) Do(ctx context.Context, cmd valkey.Completed) valkey.ValkeyResult {
	result := c.Client.Do(ctx, cmd.Pin())
	if err := c.apply(cmd.Commands(), result.Error()); err != nil {
		return valkey.NewErrorResult(err)
	}
	return result
}
