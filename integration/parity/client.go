package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"

	redis8 "github.com/go-redis/redis/v8"
	syncredis "github.com/go-redsync/redsync/v4/redis"
	sync8 "github.com/go-redsync/redsync/v4/redis/goredis/v8"
	sync9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	syncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	syncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	redigo "github.com/gomodule/redigo/redis"
	redis9 "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/pool"
	pool9 "github.com/redlatch/redlatch/pool/goredis"
	poolredigo "github.com/redlatch/redlatch/pool/redigo"
	poolrueidis "github.com/redlatch/redlatch/pool/rueidis"
	poolvalkey "github.com/redlatch/redlatch/pool/valkeygo"
	dropin8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropin9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
	dropinvalkey "github.com/redlatch/redlatch/redsync/redis/valkeygo"
)

// A source creates new pools for one client object, and sends ordinary commands through the same object.
type source struct {
	redsync, dropIn func() syncredis.Pool
	native          func() pool.Pool // nil if only the drop-in supports the client
	get             getter
}

// connect returns a source for each independent server. The client libraries keep their default settings.
func connect(c client, a Access, d *dialer) ([]source, error) {
	groups := [][]string{a.Addrs}
	if a.Deployment == threeServers {
		groups = [][]string{a.Addrs[:1], a.Addrs[1:2], a.Addrs[2:]}
	}
	var sources []source
	for _, a.Addrs = range groups {
		s, err := connectOne(c, a, d)
		if err != nil {
			return nil, fmt.Errorf("connecting with %s: %w", c, err)
		}
		sources = append(sources, s)
	}
	return sources, nil
}

func connectOne(c client, a Access, d *dialer) (source, error) {
	master := ""
	if a.Deployment == sentinel {
		master = masterName
	}
	dial := func(ctx context.Context, addr string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
		return d.dial(ctx, "tcp", addr)
	}
	switch c {
	case goRedis8:
		v8 := redis8.NewUniversalClient(&redis8.UniversalOptions{Addrs: a.Addrs, MasterName: master, Username: a.User, Password: a.Password, Dialer: d.dial})
		return source{
			redsync: func() syncredis.Pool { return sync8.NewPool(v8) },
			dropIn:  func() syncredis.Pool { return dropin8.NewPool(v8) },
			get:     func(ctx context.Context, key string) error { return ignore(v8.Get(ctx, key).Err(), redis8.Nil) },
		}, nil
	case redigoPool:
		p := &redigo.Pool{MaxIdle: 10, DialContext: func(ctx context.Context) (redigo.Conn, error) { return dialRedigo(ctx, a, d) }}
		return source{
			func() syncredis.Pool { return syncredigo.NewPool(p) },
			func() syncredis.Pool { return dropinredigo.NewPool(p) },
			func() pool.Pool { return poolredigo.NewPool(p) },
			func(ctx context.Context, key string) error { return getRedigo(ctx, p, key) },
		}, nil
	case rueidisLib:
		r, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: a.Addrs, Sentinel: rueidis.SentinelOption{MasterSet: master}, Username: a.User, Password: a.Password, DialCtxFn: dial})
		return source{
			func() syncredis.Pool { return syncrueidis.NewPool(rueidiscompat.NewAdapter(r)) },
			func() syncredis.Pool { return dropinrueidis.NewPool(rueidiscompat.NewAdapter(r)) },
			func() pool.Pool { return poolrueidis.NewPool(r) },
			func(ctx context.Context, key string) error {
				return ignore(r.Do(ctx, r.B().Get().Key(key).Build()).Error(), rueidis.Nil)
			},
		}, err
	case valkeyGo:
		v, err := valkey.NewClient(valkey.ClientOption{InitAddress: a.Addrs, Sentinel: valkey.SentinelOption{MasterSet: master}, Username: a.User, Password: a.Password, DialCtxFn: dial})
		return source{
			func() syncredis.Pool { return &valkeyAdapter{v} },
			func() syncredis.Pool { return dropinvalkey.NewPool(&valkeyAdapter{v}) },
			func() pool.Pool { return poolvalkey.NewPool(v) },
			func(ctx context.Context, key string) error {
				return ignore(v.Do(ctx, v.B().Get().Key(key).Build()).Error(), valkey.Nil)
			},
		}, err
	}
	v9 := redis9.NewUniversalClient(&redis9.UniversalOptions{Addrs: a.Addrs, MasterName: master, Username: a.User, Password: a.Password, Dialer: d.dial})
	switch c {
	case hooked:
		v9.AddHook(tracingHook{})
	case wrapped:
		v9 = &wrapper{v9}
	}
	s := source{
		func() syncredis.Pool { return sync9.NewPool(v9) },
		func() syncredis.Pool { return dropin9.NewPool(v9) },
		func() pool.Pool { return pool9.NewPool(v9) },
		func(ctx context.Context, key string) error { return ignore(v9.Get(ctx, key).Err(), redis9.Nil) },
	}
	if c == keptPool {
		s.dropIn, s.native = s.redsync, nil
	}
	return s, nil
}

// ignore returns err, or nil if err matches harmless.
func ignore(err, harmless error) error {
	if errors.Is(err, harmless) {
		return nil
	}
	return err
}

func getRedigo(ctx context.Context, p *redigo.Pool, key string) error {
	conn, err := p.GetContext(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = redigo.DoContext(conn, ctx, "GET", key)
	return err
}

// dialRedigo connects to the master. redigo leaves it to the program to ask the Sentinel.
func dialRedigo(ctx context.Context, a Access, d *dialer) (redigo.Conn, error) {
	conn, err := redigo.DialContext(ctx, "tcp", a.Addrs[0], redigo.DialContextFunc(d.dial), redigo.DialUsername(a.User), redigo.DialPassword(a.Password))
	if err != nil || a.Deployment != sentinel {
		return conn, err
	}
	master, err := redigo.Strings(conn.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterName))
	conn.Close()
	if err != nil {
		return nil, err
	}
	return dialRedigo(ctx, Access{Addrs: []string{strings.Join(master, ":")}}, d)
}

// A wrapper is a program's own type around a client.
type wrapper struct{ redis9.UniversalClient }

// A tracingHook passes each command on with a derived context, as tracing libraries do.
type tracingHook struct{}

type spanKey struct{}

func (tracingHook) DialHook(next redis9.DialHook) redis9.DialHook { return next }

func (tracingHook) ProcessHook(next redis9.ProcessHook) redis9.ProcessHook {
	return func(ctx context.Context, cmd redis9.Cmder) error {
		parent, _ := ctx.Value(spanKey{}).(string)
		return next(context.WithValue(ctx, spanKey{}, parent+"/"+cmd.Name()), cmd)
	}
}

func (tracingHook) ProcessPipelineHook(next redis9.ProcessPipelineHook) redis9.ProcessPipelineHook {
	return next
}

// silent discards the logs of go-redis.
type silent struct{}

func (silent) Printf(context.Context, string, ...any) {}

func init() {
	redis8.SetLogger(silent{})
	redis9.SetLogger(silent{})
}
