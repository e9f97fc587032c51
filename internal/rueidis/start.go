package rueidis

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// A started is a command that [commander.Start] has passed to a separate goroutine.
type started struct {
	aside.Call
	client  *Client
	args    []any
	bounded driver.Bounded
	sending sending

	reply any // written by Run
	err   error
}

// Start implements [pool.Starter].
func (c *commander) Start(ctx context.Context, timeout, wait time.Duration, args []any) (any, pool.Finish) {
	s := &started{client: &c.client, args: args}
	now := time.Now()
	s.bounded.Init(ctx, now.Add(timeout))
	s.sending.Context = &s.bounded
	if ctx.Err() != nil || !s.TryStart(now, c.aside, s) {
		return nil, driver.Postpone(c, timeout, args)
	}
	if s.WaitFor(ctx, wait) && s.err == nil && s.sending.times.Load() <= 1 {
		s.bounded.Cancel()
		return s.reply, nil
	}
	return nil, func(ctx context.Context) (reply any, resent bool, err error) {
		defer s.bounded.Follow(ctx)()
		if err = s.Wait(&s.bounded, nil); err == nil {
			reply, err = s.reply, s.err
		}
		return c.conclude(ctx, timeout, args, &s.sending, reply, err)
	}
}

// Run implements [aside.Task].
func (s *started) Run() {
	defer recoverCrossSlot(&s.err)
	s.reply, s.err = s.client.Do(&s.sending, s.args, false)
}

// Late implements [aside.Task].
func (s *started) Late() {}
