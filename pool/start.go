package pool

import (
	"context"
	"errors"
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
	c := call{redis: r, ctx: ctx, start: time.Now(), Request: *req, resent: !req.FirstSent.IsZero(), wait: wait}
	if r.starter == nil || wait <= 0 || req.Detour || c.resent || req.RetainAs != "" {
		return Answer{}, c.resumeAt((*call).answer)
	}
	a, err := c.answer()
	switch err {
	case nil:
		return a, nil
	case errUnfinished:
		return Answer{}, c.resumeAt((*call).answer)
	case errKeyUnchecked:
		return Answer{}, c.resumeAt((*call).checkKey)
	}
	return Answer{}, func(context.Context) (Answer, error) { return Answer{}, err }
}

// These errors tell [Redis.Start] how far a request has come. They never reach its caller.
var (
	// errUnfinished is returned by [call.do] if the first command of a request is still under way.
	errUnfinished = errors.New("the command is under way")

	// errKeyUnchecked is returned by [call.set] if the SET has found a key that an earlier attempt might have set.
	errKeyUnchecked = errors.New("the key has not been checked")
)

// resumeAt returns the function that completes a request with the given step.
func (c *call) resumeAt(step func(*call) (Answer, error)) func(context.Context) (Answer, error) {
	later := *c // a copy, so that a call with a prompt answer stays on the stack
	later.wait = 0
	return func(ctx context.Context) (Answer, error) {
		later.ctx = ctx
		return step(&later)
	}
}

// checkKey completes a request that has stopped with errKeyUnchecked.
func (c *call) checkKey() (Answer, error) { return c.conclude(c.checkResentAcquire()) }

// send passes a command to the Commander. If [Redis.Start] has already sent this command, send waits for its reply.
func (c *call) send(commander Commander, timeout time.Duration, args []any) (reply any, resent bool, err error) {
	switch finish := c.finish; {
	case finish != nil:
		c.finish = nil
		return finish(c.ctx)
	case c.wait == 0:
		return commander.Do(c.ctx, timeout, args...)
	case timeout <= c.wait:
		return nil, false, errUnfinished
	}
	if reply, c.finish = c.redis.starter.Start(c.ctx, timeout, c.wait, args); c.finish != nil {
		return nil, false, errUnfinished
	}
	return reply, false, nil
}
