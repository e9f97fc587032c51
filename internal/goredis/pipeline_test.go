package goredis

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// Result implements [Result].
func (c *command) Result() (any, error) { return c.value, c.err }

// sets returns a batch of n commands.
func sets(n int) (commands []*driver.Batched) {
	for range n {
		commands = append(commands, &driver.Batched{Args: set})
	}
	return commands
}

// pipelining returns a commander that passes each pipeline to the given function instead of a server.
func pipelining(exec func(cmds []*command)) *commander {
	return &commander{state: new(driver.State), client: Client{Nil: errNil, Pipeline: func(context.Context) (func([]any) Result, func() error) {
		var cmds []*command
		return func(args []any) Result {
				cmds = append(cmds, &command{args: args})
				return cmds[len(cmds)-1]
			}, func() error {
				exec(cmds)
				return cmds[0].err
			}
	}}}
}

func TestPipeline(t *testing.T) {
	loading := reply("LOADING")
	for _, attempts := range []int{1, 2} {
		results := pipelining(func(cmds []*command) {
			cmds[0].value = "OK"
			for i, err := range []error{nil, errNil, loading, io.EOF} {
				for range attempts {
					cmds[i].err = cmp.Or(cmds[i].send(), err)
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

// The command of a cancelled call is left out or made invalid. It causes no write error, which would close the
// connection.
func TestPipelineWithCancelledCalls(t *testing.T) {
	commands := sets(3)
	commands[0].GiveUp(context.Canceled)
	var got []string
	pipelining(func(cmds []*command) {
		commands[1].GiveUp(context.Canceled)
		for _, cmd := range cmds {
			ttl, err := cmd.args[4].(*gate).MarshalBinary()
			if got = append(got, string(ttl)); err != nil {
				t.Error(err)
			}
		}
	}).DoAll(t.Context(), time.Minute, commands)
	if want := []string{"", "1000"}; !slices.Equal(got, want) {
		t.Errorf("got the times to live %q, want %q", got, want)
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

// Go-redis tries to connect until the context is done, and then returns the error of the context.
// DoAll finds the real reason, and returns it for each command.
func TestPipelineCannotConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("connection refused")
		c := &commander{state: new(driver.State), client: Client{
			Nil:  errNil,
			Dial: func(context.Context) error { return refused },
			Pipeline: func(ctx context.Context) (func([]any) Result, func() error) {
				cmd := new(command)
				return func([]any) Result { return cmd }, func() error {
					<-ctx.Done()
					cmd.err = ctx.Err()
					return cmd.err
				}
			},
		}}
		start := time.Now()
		for i, r := range c.DoAll(t.Context(), time.Second, sets(2)) {
			if !errors.Is(r.Err, refused) || !errors.Is(r.Err, pool.ErrNotSent) {
				t.Errorf("command %d: got %v, want %v", i, r.Err, refused)
			}
		}
		if took := time.Since(start); took >= time.Second {
			t.Errorf("the results arrived after %v, too late for the callers", took)
		}
	})
}

// If go-redis v9.0 cannot connect, only Exec returns the error, and the commands have neither a reply
// nor an error. DoAll must not take this for a nil reply, which would mean that another client holds
// the lock.
func TestPipelineStoresNoError(t *testing.T) {
	for _, failure := range []error{io.EOF, nil} {
		c := &commander{state: new(driver.State), client: Client{Nil: errNil, Pipeline: func(context.Context) (func([]any) Result, func() error) {
			return func([]any) Result { return new(command) }, func() error { return failure }
		}}}
		want := cmp.Or(failure, errNoAttempt)
		for i, r := range c.DoAll(t.Context(), time.Minute, sets(2)) {
			if !errors.Is(r.Err, pool.ErrNotSent) || !errors.Is(r.Err, want) {
				t.Errorf("command %d: got %v, %v, want an error that matches ErrNotSent and %v", i, r.Reply, r.Err, want)
			}
		}
	}
}
