package peer

import (
	"context"

	"github.com/gomodule/redigo/redis"
	goredis "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// Clients contains one client of each client library for each server. The peers that it opens share these clients, so
// the first Config for a server decides the settings. The zero value is ready to use. It is not safe for concurrent use.
type Clients struct {
	ofRedigo  byServer[*redis.Pool]
	ofGoRedis byServer[goredis.UniversalClient]
	ofRueidis byServer[rueidis.Client]
}

type byServer[Client any] map[string]Client

// get returns the client for a server, and opens the client if necessary.
func (m *byServer[Client]) get(server string, open func() (Client, error)) (Client, error) {
	if client, ok := (*m)[server]; ok {
		return client, nil
	}
	client, err := open()
	if err == nil {
		if *m == nil {
			*m = make(byServer[Client])
		}
		(*m)[server] = client
	}
	return client, err
}

// redigoIdle is the number of idle connections that a redigo pool keeps. By default, redigo keeps none. With this
// number, each goroutine of the throughput measurement has a connection.
const redigoIdle = 64

func (cs *Clients) redigo(server string) (*redis.Pool, error) {
	return cs.ofRedigo.get(server, func() (*redis.Pool, error) {
		return &redis.Pool{MaxIdle: redigoIdle, DialContext: func(ctx context.Context) (redis.Conn, error) {
			return redis.DialContext(ctx, "tcp", server)
		}}, nil
	})
}

// goRedis returns the go-redis client for a server, or its pipelining client if the peer uses AutoPipeline.
func (cs *Clients) goRedis(c Config, server string) (goredis.UniversalClient, error) {
	client, err := cs.ofGoRedis.get(server, func() (goredis.UniversalClient, error) {
		if c.Cluster {
			return goredis.NewClusterClient(&goredis.ClusterOptions{Addrs: []string{server}, PoolSize: c.Connections}), nil
		}
		return goredis.NewClient(&goredis.Options{Addr: server, PoolSize: c.Connections}), nil
	})
	if err == nil && c.Peer.Client() == AutoPipeline {
		return client.AutoPipeline() // returns the same object each time
	}
	return client, err
}

// rueidisOption returns the default rueidis options for connecting to a single server.
func rueidisOption(server string) rueidis.ClientOption {
	return rueidis.ClientOption{InitAddress: []string{server}, ForceSingleClient: true}
}

// rueidis returns a rueidis client with client-side caching disabled. Only rueidislock needs that feature.
func (cs *Clients) rueidis(server string) (rueidis.Client, error) {
	return cs.ofRueidis.get(server, func() (rueidis.Client, error) {
		option := rueidisOption(server)
		option.DisableCache = true
		return rueidis.NewClient(option)
	})
}
