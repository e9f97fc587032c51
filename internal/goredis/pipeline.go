package goredis

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
)

// DoAll implements [driver.Batcher].
func (c *commander) DoAll(ctx context.Context, timeout time.Duration, commands []*driver.Batched) []driver.Result {
	reserved := c.reservedTime(ctx, timeout)
	bounded, cancel := driver.WithTimeout(ctx, timeout-reserved)
	defer cancel()
	add, exec := c.client.Pipeline(bounded)
	cmds, gates := make([]Result, len(commands)), make([]gate, len(commands))
	for i, command := range commands {
		if command.Wanted() {
			cmds[i] = add(gates[i].insert(command))
		}
	}
	failure := exec()
	reason := sync.OnceValue(func() error { return c.whyNotSent(ctx, reserved, failure) })
	results := make([]driver.Result, len(cmds))
	for i, cmd := range cmds {
		if cmd == nil {
			continue
		}
		reply, err := cmd.Result()
		sent := gates[i].attempts()
		switch {
		case errors.Is(err, c.client.Nil):
			reply, err = nil, nil
		case err != nil, reply == nil: // if go-redis v9.0 cannot connect, only exec returns the error
			if unwritten(sent) && isTimeout(failure) {
				err = reason()
			}
			reply, err = nil, c.explain(ctx, bounded, timeout, sent, cmp.Or(err, failure, errNoAttempt))
		}
		results[i] = driver.Result{Reply: reply, Err: err, Resent: repeated(sent, err)}
	}
	c.client.leaveReplicaInPipeline(bounded, commands, results)
	return results
}

// A gate is the counterpart of a [mark] in a pipeline. A gate never returns an error, because go-redis would close the
// connection and fail the other commands. If the caller has given up, the gate becomes an empty string instead. A
// command has no effect if its script, hash or time to live is empty.
type gate struct {
	command *driver.Batched
	text    string
	sent    atomic.Int32
	printed atomic.Bool
}

// insert returns the [conventional] copy of a command, in which g replaces the script, hash or time to live.
func (g *gate) insert(command *driver.Batched) []any {
	args, i := conventional(command.Args), 1
	if args[0] == "set" {
		i = timeToLive
	}
	g.command, g.text = command, driver.Text(args[i])
	args[i] = g
	return args
}

// MarshalBinary implements encoding.BinaryMarshaler.
func (g *gate) MarshalBinary() ([]byte, error) {
	g.sent.Add(1)
	return []byte(g.pass()), nil
}

// String returns the argument for a hook, which might print it or send it in place of g.
func (g *gate) String() string {
	g.printed.Store(true)
	return g.pass()
}

func (g *gate) pass() string {
	if g.command.Begin() {
		return g.text
	}
	return ""
}

// attempts returns the number of times that the server may have executed the command, or unseen.
func (g *gate) attempts() int {
	if sent := g.sent.Load(); sent > 0 || !g.printed.Load() {
		return int(sent)
	}
	return unseen
}
