// Package driver contains the code that the drivers for all client libraries share. It applies
// timeouts, converts errors, sends commands in batches and receives notifications.
//
// The program shares its Redis client with redlatch. If a caller gives up, the command's context ends, but the command stays
// with the client. A method that redsync never calls may panic, and the driver then uses a fallback (panic.go). Drivers
// intervene only in these ways, each at a limited rate:
//
//   - They repeat a command whose connection is closed or leads to a replica.
//   - They make go-redis reload the slots if a master is silent (recovery.go).
//   - They test whether a client is really closed (closed.go).
//   - They dial, so that errors can name their cause, and so that the heartbeat finds a server again (package internal/goredis).
//   - They send probes and hedged requests past shared pipelines (package internal/goredis).
//
// While a Ring of go-redis lacks a server, they also ask before each command under which name its key is stored (ring.go).
//
// Drivers read private fields only to find the client behind a wrapper or a copy (unwrap.go), to count the idle connections of
// a copy, to notice a closed client, or to learn the servers of a Ring.
package driver

import (
	"cmp"
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/driver/aside"
	"github.com/redlatch/redlatch/internal/protocol"
)

// StartWithRecovery is like [protocol.Redis.Start], and passes the error of a request to the node's [Recovery].
func (n *Node) StartWithRecovery(ctx context.Context, req protocol.Request, wait time.Duration) (protocol.Answer, func(context.Context) (protocol.Answer, error)) {
	n.adapt(&req)
	a, finish := n.Redis.Start(ctx, &req, wait)
	if finish == nil {
		return a, nil
	}
	return a, func(ctx context.Context) (protocol.Answer, error) {
		a, err := finish(ctx)
		n.Recovery.observe(ctx, err)
		return a, err
	}
}

// A Sender implements the methods Do and Start of a [protocol.Starter] for any client library. No library returns promptly
// in all situations, so each command has its own goroutine. If the caller gives up, the command stays with the library.
type Sender struct {
	*State

	// Send passes a command to the client library, after [Outgoing.Begin] has succeeded. It blocks for as long as the
	// library does, and has the results of [protocol.Commander.Do]. The Sender converts timeouts and context errors.
	Send func(*ClientCall) (reply any, resent bool, err error)

	// Pooled means that each command waits for a connection of its own, so that a cancellation affects no other command.
	Pooled bool

	// CancelCloses means that the library closes the connection of a cancelled command, so that the reply is lost.
	CancelCloses bool

	// Overdue is called once for a command that has no prompt reply, unless it is nil. It must not block.
	Overdue func(context.Context)

	// Whole is the Sender of the cluster client or the Ring that owns this Sender's client, or nil. The owner closes the
	// client of a server that has left, which does not count as a closed client.
	Whole *Sender

	trusting bool // errors that blame a closed client are not checked
}

// Do implements [protocol.Commander].
func (s *Sender) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	if err := ctx.Err(); err != nil {
		return nil, false, protocol.NotSent(err)
	}
	c := s.newCall(ctx, timeout, args)
	c.goroutine.Spawn(c.Began, (*clientTask)(c))
	return c.finish(ctx)
}

// Start implements [protocol.Starter]. It passes the command to a goroutine, and waits for a prompt reply.
func (s *Sender) Start(ctx context.Context, timeout, wait time.Duration, args []any) (any, protocol.Finish) {
	if ctx.Err() != nil {
		return nil, postpone(s.Do, timeout, args)
	}
	c := s.newCall(ctx, timeout, args)
	c.goroutine.Spawn(c.Began, (*clientTask)(c))
	prompt := c.goroutine.WaitFor(ctx, min(wait, c.promptFor()))
	if prompt && c.err == nil && !c.resent {
		return c.reply, nil
	}
	return nil, c.finish
}

// ReadTimeout implements [Batcher] for a driver that does not know the timeout of its client.
func (s *Sender) ReadTimeout() time.Duration { return assumedReadTimeout }

// newCall returns the ClientCall for a command that begins now.
func (s *Sender) newCall(ctx context.Context, timeout time.Duration, args []any) *ClientCall {
	c := &ClientCall{Outgoing: Outgoing{Args: args}, Began: time.Now(), Timeout: cmp.Or(timeout, aside.Forever), sender: s}
	var deadline time.Time
	if timeout != 0 {
		deadline = c.Began.Add(timeout)
	}
	c.Context.init(ctx, deadline)
	return c
}

// postpone returns the Finish function for a command that Start has not sent. The first argument is a method Do.
func postpone(do func(context.Context, time.Duration, ...any) (any, bool, error), timeout time.Duration, args []any) protocol.Finish {
	start := time.Now()
	return func(ctx context.Context) (any, bool, error) {
		return do(ctx, max(timeout-time.Since(start), 1), args...)
	}
}

// A clientTask is the work of the goroutine of a ClientCall.
type clientTask ClientCall

// Run implements [aside.Task]. It sends the command through the client library, and keeps the result for the caller.
func (t *clientTask) Run() {
	t.reply, t.resent, t.err = t.sender.Send((*ClientCall)(t))
	if t.phase.Swap(returned) == connected {
		t.sender.Usage.add(-1)
	}
	if t.err != nil { // the check allocates
		t.err = t.sender.checkClosed((*ClientCall)(t), t.err)
	} else if t.sender.closed.Load() { // a wrapper has replaced its closed client
		t.sender.closed.Store(false)
	}
	t.Context.end(context.Canceled)
}

// Late implements [aside.Task].
func (t *clientTask) Late() { t.forget() }
