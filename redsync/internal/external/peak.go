package external

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/reworded"
	"github.com/redlatch/redlatch/internal/scope"
)

// askWithinQueueLimit is like ask, but applies [scope.WithQueueLimit]. Redsync ends the context of a try at about the same
// time, so every pool expects that.
func (n *Node) askWithinQueueLimit(ctx context.Context, req protocol.Request, start time.Time, again bool) (protocol.Answer, error) {
	limit, ok := scope.QueueLimit(ctx)
	if !ok || !n.pooled {
		return n.ask(ctx, req, start, again)
	}
	queued, leave := context.WithCancel(ctx)
	defer leave()
	timer := time.AfterFunc(limit, leave)
	a, err := n.ask(queued, req, start, again)
	if left := !timer.Stop(); left && ctx.Err() == nil && reworded.Cancelled(err) {
		return a, driver.Because(err, scope.ErrLeftQueue)
	}
	return a, err
}
