package goredis

import (
	"cmp"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// Result implements [Result].
func (c *command) Result() (any, error) { return c.value, c.err }

// sets returns a batch of n commands.
func sets(n int) (commands []*driver.Outgoing) {
	for range n {
		commands = append(commands, &driver.Outgoing{Args: set})
	}
	return commands
}

// pipelining returns a commander that passes each pipeline to the given function instead of a server.
func pipelining(exec func(cmds []*command)) *commander {
	return Client{ID: new(int), Nil: errNil, Pipeline: func(context.Context) (func([]any) Result, func() error) {
		var cmds []*command
		return func(args []any) Result {
				cmds = append(cmds, &command{args: args})
				return cmds[len(cmds)-1]
			}, func() error {
				exec(cmds)
				return cmds[0].err
			}
	}}.commander()
}

func TestPipeline(t *testing.T) {
	loading := reply("LOADING")
	for _, attempts := range []int{1, 2} {
		results := pipelining(func(cmds []*command) {
			cmds[0].value = "OK"
			for i, err := range []error{nil, errNil, loading, io.EOF} {
				for range attempts {
					cmds[i].send()
					cmds[i].err = err
				}
			}
		}).DoAll(t.Context(), time.Minute, sets(4))
		for i, want := range []error{nil, nil, loading, pool.ErrClosed} {
			if r := results[i]; !errors.Is(r.Err, want) || (r.Reply != nil) != (i == 0) || r.Resent != (attempts > 1) {
				t.Errorf("command %d, %d attempts: got %+v, want the error %v", i, attempts, r, want)
			}
		}
	}
}

func TestPipelineLeavesOutCancelledCalls(t *testing.T) {
	commands, sent := sets(3), 0
	commands[0].GiveUp(context.Canceled)
	pipelining(func(cmds []*command) { sent = len(cmds) }).DoAll(t.Context(), time.Minute, commands)
	if sent != 2 {
		t.Errorf("got %d commands, want 2", sent)
	}
}

// Go-redis keeps a connection to a replica unless the first reply of a pipeline is READONLY.
func TestPipelineLeavesReplica(t *testing.T) {
	const readOnly = reply("READONLY You can't write against a read only replica.")
	for first, want := range map[reply]int{readOnly: 1, "NOSCRIPT No matching script.": 2} {
		pipelines := 0
		pipelining(func(cmds []*command) {
			pipelines++
			cmds[0].err, cmds[len(cmds)-1].err = first, readOnly
		}).DoAll(t.Context(), time.Minute, sets(2))
		if pipelines != want {
			t.Errorf("%v: got %d pipelines, want %d", first, pipelines, want)
		}
	}
}

// If a hook rejects a pipeline, only Exec returns the error, and the commands have neither a reply
// nor an error. DoAll must not take this for a nil reply, which would mean that another client holds
// the lock.
func TestPipelineStoresNoError(t *testing.T) {
	for _, failure := range []error{io.EOF, nil} {
		c := Client{ID: new(int), Nil: errNil, Pipeline: func(context.Context) (func([]any) Result, func() error) {
			return func([]any) Result { return new(command) }, func() error { return failure }
		}}.commander()
		want := cmp.Or(failure, errNoAttempt)
		for i, r := range c.DoAll(t.Context(), time.Minute, sets(2)) {
			if !errors.Is(r.Err, pool.ErrNotSent) || !errors.Is(r.Err, want) {
				t.Errorf("command %d: got %v, %v, want an error that matches ErrNotSent and %v", i, r.Reply, r.Err, want)
			}
		}
	}
}
