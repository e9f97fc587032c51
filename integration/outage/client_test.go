package outage

import (
	"context"
	"io"

	redis8 "github.com/go-redis/redis/v8"
	redigo "github.com/gomodule/redigo/redis"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	redigopool "github.com/redlatch/redlatch/pool/redigo"
	goredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
)

const (
	connections = 10
	address     = "127.0.0.1:1" // a placeholder, because each client has its own dialer
)

// A client serves both the locks and the program's own commands.
type client struct {
	io.Closer
	node pool.Pool
	pop  func() // sends a BLPOP of a second
}

// A library returns a new client for a server.
type library func(*distantServer) client

var libraries = map[string]library{"go-redis 9": withGoRedis9, "go-redis 8": withGoRedis8, "redigo": withRedigo}

func withGoRedis9(s *distantServer) client {
	c := redis.NewClient(&redis.Options{
		Addr:     address,
		Dialer:   s.dial,
		PoolSize: connections,
		Protocol: 2,

		// The handshake for these notifications waits under a mutex, which would stop the virtual time.
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
	return client{c, goredis.NewPool(c), func() { c.Do(context.Background(), "BLPOP", "jobs", 1) }}
}

func withGoRedis8(s *distantServer) client {
	c := redis8.NewClient(&redis8.Options{Addr: address, Dialer: s.dial, PoolSize: connections})
	return client{c, goredis8.NewPool(c).(pool.Pool), func() { c.Do(context.Background(), "BLPOP", "jobs", 1) }}
}

// withRedigo dials without a context, so the driver cannot see the dials.
func withRedigo(s *distantServer) client {
	dial := func() (redigo.Conn, error) { return redigo.Dial("tcp", address, redigo.DialContextFunc(s.dial)) }
	p := &redigo.Pool{MaxIdle: connections, MaxActive: connections, Wait: true, Dial: dial}
	pop := func() {
		conn := p.Get()
		defer conn.Close()
		conn.Do("BLPOP", "jobs", 1)
	}
	return client{p, redigopool.NewPool(p), pop}
}
