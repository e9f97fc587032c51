// Package protocol defines the requests that a lock sends to its servers, and implements them for Redis.
//
// An [Asker] represents one lock server, called a node. Each [Request] to a node acquires, extends, releases or checks
// one lock. [NewRedis] returns a node that converts requests into commands and Lua scripts. It requires a [Commander],
// which sends the commands to the server.
//
// Package pool publishes the names that programs need. Other packages use those names where they exist.
package protocol

import (
	"context"
	"sync/atomic"
	"time"
)

// An Asker represents one node: an independent lock server, usually a Redis master. Each pool.Pool is an Asker.
type Asker interface {
	// Ask sends a request to the node and returns the node's answer.
	//
	// Ask returns when the node answers, when ctx is done, or when req.Timeout has passed,
	// whichever is first. The error indicates whether the request took effect:
	//
	//	nil             the node has answered
	//	ErrNotSent      the request was not sent, and had no effect
	//	*ServerError    the node refused the request, which had no effect
	//	other errors    unknown: the request may take effect, even later
	//
	// If the request has timed out, the error matches [ErrNoAnswer]. If ctx is done, the error
	// matches the context's error.
	//
	// Ask is safe for concurrent use. It resends a request only if doing so is harmless.
	Ask(ctx context.Context, req Request) (Answer, error)
}

// Redis is a node backed by a Redis server, or by another server with the same protocol.
//
// A lock is a string key with the lock's name and a time to live. The value of the key identifies
// the client that holds the lock. Helper keys store the wait queue and the counter of fencing
// tokens. If the server refuses access to the wait queue, the lock works without a queue.
type Redis struct {
	commander Commander
	starter   Starter   // the commander, or nil if it is not a Starter
	own       ownDriver // the commander, or nil if it does not come from a driver of this project
	keys      keyCache
	refusals  *Refusals

	// transit is the server's time at the arrival of the latest booking, minus this machine's time at its start, in milliseconds.
	transit atomic.Int64
}

var _ Listener = (*Redis)(nil)

// NewRedis returns a node that sends its commands through c.
func NewRedis(c Commander) *Redis { return NewRedisWithRefusals(c, new(Refusals)) }

// NewRedisWithRefusals is like [NewRedis], for nodes that use the same client. These nodes share r,
// so a new node does not repeat a request that the server has just refused.
func NewRedisWithRefusals(c Commander, r *Refusals) *Redis {
	starter, _ := c.(Starter)
	own, _ := c.(ownDriver)
	return &Redis{commander: c, starter: starter, own: own, refusals: r}
}

// Commander returns the Commander of the node. Use it to send other commands to the server.
func (r *Redis) Commander() Commander { return r.commander }

// Ask implements [Asker]. Usually, it sends one command for each request. If the server has not
// loaded a script, Ask sends the whole script. If the server denies access to optional helper keys,
// Ask repeats the request without these keys. If the server has closed the connection, Ask repeats
// the command. If an Acquire was sent more than once and the key exists, Ask reads the key to find
// out whether an earlier attempt set it.
func (r *Redis) Ask(ctx context.Context, req Request) (Answer, error) {
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: req, resent: !req.FirstSent.IsZero()}
	return c.conclude(c.ask())
}

// CanStart reports whether the Commander of the node is a [Starter].
func (r *Redis) CanStart() bool { return r.starter != nil }

// Start is to [Redis.Ask] what [Starter.Start] is to Do. It returns either the answer, or a function that completes
// the request. The caller must call that function exactly once.
func (r *Redis) Start(ctx context.Context, req *Request, wait time.Duration) (a Answer, finish func(context.Context) (Answer, error)) {
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: *req, resent: !req.FirstSent.IsZero()}
	if !c.startsWithin(wait) {
		return Answer{}, c.later((*conversation).ask)
	}
	cmd, err := c.build()
	if err != nil {
		return Answer{}, failWith(err)
	}
	reply, unfinished := r.starter.Start(ctx, c.Timeout, wait, cmd.args)
	if unfinished != nil {
		return Answer{}, c.later(func(c *conversation) (Answer, error) { return c.complete(cmd, c.waitFor(unfinished)) })
	}
	c.sent = true
	c.noteLoaded(cmd)
	answer, err := c.read(cmd, reply)
	if err != nil {
		return Answer{}, failWith(err)
	}
	if c.needsKeyCheck(cmd, answer.State) { // Start sends only one command
		return Answer{}, c.laterKeyCheck(answer)
	}
	return answer, nil
}

// startsWithin reports whether [Starter.Start] can send the first command of the request with the given wait.
func (c *conversation) startsWithin(wait time.Duration) bool {
	ordinary := !c.Detour && !c.resent && c.RetainAs == ""
	fits := 0 < wait && wait < c.Timeout
	return c.redis.CanStart() && ordinary && fits
}

// build returns the first command of the request, or the reason why the request cannot work.
func (c *conversation) build() (prepared, error) {
	if err := c.validate(); err != nil {
		return prepared{}, err
	}
	required := c.required()
	if required&withGuard != 0 && c.redis.Rehashes() {
		return prepared{}, errGuardOnRing
	}
	k := c.redis.keys.of(c.Name)
	plainTry := c.Op == Acquire && !c.Wait && !c.Explain && required == 0
	if plainTry && c.looks() {
		return c.prepare(&lookSetScript, c.lookSetCommand(k)), nil
	}
	if plainTry { // Exclusion: the server sets the key only if no other client has it (S1)
		return prepared{args: []any{"SET", k.lock, c.Value, "NX", "PX", c.milliseconds()}}, nil
	}
	return c.buildScript(k), nil
}
