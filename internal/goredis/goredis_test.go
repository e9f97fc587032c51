package goredis

import (
	"context"
	"encoding"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A reply is an error reply of a server, as go-redis returns it.
type reply string

func (r reply) Error() string { return string(r) }
func (reply) RedisError()     {}

const errNil = reply("redis: nil")

// A command simulates a *redis.Cmd.
type command struct {
	args  []any
	value any
	err   error
}

func (c *command) Err() error       { return c.err }
func (c *command) SetErr(err error) { c.err = err }

// send writes the command to the buffer of a connection.
func (c *command) send() {
	for _, arg := range c.args {
		if m, ok := arg.(encoding.BinaryMarshaler); ok {
			m.MarshalBinary()
		}
	}
}

// client returns a commander that passes each command to the given function instead of a server.
func client(process func(ctx context.Context, c *command)) *commander {
	return Client{
		ID: new(int), Nil: errNil, Direct: true,
		Command: func(ctx context.Context, args []any) (Command, func() (any, error)) {
			c := &command{args: args}
			return c, func() (any, error) {
				process(ctx, c)
				return c.value, c.err
			}
		},
	}.commander()
}

// attempts returns a commander whose client makes one attempt for each of the given errors. If keep
// is true, the client stores the error of each attempt in the command. Otherwise, it stores only
// the last error.
func attempts(value any, keep bool, errs ...error) *commander {
	return client(func(_ context.Context, c *command) {
		var err error
		for _, err = range errs {
			c.send()
			if keep {
				c.err = err
			}
		}
		c.value, c.err = value, err
	})
}

var (
	set     = []any{"SET", "name", "value", "NX", "PX", int64(1000)}
	release = scriptCommand("release", "value")
)

func scriptCommand(name string, args ...any) []any {
	return append([]any{"EVALSHA", protocol.Scripts()[name].Hash, int64(1), "name"}, args...)
}

func TestResent(t *testing.T) {
	moved, loading := reply("MOVED 1 127.0.0.1:1"), fmt.Errorf("hook: %w", reply("LOADING"))
	for _, c := range []struct {
		name   string
		driver *commander
		args   []any
		want   bool
	}{
		{"once", attempts("OK", true, nil), set, false},
		{"a reply is lost", attempts("OK", true, io.EOF, nil), set, true},
		{"a lost reply is not kept", attempts("OK", false, io.EOF, nil), set, true},
		{"the answer is nil", attempts(nil, false, io.EOF, errNil), set, true},
		{"redirected", attempts("OK", true, moved, nil), set, false},
		{"loading, then redirected", attempts("OK", true, loading, moved, nil), set, false},
		{"redirected, then lost", attempts("OK", true, moved, io.EOF, nil), set, true},
		{"lost, then redirected", attempts("OK", true, io.EOF, moved, nil), set, true},
		{"nil is not a refusal", attempts("OK", true, errNil, nil), set, true},
		{"refusals are not kept", attempts("OK", false, moved, nil), set, true},
		{"a release", attempts("OK", true, io.EOF, nil), release, true},
		{"a release, once", attempts("OK", true, nil), release, false},
		{"no mark", attempts("OK", true, io.EOF, nil), []any{"GET", "name"}, false},
	} {
		reply, resent, err := c.driver.Do(t.Context(), 0, c.args...)
		if resent != c.want || err != nil || (reply == nil) != (c.name == "the answer is nil") {
			t.Errorf("%s: got %v, resent %v, %v, want resent %v", c.name, reply, resent, err, c.want)
		}
	}
}

// If go-redis does not store the error of an attempt, the driver must not use an older error
// instead.
func TestStaleRefusal(t *testing.T) {
	d := client(func(_ context.Context, c *command) {
		c.err = reply("MOVED 1 127.0.0.1:1") // the reply to the handshake, which comes before the command
		c.send()
		c.send()
		c.value, c.err = "OK", nil
	})
	if _, resent, err := d.Do(t.Context(), 0, set...); !resent || err != nil {
		t.Errorf("got resent %v, %v, want true", resent, err)
	}
}

func TestErrors(t *testing.T) {
	dial := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	timeout := &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}
	refusal, noScript := reply("WRONGTYPE of value"), reply("NOSCRIPT No matching script.")
	unsent := func(err error) *commander { return client(func(_ context.Context, c *command) { c.err = err }) }
	for _, c := range []struct {
		name     string
		driver   *commander
		is       []error
		isNot    []error
		refusals bool
	}{
		{"refused", attempts(nil, true, refusal), []error{refusal}, []error{pool.ErrNotSent}, true},
		{"the greeting is refused", unsent(refusal), []error{refusal, pool.ErrNotSent}, nil, true},
		{"refused after a lost reply", attempts(nil, true, io.EOF, refusal), []error{refusal}, []error{pool.ErrNotSent}, true},
		{"no script after a lost reply", attempts(nil, true, io.EOF, noScript), []error{noScript}, []error{pool.ErrNotSent}, true},
		{"refused after a redirection", attempts(nil, true, reply("ASK 1"), refusal), []error{refusal}, nil, true},
		{"not dialled", unsent(dial), []error{dial, pool.ErrNotSent}, []error{pool.ErrClosed}, false},
		{"not dialled after a lost reply", attempts(nil, true, dial), []error{dial}, []error{pool.ErrNotSent}, false},
		{"closed", attempts(nil, true, fmt.Errorf("hook: %w", io.EOF)), []error{io.EOF, pool.ErrClosed}, []error{pool.ErrNotSent}, false},
		{"reset", attempts(nil, true, syscall.ECONNRESET), []error{pool.ErrClosed}, nil, false},
		{"closed while dialling", unsent(io.EOF), []error{io.EOF, pool.ErrNotSent}, []error{pool.ErrClosed}, false},
		{"no attempt", unsent(nil), []error{errNoAttempt, pool.ErrNotSent}, nil, false},
		{"timeout of the client itself", attempts(nil, true, timeout), []error{timeout}, []error{pool.ErrNoAnswer, context.DeadlineExceeded}, false},
		{"context of the client itself", unsent(context.DeadlineExceeded), []error{pool.ErrNotSent}, []error{pool.ErrNoAnswer, context.DeadlineExceeded}, false},
	} {
		_, _, err := c.driver.Do(t.Context(), time.Minute, set...)
		for _, want := range c.is {
			if !errors.Is(err, want) {
				t.Errorf("%s: got %v, want an error that matches %v", c.name, err, want)
			}
		}
		for _, not := range c.isNot {
			if errors.Is(err, not) {
				t.Errorf("%s: got %v, want an error that does not match %v", c.name, err, not)
			}
		}
		var r *pool.ServerError
		if errors.As(err, &r) != c.refusals {
			t.Errorf("%s: got %v, which is a ServerError: %v", c.name, err, !c.refusals)
		}
	}
}

// If one of the client's own timeouts has passed, errors.As finds the original error.
func TestClientTimeout(t *testing.T) {
	dial := &net.OpError{Op: "dial", Err: context.DeadlineExceeded}
	_, _, err := client(func(_ context.Context, c *command) { c.err = dial }).Do(t.Context(), 0, set...)
	var got *net.OpError
	if !errors.As(err, &got) || got != dial || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want a *net.OpError that does not match DeadlineExceeded", err)
	}
}

func TestPlaceOfTheMark(t *testing.T) {
	for _, test := range []struct {
		args []any
		want string // the types of the arguments after the name
	}{
		{set, "string string string mark string"},
		{scriptCommand("acquire", "value", int64(1000)), "string int string string mark"},
		{scriptCommand("vote+wait", "value", int64(1000), "inbox", int64(0)), "string int string string mark string int64"},
		{release, "string int string string mark"},
		{scriptCommand("retain", "value", "kept", int64(1000)), "string int string string string mark"},
		{scriptCommand("extend", "value", int64(1000)), "string int string string int64"},
		{[]any{"EVAL", "a script of the user", int64(1), "name", "value"}, "string int string string"},
		{[]any{"SET", "name", "value"}, "string string"},
	} {
		for _, direct := range []bool{true, false} {
			var types []string
			d := client(func(_ context.Context, c *command) {
				for _, arg := range c.args[1:] {
					types = append(types, strings.TrimPrefix(fmt.Sprintf("%T", arg), "*goredis."))
				}
			})
			d.client.Direct = direct
			d.Do(t.Context(), 0, test.args...)
			if got := strings.Join(types, " "); (direct && got != test.want) || (!direct && strings.Contains(got, "mark")) {
				t.Errorf("%v, direct %v: got %s, want %s, and a mark only if direct", test.args, direct, got, test.want)
			}
		}
	}
}

// A call returns in time although go-redis ignores its context. Go-redis has not sent the command yet, but might do so.
func TestGivenUp(t *testing.T) {
	for _, test := range []struct {
		context, timeout time.Duration
		want             error
	}{
		{time.Hour, time.Second, pool.ErrNoAnswer},
		{time.Second, time.Hour, context.DeadlineExceeded},
		{time.Second, time.Second, context.DeadlineExceeded},
		{time.Second, 0, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), test.context)
			defer cancel()
			start := time.Now()
			_, _, err := client(func(context.Context, *command) { time.Sleep(time.Minute) }).Do(ctx, test.timeout, set...)
			if !errors.Is(err, test.want) || errors.Is(err, pool.ErrNotSent) || time.Since(start).Round(10*time.Millisecond) != time.Second {
				t.Errorf("%+v: got %#v after %v, want no ErrNotSent, after 1s", test, err, time.Since(start))
			}
			time.Sleep(time.Minute)
		})
	}
}

// If a hook has read the mark, only the refusal of a new connection proves that the command was not sent.
func TestMarkIsPrinted(t *testing.T) {
	for failure, notSent := range map[error]bool{io.EOF: false, os.ErrDeadlineExceeded: false, reply("WRONGPASS invalid"): true, errNil: false} {
		d := client(func(_ context.Context, c *command) { c.args[4], c.err = fmt.Sprint(c.args[4]), failure })
		_, resent, err := d.Do(t.Context(), 0, set...)
		if errors.Is(err, pool.ErrNotSent) != notSent || resent || d.HidesResends() != (failure == errNil) {
			t.Errorf("%v: got %#v, resent %v, HidesResends %v, want ErrNotSent: %v", failure, err, resent, d.HidesResends(), notSent)
		}
	}
}
