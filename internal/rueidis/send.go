package rueidis

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/role"
)

// send implements [driver.Sender.Send].
func (c *commander) send(call *driver.ClientCall) (reply any, resent bool, err error) {
	if !call.Begin() {
		return nil, false, context.Canceled
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(&call.Context))
	defer cancel()
	call.Context.OnGivenUp(func() { cancelLater(call, cancel) })
	r := c.attempt(ctx, c.client.Do, call)
	if driver.ReadOnly(r.Err) {
		r = c.leaveReplica(ctx, call, r)
	}
	return r.Reply, false, r.Err
}

// cancelLater cancels a command whose caller has given up, but not while the client might be connecting for it. If the
// context of a handshake ends, the client fails all calls that wait for that connection. If the server is full, the client
// even panics in a goroutine of its own.
//
// Nor is a command cancelled while it is awaited. The client would return it at once, although it stays on its way.
func cancelLater(call *driver.ClientCall, cancel context.CancelFunc) {
	connecting := driver.ConnectTime - time.Since(call.Began)
	time.AfterFunc(max(connecting, call.Awaits), cancel)
}

// attempt passes a command to the method Do or DoBlocking of a [Client].
func (c *commander) attempt(ctx context.Context, do func(context.Context, []any, bool) (any, error), call *driver.ClientCall) (r driver.Result) {
	defer recoverCrossSlot(&r.Err)
	s := &sending{Context: ctx, command: &call.Outgoing}
	r.Reply, r.Err = do(s, call.Args, false)
	return c.conclude(s, call.Args, r)
}

// DoAll implements [driver.Batcher]. A command counts as sent once the client has received it, because a wrapper can
// hide the moment of the write.
func (c *commander) DoAll(ctx context.Context, timeout time.Duration, commands []*driver.Outgoing) []driver.Result {
	results := make([]driver.Result, len(commands))
	wanted, indexes := make([][]any, 0, len(commands)), make([]int, 0, len(commands))
	for i, command := range commands {
		if command.Begin() {
			wanted, indexes = append(wanted, command.Args), append(indexes, i)
			results[i].Err = driver.ErrNoBatch // unless the client returns a result
		}
	}
	if len(wanted) == 0 {
		return results
	}
	bounded, cancel := context.WithTimeout(ctx, max(timeout, driver.ConnectTime)) // see cancelLater
	defer cancel()
	s := &sending{Context: bounded}
	for i, r := range driver.Or(func() []driver.Result { return c.client.DoAll(s, wanted) }, nil) {
		r = c.conclude(s, wanted[i], r)
		if driver.ReadOnly(r.Err) { // the caller then uses Do, which finds a connection to the new master
			r.Err = driver.Replaced(r.Err)
		}
		results[indexes[i]] = r
	}
	return results
}

// A sending value is the context that the client receives.
type sending struct {
	context.Context
	command *driver.Outgoing // nil for a batch
	times   atomic.Int32
}

// Deadline reports no deadline, even if the wrapped context has one. If the client saw a deadline, it might reserve the
// connection for this command. It would then ignore cancellation, and would close the connection at the deadline even
// if other calls needed it.
func (s *sending) Deadline() (time.Time, bool) { return time.Time{}, false }

// Err implements context.Context, and counts how often it is called. The client calls Err before each attempt to send a
// command, so the count shows whether the command was resent. Hooks can call Err as well, and so does the client
// after a failure. Only a count of 1 is therefore certain.
//
// The count is needed because the client resends commands without reporting it. It resends a command that the server
// has refused, for example with MOVED. It also resends a command if the connection breaks after its ConnLifetime has
// passed, even if the server has executed the command. The count stays 0 if a wrapper derives its own context.
//
// For a withdrawn command, Err fails although Done is still open. That prevents the next attempt, but ends neither a
// handshake nor the wait for a reply.
func (s *sending) Err() error {
	s.times.Add(1)
	if s.command != nil && s.command.Withdrawn(false) { // the count is too uncertain to show a repetition
		return context.Canceled
	}
	return s.Context.Err()
}

// conclude converts the result of a command that the client has returned. It never reports a command as resent, because
// a count that is too high would turn a release into a success, or make a call release another client's key.
func (c *commander) conclude(s *sending, args []any, r driver.Result) driver.Result {
	once := s.times.Load() == 1
	if r.Err != nil {
		r.Reply, r.Err = nil, c.explain(once, r.Err)
	}
	if !once && r.Err == nil && driver.RoleOf(args) == role.Acquires {
		c.uncounted.Store(true)
	}
	return r
}
