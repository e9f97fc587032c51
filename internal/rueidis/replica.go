package rueidis

import (
	"context"
	"errors"

	"github.com/redlatch/redlatch/internal/driver"
)

// maxReadOnlyTries is the maximum number of attempts for a command that servers refuse with READONLY. When a server
// becomes a replica, the client keeps its old connections to this server, and chooses one of them at random for each
// command. Before each retry, the driver asks the server to close a connection, which the client also chooses at random.
// With the usual 4 connections, fewer than one in a million commands use up their attempts.
const maxReadOnlyTries = 16

// leaveReplica repeats a command that a replica has refused with the result r, until a connection leads to a master. The
// program's other commands and subscriptions share the connections, so leaveReplica closes them only if that can help.
func (c *commander) leaveReplica(ctx context.Context, call *driver.ClientCall, r driver.Result) driver.Result {
	if c.Paused() {
		return r
	}
	if !c.reachesMaster(ctx, call.Args) {
		c.Pause()
		return r
	}
	for range maxReadOnlyTries - 1 {
		if call.Context.Err() != nil {
			return r
		}
		driver.Try(func() { c.client.Do(ctx, noOp(call.Args), true) })
		r = c.attempt(ctx, c.client.Do, call)
		if !driver.ReadOnly(r.Err) {
			return r
		}
	}
	c.Pause()
	return r
}

var errNoMaster = errors.New("a new connection reaches no master")

// reachesMaster reports whether a new connection might lead to a master. The argument is the refused command.
func (c *commander) reachesMaster(ctx context.Context, args []any) bool {
	if c.client.DoBlocking == nil {
		return true
	}
	write := driver.EmptyWrite(args)
	err := c.Trial.Run(ctx, func(ctx context.Context) error {
		_, err := c.client.DoBlocking(ctx, write, false)
		if err == nil || errors.As(err, new(refusal)) { // the connection is open and idle
			driver.Try(func() { c.closeTried(ctx, write) })
		}
		if driver.ReadOnly(err) || driver.DialFailed(err) {
			return errNoMaster
		}
		return nil
	})
	return err == nil
}

// closeTried closes the connection on which reachesMaster has sent write. Otherwise, the next trial would reuse that
// connection, and never find a new master.
func (c *commander) closeTried(ctx context.Context, write []any) {
	knowsClient := !c.client.Hidden && c.isOpen() // a wrapper that still works has replaced its closed client
	switch {
	case knowsClient:
		c.client.DoBlocking(ctx, noOp(write), true)
	case !c.client.Cluster: // a cluster client would send QUIT to any server
		c.quitBlocking(ctx)
	}
}

// quitBlocking makes the server close an idle connection for blocking commands. Only for a context without a deadline does the
// client keep reading that connection. Otherwise, the client would use the closed connection for the program's next BLPOP.
func (c *commander) quitBlocking(ctx context.Context) {
	withoutDeadline, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	c.client.DoBlocking(withoutDeadline, []any{"QUIT"}, false)
}

// noOp returns a command without effect that the client routes like args. That command selects the connection to close.
// The caller's own command must not be used for that, because it would bypass the hooks for single commands.
func noOp(args []any) []any {
	if _, keys, _ := Words(args); keys != nil {
		return []any{"PTTL", keys[0]}
	}
	return []any{"PING"}
}
