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
		return n.ask(ctx, req, start, again, nil)
	}
	queued, leave := context.WithCancel(ctx)
	defer leave()
	queue := &queueTimer{limit: limit, timer: time.AfterFunc(limit, leave)}
	defer queue.timer.Stop()
	a, err := n.ask(queued, req, start, again, queue)
	if left := queued.Err() != nil && ctx.Err() == nil; left && reworded.Cancelled(err) {
		return a, driver.Because(err, scope.ErrLeftQueue)
	}
	return a, err
}

// A queueTimer cancels a request that has waited too long, usually for a connection.
type queueTimer struct {
	limit time.Duration
	timer *time.Timer
}

// A stepContext gives each step of a request the whole time of a [queueTimer], so that the timer spares a request that has just
// received its connection. Go-redis v8 would close that connection, and it stops dialling for a while after some cancelled dials.
type stepContext struct {
	context.Context
	queue *queueTimer
}

// Done implements [context.Context]. Go-redis v8 calls it when it begins to wait for a connection, a dial or a reply. Its own
// dialer for TLS does not, and a hook that derives a cancellable context hides all steps of a command.
func (c stepContext) Done() <-chan struct{} {
	c.queue.timer.Reset(c.queue.limit)
	return c.Context.Done()
}
