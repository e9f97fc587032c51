package peer

import (
	"context"

	"github.com/gomodule/redigo/redis"
	goredis "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// connections is how many connections a pool keeps. The measurement with many lock names uses the same number of
// goroutines, so it needs no additional connections.
const connections = 64

func redigoClient(server string) *redis.Pool {
	return &redis.Pool{MaxIdle: connections, DialContext: func(ctx context.Context) (redis.Conn, error) {
		return redis.DialContext(ctx, "tcp", server)
	}}
}

func goredisClient(server string) *goredis.Client {
	return goredis.NewClient(&goredis.Options{Addr: server, PoolSize: connections})
}

// rueidisOption returns the default options of rueidis for a single server.
func rueidisOption(server string) rueidis.ClientOption {
	return rueidis.ClientOption{InitAddress: []string{server}, ForceSingleClient: true}
}

// rueidisClient returns a client without client-side caching, which only rueidislock needs.
func rueidisClient(server string) (rueidis.Client, error) {
	option := rueidisOption(server)
	option.DisableCache = true
	return rueidis.NewClient(option)
}
