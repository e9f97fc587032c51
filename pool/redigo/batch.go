package redigo

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver"
)

// DoAll implements [driver.Batcher].
func (c *commander) DoAll(ctx context.Context, timeout time.Duration, commands []*driver.Outgoing) []driver.Result {
	end := time.Now().Add(timeout)
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	conn, err := c.pool.GetContext(ctx)
	if err != nil {
		return slices.Repeat([]driver.Result{{Err: notSent(err)}}, len(commands))
	}
	defer conn.Close()
	// After any error other than an error reply, the next reply might belong to another command. A
	// wrapper can return such an error while the connection stays open.
	skipped := make([]bool, len(commands))
	broken := driver.Or(func() error { return send(conn, commands, skipped) }, driver.ErrNoBatch)
	results := make([]driver.Result, len(commands))
	replica := false
	for i := range results {
		if skipped[i] {
			continue
		}
		reply, err := any(nil), broken
		if broken == nil {
			reply, err = receive(conn, end)
		}
		if err == nil {
			results[i].Reply = plain(reply)
			continue
		}
		if !errors.As(err, new(redis.Error)) {
			broken = err
		}
		results[i].Err = explain(err)
		if driver.ReadOnly(results[i].Err) && !c.Paused() {
			replica, results[i].Err = true, driver.Replaced(results[i].Err)
		}
	}
	if replica || broken != nil {
		spoil(conn)
	}
	return results
}

// send writes the commands to conn. It skips the commands whose callers have given up, and marks them in skipped.
func send(conn redis.Conn, commands []*driver.Outgoing, skipped []bool) error {
	for i, command := range commands {
		if !command.Begin() {
			skipped[i] = true
		} else if err := conn.Send(command.Args[0].(string), arguments(command.Args)...); err != nil {
			return err
		}
	}
	return conn.Flush()
}

// receive returns the next reply on a connection. If the connection supports timeouts, receive
// stops waiting at the given deadline.
func receive(conn redis.Conn, end time.Time) (reply any, err error) {
	defer driver.RecoverUnimplemented(&err)
	timeout := max(time.Until(end), 1) // 0 would mean no timeout
	err = errLacksTimeouts             // stays if the method panics
	driver.Try(func() { reply, err = redis.ReceiveWithTimeout(conn, timeout) })
	if lacksTimeouts(err) {
		return conn.Receive()
	}
	return reply, err
}
