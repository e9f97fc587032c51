// Package peer gives the benchmarks access to the libraries that they compare. All libraries are used through the
// function type [Do].
package peer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Do acquires the lock with the given name, calls fn, and releases the lock. It waits for the lock until ctx ends, unless
// [Config.NoWait] is set. A Do is safe for concurrent use.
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
	DropIn      Library = "redlatch's drop-in"
	Redsync     Library = "redsync"
	FailFast    Library = "redsync with `WithFailFast`"
	Tuned       Library = "redsync, tuned"              // with WithFailFast and a short timeout
	LongDelays  Library = "redsync, tuned, long delays" // like Tuned, with five times the default retry delays
	Extending   Library = "redsync with `Extend`"
	Restoring   Library = "redsync with `Extend` and `WithSetNXOnExtend`"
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
	Deadlines    Client = "go-redis with `ContextTimeoutEnabled`"
	Rueidis      Client = "rueidis"
	Redigo       Client = "redigo"
	GoRedis8     Client = "go-redis-v8"
	ValkeyGo     Client = "valkey-go"
	Hooked       Client = "hooked"      // go-redis with a hook that derives a context for each command
	Wrapped      Client = "wrapped"     // go-redis, embedded in another type
	KeptPool     Client = "kept-pool"   // all libraries use redsync's pool for go-redis
	PerRequest   Client = "per-request" // each call creates its pools and the object of its library, for one client of go-redis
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

// A Config specifies which libraries to use and which servers to connect to.
type Config struct {
	Peer    Peer
	Servers []string      // host:port; the raw rueidis client, redislock and rueidislock use only the first server
	Expiry  time.Duration // the expiry of each lock

	Permits int  // only for redlatch; 0 means a plain lock
	NoWait  bool // each call of redlatch, redsync or the drop-in makes a single try

	// Judged makes redlatch, redsync and the drop-in report the same facts, at the cost of allocations in each call.
	// [Until] then works with each of them, and each returns the error of a release that no quorum has confirmed.
	Judged bool

	// Careful makes redsync and the drop-in call Extend after each third of the expiry, and cancel the work if that fails.
	Careful bool

	Cluster        bool   // the servers belong to one Redis Cluster; go-redis v8 needs at least two of them
	Master         string // if it is not empty, the server is a Sentinel that monitors a master with this name
	User, Password string
	Connections    int  // the size of the pool of go-redis v9; 0 means the default
	Untuned        bool // rueidis has its default settings, such as client-side caching, and redigo keeps fewer connections
}

// Nodes returns the number of independent servers. A Cluster counts as one.
func (c Config) Nodes() int {
	if c.Cluster {
		return 1
	}
	return len(c.Servers)
}

// Expiry is the default expiry of both redlatch and redsync.
const Expiry = 8 * time.Second

// Open connects a peer to its servers. The connections stay open until the process ends.
func (cs *Clients) Open(c Config) (Do, error) {
	var open func(Config, []source) (Do, error)
	switch library := c.Peer.Library(); {
	case library == Default, library == Batching, library == Guarded:
		open = openRedlatch
	case library == DropIn:
		open = openDropIn
	case library == Redsync, library == FailFast, library == Tuned, library == LongDelays, library == Extending, library == Restoring:
		open = openRedsync
	case c.Peer == Redislock.On(GoRedis), c.Peer == Redislock.On(AutoPipeline):
		open = openRedislock
	case c.Peer == Raw.On(Redigo):
		open = openRawRedigo
	case c.Peer == Raw.On(Rueidis):
		open = openRawRueidis
	case c.Peer == Rueidislock.On(Rueidis):
		return openRueidislock(c) // creates its own client
	default:
		return nil, fmt.Errorf("unknown peer %q", c.Peer)
	}
	sources, err := cs.sources(c)
	if err != nil {
		return nil, err
	}
	if c.Peer.Client() != PerRequest {
		return open(c, sources)
	}
	return func(ctx context.Context, name string, fn func(context.Context) error) error {
		do, err := open(c, sources)
		if err != nil {
			return err
		}
		return do(ctx, name, fn)
	}, nil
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
