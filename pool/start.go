package pool

import (
	"context"
	"time"
)

// A Starter is a [Commander] whose commands can outlast the call that has sent them. With a Starter, a Locker needs
// neither a goroutine nor further timers for a request that the server answers promptly.
type Starter interface {
	Commander

	// Start sends a command like Do, but waits only until ctx is done or the time "wait" has passed, which is shorter
	// than the timeout. Start returns the reply if the command has succeeded by then, and was sent only once.
	//
	// In all other cases, Start returns a function, which the caller calls exactly once. Until then, the command goes on
	// even if ctx is cancelled.
	Start(ctx context.Context, timeout, wait time.Duration, args []any) (reply any, finish Finish)
}

// A Finish function waits for the command of [Starter.Start], and returns what [Commander.Do] would have returned. Its
// context has the values and the deadline of the context of Start.
type Finish func(context.Context) (reply any, resent bool, err error)

// CanStart reports whether the Commander of the node is a [Starter].
func (r *Redis) CanStart() bool { return r.starter != nil }

// Start is to [Redis.Ask] what [Starter.Start] is to Do. It returns either the answer, or a function that completes
// the request. The caller must call that function exactly once.
func (r *Redis) Start(ctx context.Context, req *Request, wait time.Duration) (a Answer, finish func(context.Context) (Answer, error)) {
	c := call{redis: r, ctx: ctx, start: time.Now(), Request: *req, resent: !req.FirstSent.IsZero()}
	if !c.startsWithin(wait) {
		return Answer{}, c.later((*call).ask)
	}
	cmd, err := c.build()
	if err != nil {
		return Answer{}, failWith(err)
	}
	reply, unfinished := r.starter.Start(ctx, c.Timeout, wait, cmd.args)
	if unfinished != nil {
		return Answer{}, c.later(func(c *call) (Answer, error) { return c.complete(cmd, c.waitFor(unfinished)) })
	}
	c.sent = true
	c.noteLoaded(cmd)
	if c.needsKeyCheck(cmd, reply) { // Start sends only one command
		return Answer{}, c.later((*call).checkResentAcquire)
	}
	answer, err := c.read(cmd, reply)
	if err != nil {
		return Answer{}, failWith(err)
	}
	return answer, nil
}

// startsWithin reports whether [Starter.Start] can send the first command of the request with the given wait.
func (c *call) startsWithin(wait time.Duration) bool {
	ordinary := !c.Detour && !c.resent && c.RetainAs == ""
	fits := 0 < wait && wait < c.Timeout
	return c.redis.CanStart() && ordinary && fits
}

// later returns the function that completes a request with its remaining step.
func (c *call) later(step func(*call) (Answer, error)) func(context.Context) (Answer, error) {
	rest := *c // a copy, so that a call with a prompt answer stays on the stack
	return func(ctx context.Context) (Answer, error) {
		rest.ctx = ctx
		return rest.conclude(step(&rest))
	}
}

// failWith returns the function for a request that has already failed.
func failWith(err error) func(context.Context) (Answer, error) {
	return func(context.Context) (Answer, error) { return Answer{}, err }
}

// waitFor waits for a started command. It does so even after the timeout, because the command may have taken effect.
func (c *call) waitFor(finish Finish) attempt {
	reply, resent, err := finish(c.ctx)
	return attempt{via: c.redis.commander, reply: reply, resent: resent, err: err}
}
