package goredis

import (
	"context"
	"encoding"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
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
func (c *command) send() error {
	for _, arg := range c.args {
		if m, ok := arg.(encoding.BinaryMarshaler); ok {
			if _, err := m.MarshalBinary(); err != nil {
				return err
			}
		}
	}
	return nil
}

// client returns a commander that passes each command to the given function instead of a server.
func client(process func(ctx context.Context, c *command)) *commander {
	return &commander{state: new(driver.State), client: Client{
		Nil: errNil,
		Command: func(ctx context.Context, args []any) (Command, func() (any, error)) {
			c := &command{args: args}
			return c, func() (any, error) {
				process(ctx, c)
				return c.value, c.err
			}
		},
	}}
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

var set = []any{"SET", "name", "value", "NX", "PX", int64(1000)}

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
		{"a script", attempts("OK", true, io.EOF, nil), []any{"EVALSHA", "hash", int64(1), "name", "value"}, true},
		{"no mark", attempts("OK", true, nil), []any{"GET", "name"}, true},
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

// If Client.Command returns a nil command, the driver cannot see which attempts the server refused, so it counts all of
// them.
func TestNoCommand(t *testing.T) {
	d := attempts("OK", true, reply("MOVED 1 127.0.0.1:1"), nil)
	command := d.client.Command
	d.client.Command = func(ctx context.Context, args []any) (Command, func() (any, error)) {
		_, send := command(ctx, args)
		return nil, send
	}
	if _, resent, err := d.Do(t.Context(), 0, set...); !resent || err != nil {
		t.Errorf("got resent %v, %v, want true", resent, err)
	}
}

func TestMarkIsNotAKey(t *testing.T) {
	for _, c := range []struct {
		args []any
		want int
	}{
		{set, 2},
		{[]any{"EVALSHA", "hash", int64(1), "name"}, -1},
		{[]any{"eval", "text", int64(1), "name", "value"}, 4},
		{[]any{"SET", "name", "value"}, 2},
		{[]any{"GET", "name"}, -1},
		{[]any{"PING"}, -1},
		{[]any{"SCRIPT", "LOAD", "text"}, -1},
	} {
		args := conventional(c.args)
		new(mark).insert(args, markable(args))
		for i, arg := range args {
			if _, ok := arg.(argument); ok != (i == c.want) {
				t.Errorf("%v: argument %d is marked: %v", c.args, i, ok)
			}
			if fmt.Sprint(arg) != fmt.Sprint(conventional(c.args)[i]) {
				t.Errorf("%v: argument %d is printed as %v", c.args, i, arg)
			}
		}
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

// slowClient returns a commander whose client ignores the context. The client makes three attempts
// to send a command, one each minute.
func slowClient(sent *int) *commander {
	return client(func(_ context.Context, c *command) {
		for range 3 {
			time.Sleep(time.Minute)
			if c.err = c.send(); c.err != nil {
				return
			}
			*sent++
		}
	})
}

func TestGivenUp(t *testing.T) {
	for _, c := range []struct {
		name    string
		context time.Duration
		timeout time.Duration
		sent    int
		is      []error
	}{
		{"timeout before", time.Hour, time.Second, 0, []error{pool.ErrNoAnswer, pool.ErrNotSent}},
		{"context before", time.Second, time.Hour, 0, []error{context.DeadlineExceeded, pool.ErrNotSent}},
		{"both at once", time.Second, time.Second, 0, []error{context.DeadlineExceeded, pool.ErrNotSent}},
		{"timeout after", time.Hour, 90 * time.Second, 1, []error{pool.ErrNoAnswer}},
		{"context after", 150 * time.Second, 0, 2, []error{context.DeadlineExceeded}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), c.context)
				defer cancel()
				start, sent := time.Now(), 0
				_, resent, err := slowClient(&sent).Do(ctx, c.timeout, set...)
				want := c.context
				if c.timeout > 0 {
					want = min(want, c.timeout)
				}
				if got := time.Since(start); got != want || resent != (c.sent > 1) {
					t.Errorf("returned after %v, resent %v, want after %v, %v", got, resent, want, c.sent > 1)
				}
				for _, want := range c.is {
					if !errors.Is(err, want) {
						t.Errorf("got %v, want an error that matches %v", err, want)
					}
				}
				if errors.Is(err, pool.ErrNotSent) && c.sent > 0 {
					t.Errorf("got %v after %d attempts", err, c.sent)
				}
				time.Sleep(time.Hour)
				synctest.Wait()
				if sent != c.sent {
					t.Errorf("sent %d times in the end, want %d", sent, c.sent)
				}
			})
		})
	}
}

func TestOverdueCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		d := client(func(context.Context, *command) {
			calls.Add(1)
			time.Sleep(time.Hour)
		})
		d.client.Idle = func() int { return 0 }
		for range aside.Max {
			if _, _, err := d.Do(t.Context(), time.Second, set...); !errors.Is(err, pool.ErrNoAnswer) {
				t.Fatalf("got %v, want an error that matches ErrNoAnswer", err)
			}
		}
		if _, _, err := d.Do(t.Context(), time.Second, set...); !errors.Is(err, pool.ErrNoAnswer) || !errors.Is(err, pool.ErrNotSent) {
			t.Errorf("got %v, want ErrNoAnswer and ErrNotSent", err)
		}
		for range aside.MaxUrgent {
			d.Detour().Do(t.Context(), time.Second, set...)
		}
		if got := calls.Load(); got != aside.MaxUrgent {
			t.Errorf("%d commands hang, want %d", got, aside.MaxUrgent)
		}
		time.Sleep(time.Hour)
	})
}

// If the client cannot connect before the timeout, the error contains the reason.
func TestWhyNotSent(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for _, test := range []struct {
		name    string
		context time.Duration
		dial    func(ctx context.Context) error
		want    error
	}{
		{"refused", time.Hour, func(context.Context) error { return refused }, refused},
		{"refused, and the context ends first", time.Second, func(context.Context) error { return refused }, context.DeadlineExceeded},
		{"accepted", time.Hour, func(context.Context) error { return nil }, pool.ErrNoAnswer},
		{"no answer", time.Hour, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, pool.ErrNoAnswer},
		{"no answer, whatever the context", time.Hour, func(context.Context) error { time.Sleep(time.Hour); return refused }, pool.ErrNoAnswer},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), test.context)
			defer cancel()
			sent := 0
			c := slowClient(&sent)
			c.client.Dial = test.dial
			start := time.Now()
			_, _, err := c.Do(ctx, 2*time.Second, set...)
			if took := time.Since(start); !errors.Is(err, test.want) || !errors.Is(err, pool.ErrNotSent) || took > min(2*time.Second, test.context) {
				t.Errorf("%s: got %v after %v, want %v", test.name, err, took, test.want)
			}
			time.Sleep(2 * time.Hour) // until all goroutines have ended
		})
	}
}

// If a hook has read the mark, only the refusal of a new connection proves that the command was not sent.
func TestMarkIsPrinted(t *testing.T) {
	for failure, notSent := range map[error]bool{io.EOF: false, os.ErrDeadlineExceeded: false, reply("WRONGPASS invalid"): true, errNil: false} {
		_, resent, err := client(func(_ context.Context, c *command) {
			c.args[2], c.err = fmt.Sprint(c.args[2]), failure
		}).Do(t.Context(), 0, set...)
		if errors.Is(err, pool.ErrNotSent) != notSent || resent != (failure == errNil) {
			t.Errorf("%v: got %#v, resent %v, want ErrNotSent: %v", failure, err, resent, notSent)
		}
	}
}
