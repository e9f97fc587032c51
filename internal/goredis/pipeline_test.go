package goredis

import (
	"cmp"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// Result implements [Result].
func (c *command) Result() (any, error) { return c.value, c.err }

// DoAll calls the begin function when go-redis is about to send the pipeline. If that function returns an error,
// nothing is sent.
func TestPipeline(t *testing.T) {
	loading, sentBefore := reply("LOADING"), driver.Closed(errors.New("sent before"))
	c := &commander{client: Client{Nil: errNil, Pipeline: func(context.Context) (func([]any) Result, func() error) {
		var cmds []*command
		return func(args []any) Result {
				cmds = append(cmds, &command{args: args})
				return cmds[len(cmds)-1]
			}, func() error {
				refused := cmds[0].send()
				for i, err := range []error{nil, errNil, loading, io.EOF} {
					if cmds[i].err = cmp.Or(refused, err); cmds[i].err == nil {
						cmds[i].value = "OK"
					}
				}
				return cmds[0].err
			}
	}}}
	for _, test := range []struct {
		begin error
		want  []error
	}{
		{nil, []error{nil, nil, loading, pool.ErrClosed}},
		{sentBefore, []error{sentBefore, sentBefore, sentBefore, sentBefore}},
	} {
		commands := [][]any{set, set, set, set}
		begun := 0
		results := c.DoAll(t.Context(), time.Minute, commands, func() error { begun++; return test.begin })
		if begun != 1 || len(results) != 4 {
			t.Errorf("got %d attempts with the results %v, want 1 attempt and 4 results", begun, results)
		}
		for i, r := range results {
			if !errors.Is(r.Err, test.want[i]) || (r.Reply != nil) != (i == 0 && test.begin == nil) {
				t.Errorf("command %d: got %v, %v, want the error %v", i, r.Reply, r.Err, test.want[i])
			}
		}
	}
}

// Go-redis tries to connect until the context is done, and then returns the error of the context.
// DoAll finds the real reason, and returns it for each command.
func TestPipelineCannotConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("connection refused")
		c := &commander{client: Client{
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
		for i, r := range c.DoAll(t.Context(), time.Second, [][]any{set, set}, func() error { return nil }) {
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
		c := &commander{client: Client{Nil: errNil, Pipeline: func(context.Context) (func([]any) Result, func() error) {
			return func([]any) Result { return new(command) }, func() error { return failure }
		}}}
		want := cmp.Or(failure, errNoAttempt)
		for i, r := range c.DoAll(t.Context(), time.Minute, [][]any{set, set}, func() error { return nil }) {
			if !errors.Is(r.Err, pool.ErrNotSent) || !errors.Is(r.Err, want) {
				t.Errorf("command %d: got %v, %v, want an error that matches ErrNotSent and %v", i, r.Reply, r.Err, want)
			}
		}
	}
}
