package peer

import (
	"context"
	"strings"

	syncredis "github.com/go-redsync/redsync/v4/redis"
	syncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	redigo "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/pool"
	poolredigo "github.com/redlatch/redlatch/pool/redigo"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
)

// The number of idle connections that a redigo pool keeps. By default, redigo keeps none.
const (
	tunedIdle   = 64 // one for each goroutine of the throughput measurement
	untunedIdle = 10
)

func (cs *Clients) connectRedigo(c Config) source {
	client := &redigo.Pool{MaxIdle: tunedIdle, DialContext: func(ctx context.Context) (redigo.Conn, error) { return cs.dialRedigo(ctx, c) }}
	if c.Untuned {
		client.MaxIdle = untunedIdle
	}
	return source{
		redsync:  func() syncredis.Pool { return syncredigo.NewPool(client) },
		dropIn:   func() syncredis.Pool { return dropinredigo.NewPool(client) },
		native:   func() pool.Pool { return poolredigo.NewPool(client) },
		batching: func() pool.Pool { return poolredigo.NewBatchingPool(client) },
		get:      func(ctx context.Context, key string) error { return getRedigo(ctx, client, key) },
		redigo:   client,
	}
}

// dialRedigo connects to the master. redigo leaves it to the program to ask the Sentinel.
func (cs *Clients) dialRedigo(ctx context.Context, c Config) (redigo.Conn, error) {
	conn, err := redigo.DialContext(ctx, "tcp", c.Servers[0], redigo.DialContextFunc(cs.Dial), redigo.DialUsername(c.User), redigo.DialPassword(c.Password))
	if err != nil || c.Master == "" {
		return conn, err
	}
	master, err := redigo.Strings(conn.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", c.Master))
	conn.Close()
	if err != nil {
		return nil, err
	}
	return cs.dialRedigo(ctx, Config{Servers: []string{strings.Join(master, ":")}})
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
