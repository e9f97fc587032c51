package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	syncredis "github.com/go-redsync/redsync/v4/redis"
	redigo "github.com/gomodule/redigo/redis"
	redis9 "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/redlatch/redlatch/pool"
)

// Clients contains one client of each client library for each server. The peers that it opens share these clients, so
// the first Config for a server decides the settings. The zero value is ready to use. It is not safe for concurrent use.
type Clients struct {
	// Dial opens the connections. If it is nil, each client library uses its own dialer. Rueidislock always does.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	opened map[endpoint]source
}

type endpoint struct {
	client Client
	server string
}

// A source creates new pools for one client object, and sends ordinary commands through the same object.
type source struct {
	redsync, dropIn  func() syncredis.Pool
	native, batching func() pool.Pool // nil if only the drop-in supports the client
	get              Getter

	// The client object, for the peers that use no pool. At most one field is set.
	goRedis redis9.UniversalClient
	redigo  *redigo.Pool
	rueidis rueidis.Client
}

// A Getter sends a GET through a client object. A missing key is not an error.
type Getter func(ctx context.Context, key string) error

// Getter returns the Getter of the client object that a peer uses for its first server.
func (cs *Clients) Getter(c Config) (Getter, error) {
	sources, err := cs.sources(c)
	if err != nil {
		return nil, err
	}
	return sources[0].get, nil
}

// sources returns a source for each independent server. A Cluster counts as one server.
func (cs *Clients) sources(c Config) ([]source, error) {
	if len(c.Servers) == 0 {
		return nil, fmt.Errorf("the peer %q has no servers", c.Peer)
	}
	size := 1
	if c.Cluster {
		size = len(c.Servers)
	}
	var all []source
	for group := range slices.Chunk(c.Servers, size) {
		c.Servers = group
		s, err := cs.source(c.Peer.Client(), c)
		if err != nil {
			return nil, fmt.Errorf("connecting with %s: %w", c.Peer.Client(), err)
		}
		all = append(all, s)
	}
	return all, nil
}

// source returns the source for one independent server, and connects if necessary.
func (cs *Clients) source(client Client, c Config) (source, error) {
	key := endpoint{client, c.Servers[0]}
	if s, ok := cs.opened[key]; ok {
		return s, nil
	}
	s, err := cs.connect(client, c)
	if err != nil {
		return source{}, err
	}
	if cs.opened == nil {
		cs.opened = make(map[endpoint]source)
	}
	cs.opened[key] = s
	return s, nil
}

func (cs *Clients) connect(client Client, c Config) (source, error) {
	switch client {
	case GoRedis, Deadlines, PerRequest:
		return goRedisSource(cs.newGoRedis(c)), nil
	case AutoPipeline:
		return cs.connectPipeline(c)
	case Hooked:
		hooked := cs.newGoRedis(c)
		hooked.AddHook(tracingHook{})
		return goRedisSource(hooked), nil
	case Wrapped:
		return goRedisSource(&wrapper{cs.newGoRedis(c)}), nil
	case KeptPool:
		s := goRedisSource(cs.newGoRedis(c))
		return source{redsync: s.redsync, dropIn: s.redsync, get: s.get}, nil
	case GoRedis8:
		return cs.connectGoRedis8(c), nil
	case Redigo:
		return cs.connectRedigo(c), nil
	case Rueidis:
		return cs.connectRueidis(c)
	case ValkeyGo:
		return cs.connectValkey(c)
	}
	return source{}, errors.New("unknown client library")
}

func pools[Pool any](sources []source, create func(source) Pool) []Pool {
	all := make([]Pool, len(sources))
	for i, s := range sources {
		all[i] = create(s)
	}
	return all
}

// ignore returns err, or nil if err matches harmless.
func ignore(err, harmless error) error {
	if errors.Is(err, harmless) {
		return nil
	}
	return err
}
