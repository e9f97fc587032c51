package search

import (
	"context"
	"errors"
	"io"
	"time"

	redigo "github.com/gomodule/redigo/redis"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// A client is a *redis.Client or a *redigo.Pool.
type client io.Closer

func (s *server) newClient(set *setup) client {
	if set.client == "redigo" {
		return &redigo.Pool{MaxIdle: set.poolSize, MaxActive: set.poolSize, Wait: true, DialContext: s.dialRedigo}
	}
	return redis.NewClient(&redis.Options{
		Addr:                  "127.0.0.1:1",
		Dialer:                s.dial,
		PoolSize:              set.poolSize,
		ContextTimeoutEnabled: set.contextTimeouts,
		ReadBufferSize:        4096,
		WriteBufferSize:       4096,

		// The handshake for these notifications waits under a mutex, which would stop the virtual time.
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
}

func (s *server) dialRedigo(ctx context.Context) (redigo.Conn, error) {
	const timeout = 5 * time.Second // the default of go-redis
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return redigo.DialContext(ctx, "tcp", "", redigo.DialContextFunc(s.dial), redigo.DialReadTimeout(timeout))
}

// pools passes each client to the driver for its library. Each driver for redigo declares its own interface.
func pools[Pool, Redigo any](clients []client, ofGoRedis func(redis.UniversalClient) Pool, ofRedigo func(Redigo) Pool) (all []Pool) {
	for _, c := range clients {
		if goRedis, ok := c.(*redis.Client); ok {
			all = append(all, ofGoRedis(goRedis))
		} else {
			all = append(all, ofRedigo(c.(Redigo)))
		}
	}
	return all
}

// page is the missing key that the program's own GETs read.
const page = "cached:page"

func getPage(ctx context.Context, c client) (answered bool, err error) {
	if goRedis, ok := c.(*redis.Client); ok {
		err = goRedis.Get(ctx, page).Err()
		return errors.Is(err, redis.Nil), err
	}
	conn, err := c.(*redigo.Pool).GetContext(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	_, err = redigo.DoContext(conn, ctx, "GET", page)
	return err == nil, err
}
