package driver

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// Postpone returns the Finish function for a command that [pool.Starter.Start] could not send at once.
func Postpone(c pool.Commander, timeout time.Duration, args []any) pool.Finish {
	start := time.Now()
	return func(ctx context.Context) (any, bool, error) {
		return c.Do(ctx, max(timeout-time.Since(start), 1), args...)
	}
}

// Start is like [pool.Redis.Start], but might wait for a shorter time.
func (n *Node) Start(ctx context.Context, req pool.Request, wait time.Duration) (pool.Answer, func(context.Context) (pool.Answer, error)) {
	var firstCheck time.Time
	if n.checksRefusal(&req) {
		firstCheck = time.Now().Add(refusalDelay)
	}
	a, finish := n.Redis.Start(ctx, &req, min(wait, refusalDelay))
	if finish == nil {
		return a, nil
	}
	return a, n.finisher(req, firstCheck, finish)
}

// finisher adds the work of [Node.Ask] to the function that completes req. Unless firstCheck is zero, the request
// gives up from that time on if the server refuses connections.
func (n *Node) finisher(req pool.Request, firstCheck time.Time, finish func(context.Context) (pool.Answer, error)) func(context.Context) (pool.Answer, error) {
	return func(ctx context.Context) (a pool.Answer, err error) {
		if !firstCheck.IsZero() {
			a, err = n.unlessRefused(ctx, time.Until(firstCheck), finish)
		} else {
			a, err = finish(ctx)
		}
		if err != nil {
			n.Recovery.failed(ctx, &req, err, n.Redis.Ask)
		}
		return a, err
	}
}
