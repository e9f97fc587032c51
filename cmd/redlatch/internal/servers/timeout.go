package servers

import (
	"cmp"
	"context"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
)

// SpareTimeout is how long [Ask] waits for a server that the quorum can do without.
const SpareTimeout = 2 * time.Second

// Patience returns how long a request waits for a server that the quorum needs. The node timeout is 0 by default.
func Patience(nodeTimeout time.Duration) time.Duration {
	return cmp.Or(nodeTimeout, node.UsualQuorumTimeout)
}

// Patience returns the [Patience] for the node timeout of c.
func (c *Configuration) Patience() time.Duration { return Patience(c.nodeTimeout) }

// A Reply is the answer of one server, or the reason why the server has not answered.
type Reply[T any] = survey.Reply[T]

// A Request sends a request to a server, and waits for the answer until ctx is done or the timeout has passed.
type Request[T any] func(ctx context.Context, s *Server, timeout time.Duration) (T, error)

// Ask sends a request to all servers at the same time, and returns their replies in the order of c.Servers.
//
// Ask waits for a silent server for the duration of [Configuration.Patience]. Unless the user has set the node timeout,
// that time shrinks to SpareTimeout if too many servers have failed, or if the function decided returns true. In the
// argument of decided, each silent server has an error.
func Ask[T any](ctx context.Context, c *Configuration, request Request[T], decided func([]Reply[T]) bool) []Reply[T] {
	return surveyOf(c, request, decided).Run(ctx)
}

// AskInSteps is like [Ask] for a request that takes any number of steps. The timeout of the request applies to each step,
// and only the request itself limits the wait for a server that the quorum needs.
func AskInSteps[T any](ctx context.Context, c *Configuration, request Request[T], decided func([]Reply[T]) bool) []Reply[T] {
	s := surveyOf(c, request, decided)
	s.Patience = 0
	s.Spare = func(elapsed time.Duration) time.Duration { return max(c.spare(elapsed), elapsed+elapsed/4) }
	return s.Run(ctx)
}

// surveyOf returns the survey that implements Ask.
func surveyOf[T any](c *Configuration, request Request[T], decided func([]Reply[T]) bool) survey.Survey[T] {
	return survey.Survey[T]{
		Nodes: len(c.Servers), Rule: c.Rule(), Patience: c.Patience(), Decided: decided, Spare: c.spare,
		Request: func(ctx context.Context, i int) (T, error) { return request(ctx, c.Servers[i], c.Patience()) },
	}
}

// spare returns the time limit of a survey that needs no further answer after the elapsed time.
func (c *Configuration) spare(elapsed time.Duration) time.Duration {
	if c.nodeTimeout > 0 {
		return c.nodeTimeout
	}
	return max(SpareTimeout, elapsed+elapsed/4) // a server that is about as slow as the quorum still answers
}

// Agree reports whether a quorum of the servers has sent an answer that the function accepts.
func Agree[T any](c *Configuration, replies []Reply[T], accepts func(T) bool) bool {
	return survey.Agree(c.Rule(), replies, accepts)
}

// CloseLocker closes l, and gives the servers the duration d to confirm pending releases. Unreleased keys expire.
func CloseLocker(ctx context.Context, l *redlatch.Locker, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	l.Close(ctx)
}

// CloseInterrupted is like [CloseLocker] for a Locker whose attempt to acquire the named lock was cancelled. A slow
// quorum can still grant that lock, and no call has waited for its release. The duration d therefore begins only when a
// quorum responds. If no quorum responds within [Configuration.Patience], CloseInterrupted gives up.
func (c *Configuration) CloseInterrupted(l *redlatch.Locker, name string, d time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		defer cancel()
		start := time.Now()
		if c.responds(ctx, name) {
			d += time.Since(start)
		}
		select {
		case <-time.After(d - time.Since(start)):
		case <-ctx.Done():
		}
	}()
	l.Close(ctx)
}

// responds reports whether a quorum of the servers answers a request that changes nothing.
func (c *Configuration) responds(ctx context.Context, name string) bool {
	check := func(ctx context.Context, s *Server, timeout time.Duration) (protocol.Answer, error) {
		return s.Pool.Ask(ctx, protocol.Request{Op: protocol.Check, Name: name, Value: "check", Timeout: timeout})
	}
	answered := func(replies []Reply[protocol.Answer]) bool {
		return Agree(c, replies, func(protocol.Answer) bool { return true })
	}
	s := surveyOf(c, check, answered)
	s.Spare = nil
	return answered(s.Run(ctx))
}
