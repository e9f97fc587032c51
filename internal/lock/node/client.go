package node

import (
	"reflect"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// A Description contains what a pool tells about its Redis client.
type Description struct {
	Pool pool.Pool

	// ID is equal for all pools of the same node. It is nil if the pool has no such value.
	ID any

	// Underlying is equal for all pools with the same connections, even if their clients are different wrappers.
	Underlying any

	Bounded     bool // see protocol.Bounded
	Listens     bool // see protocol.Listener
	Rehashes    bool // see protocol.Rehasher
	Connections int  // see protocol.Limited

	poolSize PoolSize       // the most connections to one server
	idler    protocol.Idler // the pool, or nil
	traits   traits.Traits
}

// Describe reads all that p tells about its client.
func Describe(p pool.Pool) Description {
	c := Description{Pool: p, Underlying: p}
	if p, ok := p.(protocol.Identified); ok {
		c.Underlying = p.ID()
	}
	if identifies(c.Underlying) {
		c.ID = c.Underlying
	}
	if p, ok := p.(protocol.Sharer); ok {
		c.Underlying = p.SharedClient()
	}
	if p, ok := p.(protocol.Bounded); ok {
		c.Bounded = p.Bounded()
	}
	if p, ok := p.(protocol.Rehasher); ok {
		c.Rehashes = p.Rehashes()
	}
	if p, ok := p.(protocol.Limited); ok {
		c.Connections = p.Connections()
	}
	c.poolSize = PoolSize(c.Connections)
	if p, ok := p.(protocol.Sized); ok && c.poolSize == 0 {
		c.poolSize = PoolSize(p.PoolSize())
	}
	_, c.Listens = p.(protocol.Listener)
	c.idler, _ = p.(protocol.Idler)
	c.traits, _ = traits.Of(p)
	return c
}

// identifies reports whether id can stand for a node. Pointers to different values of size zero can be equal.
func identifies(id any) bool {
	v := reflect.ValueOf(id)
	return v.Comparable() && (v.Kind() != reflect.Pointer || v.Type().Elem().Size() > 0)
}
