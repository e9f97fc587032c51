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

// A stepContext restarts a [queueTimer] at each step of a request, so that the timer spares a request that has just received its
// connection. Go-redis v8 would close that connection. After some cancelled dials, that client also stops dialling for a while.
type stepContext struct {
	context.Context
	queue *queueTimer
}

// Done implements [context.Context]. Go-redis v8 calls Done before each wait for a connection, a dial or a reply. The default
// dialer for TLS makes no such call. If a hook derives a cancellable context, the timer restarts only once for each command.
func (c stepContext) Done() <-chan struct{} {
	c.queue.timer.Reset(c.queue.limit)
	return c.Context.Done()
}
