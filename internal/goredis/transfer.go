package goredis

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// A transfer is a command that a separate goroutine sends through go-redis. Where possible, it contains a [mark], which
// stops go-redis from sending the command after the caller has given up.
type transfer struct {
	aside.Call
	commander *commander
	args      []any // belongs to the caller
	timeout   time.Duration
	reserved  time.Duration   // see commander.reservedTime
	bounded   context.Context // ends when the timeout, less the reserved time, has passed

	mark mark
	own  bool // the driver has created the command of go-redis, and watches its attempts
	send func() (any, error)

	reply any // written by Run
	err   error
}

// Do implements [pool.Commander].
func (c *commander) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	return c.do(ctx, timeout, args, false)
}

// do implements Do for the commander and for its [detour].
func (c *commander) do(ctx context.Context, timeout time.Duration, args []any, detour bool) (reply any, resent bool, err error) {
	if err := ctx.Err(); err != nil {
		return nil, false, pool.NotSent(err)
	}
	limit := aside.Max
	if detour {
		limit = aside.MaxUrgent
	}
	cmd := &transfer{commander: c, args: args, timeout: timeout, reserved: c.reservedTime(ctx, timeout)}
	bounded, cancel := driver.WithTimeout(ctx, timeout-cmd.reserved)
	defer cancel()
	cmd.prepare(bounded, detour)
	if cmd.Start(bounded, &c.state.Aside, limit, cmd) != nil {
		return nil, false, pool.NotSent(driver.EndError(ctx, timeout))
	}
	return cmd.wait(ctx)
}

// Start implements [pool.Starter].
func (c *commander) Start(ctx context.Context, timeout, wait time.Duration, args []any) (any, pool.Finish) {
	both := &struct { // a single allocation
		transfer
		context driver.Bounded
	}{transfer: transfer{commander: c, args: args, timeout: timeout, reserved: c.reservedTime(ctx, timeout)}}
	cmd, bounded := &both.transfer, &both.context
	now := time.Now()
	bounded.Init(ctx, now.Add(timeout-cmd.reserved))
	cmd.prepare(bounded, false)
	if ctx.Err() != nil || !cmd.TryStart(now, &c.state.Aside, cmd) {
		return nil, driver.Postpone(c, timeout, args)
	}
	if cmd.WaitFor(ctx, min(wait, timeout-cmd.reserved)) {
		if sent := cmd.mark.close(); cmd.succeeded(sent, cmd.reply, cmd.err) && !repeated(sent, nil) {
			bounded.Cancel()
			return cmd.reply, nil
		}
	}
	return nil, func(ctx context.Context) (any, bool, error) {
		defer bounded.Follow(ctx)()
		return cmd.wait(ctx)
	}
}

// prepare creates the command of go-redis.
func (c *transfer) prepare(bounded context.Context, detour bool) {
	client := &c.commander.client
	args := conventional(c.args)
	c.bounded = bounded
	if client.ClusterPipelines {
		args = withOneKey(args)
	}
	if client.Pipelined != nil && !detour && driver.SetNXOrScript(args) && !(client.ClusterPipelines && severalKeys(args)) {
		c.mark.share(args)
		c.send = client.Pipelined(bounded, args)
		return
	}
	c.mark.insert(args, markable(args))
	var cmd Command
	cmd, c.send = client.Command(bounded, args)
	c.own = cmd != nil
	c.mark.watch(cmd, client)
}

// Run implements [aside.Task].
func (c *transfer) Run() {
	if c.reply, c.err = c.send(); c.mark.shared {
		c.mark.finish()
	}
	if c.err != nil {
		c.commander.client.leaveReplica(c.bounded, c.args, c.err)
	}
}

// Late implements [aside.Task].
func (c *transfer) Late() {}

// wait waits for the command, and returns the results of Do. The argument is the context of the caller.
func (c *transfer) wait(ctx context.Context) (reply any, resent bool, err error) {
	if err = c.Wait(c.bounded, func() time.Duration { return c.mark.extraWait(c.reserved) }); err == nil {
		reply, err = c.reply, c.err
	}
	sent := c.mark.close()
	switch {
	case c.succeeded(sent, reply, err):
		return reply, repeated(sent, nil), nil
	case err == nil, errors.Is(err, c.commander.client.Nil):
		err = errNoAttempt // go-redis v8 sends nothing if MaxRetries is less than -1
	case unwritten(sent):
		err = c.commander.whyNotSent(ctx, c.reserved, err)
	}
	return nil, repeated(sent, err), c.commander.explain(ctx, c.bounded, c.timeout, sent, err)
}

// succeeded reports whether go-redis has returned a reply of the server other than an error, and records that the
// server has replied. The first argument is the result of [mark.close].
func (c *transfer) succeeded(sent int, reply any, err error) bool {
	ok := err == nil && reply != nil || err != nil && errors.Is(err, c.commander.client.Nil) && (sent != 0 || !c.own)
	if replied := &c.commander.state.Replied; ok && !replied.Load() {
		replied.Store(true)
	}
	return ok
}
