// Package peer gives the benchmark access to the libraries that it compares. All libraries are used through the
// function type [Do].
package peer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Do acquires the lock with the given name, calls fn, and releases the lock. It waits for the lock if necessary. A Do
// is safe for concurrent use.
type Do func(ctx context.Context, name string, fn func(context.Context) error) error

// A Peer is a lock library combined with a Redis client library.
type Peer string

// A Library is a lock library with certain settings.
type Library string

// These constants name the lock libraries. Raw is no lock library, and serves as a baseline. It sends only the two
// commands that acquire and release a lock, and does not wait if the lock is taken.
const (
	Default     Library = "redlatch" // with NewPool
	Batching    Library = "redlatch with `NewBatchingPool`"
	Guarded     Library = "redlatch with fencing tokens and the restart guard"
	Redsync     Library = "redsync"
	FailFast    Library = "redsync with `WithFailFast`"
	Redislock   Library = "redislock"
	Rueidislock Library = "rueidislock"
	Raw         Library = "no lock library"
)

// A Client is a Redis client library.
type Client string

// These constants name the clients. AutoPipeline is the pipelining client of go-redis.
const (
	GoRedis      Client = "go-redis"
	AutoPipeline Client = "`AutoPipeline()`"
	Rueidis      Client = "rueidis"
	Redigo       Client = "redigo"
)

// On returns the Peer that uses the library with the given client. Its value is a phrase in Markdown.
func (l Library) On(c Client) Peer { return Peer(string(l) + " on " + string(c)) }

// Library returns the lock library of p.
func (p Peer) Library() Library {
	library, _, _ := strings.Cut(string(p), " on ")
	return Library(library)
}

// Client returns the client library of p.
func (p Peer) Client() Client {
	_, client, _ := strings.Cut(string(p), " on ")
	return Client(client)
}

// Ours reports whether the lock library of p is redlatch.
func (p Peer) Ours() bool { return strings.HasPrefix(string(p), string(Default)) }

// Key returns the key in which p stores the lock with the given name.
func (p Peer) Key(name string) string {
	if p.Library() == Rueidislock {
		return "rueidislock:0:" + name
	}
	return name
}

// A Config specifies which libraries to use and which servers to connect to.
type Config struct {
	Peer    Peer
	Servers []string      // host:port; the raw rueidis client, redislock and rueidislock use only the first server
	Expiry  time.Duration // the expiry of each lock

	Cluster     bool // each server stands for the Redis Cluster that it belongs to; only for go-redis
	Connections int  // the size of the pool of go-redis; 0 means the default
}

// Open connects a peer to its servers. The connections stay open until the process ends.
func (cs *Clients) Open(c Config) (Do, error) {
	switch library := c.Peer.Library(); {
	case library == Default, library == Batching, library == Guarded:
		return cs.openRedlatch(c)
	case library == Redsync, library == FailFast:
		return cs.openRedsync(c)
	case library == Redislock:
		return cs.openRedislock(c)
	case c.Peer == Rueidislock.On(Rueidis):
		return openRueidislock(c)
	case c.Peer == Raw.On(Redigo):
		return cs.openRawRedigo(c)
	case c.Peer == Raw.On(Rueidis):
		return cs.openRawRueidis(c)
	}
	return nil, fmt.Errorf("unknown peer %q", c.Peer)
}

// locked returns a Do for a library that has separate calls to acquire and to release a lock.
func locked(lock func(ctx context.Context, name string) (unlock func(context.Context) error, err error)) Do {
	return func(ctx context.Context, name string, fn func(context.Context) error) error {
		unlock, err := lock(ctx, name)
		if err != nil {
			return err
		}
		return errors.Join(fn(ctx), unlock(ctx))
	}
}

// The function each opens one client per server.
func each[T any](servers []string, open func(server string) (T, error)) ([]T, error) {
	var all []T
	for _, server := range servers {
		one, err := open(server)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}
