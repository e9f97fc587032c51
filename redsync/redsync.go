package redsync

import (
	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/internal/external"
	"github.com/redlatch/redlatch/redsync/redis"
)

// A Redsync creates mutexes for a set of nodes. A Redsync is safe for concurrent use.
type Redsync struct {
	locker  *redlatch.Locker
	mutexes *redlatch.Locker // a Locker for the same nodes, with the defaults of redsync
	nodes   int              // the number of nodes

	handoffs *handoffs
}

// New returns a Redsync for the given nodes. Each pool stands for one node. If there are several nodes, they must be
// independent of each other, and a majority must grant each lock (Redlock). Create one client for each server.
// With two clients for one server, calls fail even for free locks. The text of an [*ErrTaken] then names that cause,
// and the joined errors of the nodes end with one more error that names it.
//
// To move a running service to more servers, add one server at a time, as docs/redlock.md describes.
//
// Packages such as github.com/redlatch/redlatch/redsync/redis/goredis/v9 create pools. New also accepts pools from the
// original redsync, and your own pools, which need not store locks in Redis. Mutexes call the same methods of such a
// pool's connections as the original does, with arguments of the same types. They also call Get and PTTL, and recover
// from a panic in these two. Waiting clients poll, and fencing tokens and the restart guard are not available.
// With a pool of your own, mutexes do not notice a restart of the server either, and cannot keep a minimum hold.
//
// The list must contain 1 to 64 pools, all distinct and non-nil. Otherwise, every call that uses a lock returns an
// error that matches [redlatch.ErrConfig].
func New(pools ...redis.Pool) *Redsync {
	nodes := make([]pool.Pool, len(pools))
	for i, p := range pools {
		nodes[i] = nodeOf(p, len(pools) > 1)
	}
	locker := redlatch.New(nodes...)
	r := &Redsync{locker: locker, nodes: len(nodes), handoffs: new(handoffs)}
	r.mutexes = locker.With(r.defaults, noOwner)
	return r
}

// noOwner makes values look like those of the original redsync.
var noOwner = redlatch.WithOwner("")

// defaults is an option that applies the default settings of the original redsync.
func (r *Redsync) defaults(m private.Mutex) {
	settings := &m.Terms().Redsync
	*settings = dropin.Defaults()
	settings.Served = r.handoffs.served
}

// nodeOf returns p if it implements pool.Pool. Otherwise it returns a node that uses the connections of p: see [external.New].
func nodeOf(p redis.Pool, votes bool) pool.Pool {
	if nilable.IsNil(p) {
		return nil
	}
	if node, ok := p.(pool.Pool); ok {
		return node
	}
	return external.New(p, votes)
}

// Redlatch returns a Locker for the same nodes. The Locker uses redlatch's defaults, not redsync's. On a saturated
// lock, the Locker can starve processes that use the original redsync.
//
// Call Redlatch().Close before you close a client of rueidis or valkey-go: see [redlatch.Locker.Close]. With several
// nodes, also call it before the program exits with a lock that must stay held. Otherwise, the slowest node can miss
// the lock's key.
func (r *Redsync) Redlatch() *redlatch.Locker { return r.locker }

// NewMutex returns a Mutex for the lock with the given name. The lock's key on the nodes has the same name, byte for
// byte. If an option is invalid, the methods of the Mutex that use this option return an error that matches
// [redlatch.ErrConfig].
func (r *Redsync) NewMutex(name string, options ...Option) *Mutex {
	if r.locker == nil { // r is a zero Redsync, not created by New
		return New().NewMutex(name, options...)
	}
	m := &Mutex{mutex: r.mutexes.NewMutex(name), nodes: r.nodes, handoffs: r.handoffs}
	for _, option := range options {
		if option == nil {
			option = WithRedlatch(nil)
		}
		option.Apply(m)
	}
	return m
}
