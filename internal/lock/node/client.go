package node

import (
	"context"
	"reflect"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A Client describes the Redis client behind a pool.
type Client struct {
	Pool pool.Pool

	// ID is equal for all pools of the same node. It is nil if the pool has no such value.
	ID any

	// Underlying is equal for all pools with the same connections, even if their clients are different wrappers.
	Underlying any

	Bounded     bool // see pool.Bounded
	Listens     bool // see pool.Listener
	Rehashes    bool // see pool.Rehasher
	Connections int  // see pool.Limited

	poolSize PoolSize   // the most connections to one server
	keepsOne bool       // the client closes a second idle connection
	hasQueue bool       // a cancellation takes a command out of the queue for connections, and affects no other command
	spreads  bool       // the client has several servers, so the silence of one says nothing about the others
	idler    pool.Idler // the pool, or nil; likewise the next fields
	starter  starter
	late     lateSender
	dialer   dialer
	counter  counter
}

// A starter is a bounded pool that can send a request without waiting for its end: see [pool.Redis.Start]. Only a
// request that has no prompt answer then needs an [exchange].
type starter interface {
	CanStart() bool
	Start(ctx context.Context, req pool.Request, wait time.Duration) (a pool.Answer, finish func(context.Context) (pool.Answer, error))
}

// A lateSender is a pool whose client can send a command after Ask has returned.
type lateSender interface {
	// MayAcquire reports whether the client can still send an acquire with the given value.
	MayAcquire(value string) bool

	// MayAcquireAny reports whether that is true of any value.
	MayAcquireAny() bool
}

// A dialer is a pool whose client keeps dialling for a while before it reports an error.
type dialer interface {
	// Obstacle returns why the client cannot connect at present, or nil.
	Obstacle() error
}

// Describe reads the optional interfaces by which p describes its client.
func Describe(p pool.Pool) Client {
	c := Client{Pool: p, Underlying: p}
	if p, ok := p.(pool.Identified); ok {
		c.Underlying = p.ID()
	}
	if identifies(c.Underlying) {
		c.ID = c.Underlying
	}
	if p, ok := p.(pool.Sharer); ok {
		c.Underlying = p.SharedClient()
	}
	if p, ok := p.(pool.Bounded); ok {
		c.Bounded = p.Bounded()
	}
	if p, ok := p.(pool.Rehasher); ok {
		c.Rehashes = p.Rehashes()
	}
	if p, ok := p.(pool.Limited); ok {
		c.Connections = p.Connections()
	}
	c.poolSize = PoolSize(c.Connections)
	if p, ok := p.(pool.Sized); ok && c.poolSize == 0 {
		c.poolSize = PoolSize(p.PoolSize())
	}
	if p, ok := p.(interface{ KeepsOneConnection() bool }); ok {
		c.keepsOne = p.KeepsOneConnection()
	}
	if p, ok := p.(interface{ HasQueue() bool }); ok {
		c.hasQueue = p.HasQueue()
	}
	if p, ok := p.(interface{ Spreads() bool }); ok {
		c.spreads = p.Spreads()
	}
	if p, ok := p.(starter); ok && c.Bounded && p.CanStart() {
		c.starter = p
	}
	_, c.Listens = p.(pool.Listener)
	c.idler, _ = p.(pool.Idler)
	c.late, _ = p.(lateSender)
	c.dialer, _ = p.(dialer)
	c.counter, _ = p.(counter)
	return c
}

// identifies reports whether id can stand for a node. Pointers to different values of size zero can be equal.
func identifies(id any) bool {
	v := reflect.ValueOf(id)
	return v.Comparable() && (v.Kind() != reflect.Pointer || v.Type().Elem().Size() > 0)
}
