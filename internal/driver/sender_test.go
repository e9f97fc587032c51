package driver_test

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A library is a Commander that passes each command to a function, and has 16 idle connections.
type library struct{ driver.Sender }

func (*library) Idle() int          { return 16 }
func (*library) HidesResends() bool { return false }

func newLibrary(send func(ctx context.Context) error) *library {
	return &library{driver.Sender{State: new(driver.State), Send: func(call *driver.ClientCall) (any, bool, error) {
		call.Begin()
		return nil, false, send(&call.Context)
	}}}
}

func (l *library) ask(ctx context.Context, op protocol.Op, timeout time.Duration) error {
	req := protocol.Request{Op: op, Name: "n", Value: "v", Expiry: time.Hour, Timeout: timeout}
	_, err := driver.NewNode(l, l, l.State, l).Ask(ctx, req)
	return err
}

func TestMayAcquireUntilTheLibraryReturns(t *testing.T) {
	for op, want := range map[protocol.Op]bool{protocol.Acquire: true, protocol.Extend: false, protocol.Release: false} {
		synctest.Test(t, func(t *testing.T) {
			l := newLibrary(func(context.Context) error {
				time.Sleep(time.Minute)
				return io.EOF
			})
			for range 2 {
				if err := l.ask(t.Context(), op, 10*time.Second); !errors.Is(err, pool.ErrNoAnswer) || errors.Is(err, pool.ErrNotSent) {
					t.Errorf("%v: got %v, want ErrNoAnswer without ErrNotSent", op, err)
				}
			}
			time.Sleep(45 * time.Second) // only the first command returns
			if got := l.MayAcquire("v"); got != want || l.MayAcquire("another value") {
				t.Errorf("%v: got MayAcquire %v, want %v, and only for its value", op, got, want)
			}
			time.Sleep(10 * time.Second)
			if l.MayAcquire("v") {
				t.Errorf("%v: got MayAcquire after the library has returned both commands", op)
			}
		})
	}
}

// A hook can derive a context of its own, which must end with the command and for the same reason.
func TestDerivedContext(t *testing.T) {
	for want, cancelAfter := range map[error]time.Duration{context.Canceled: time.Second, context.DeadlineExceeded: time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(cancelAfter, cancel).Stop()
			start, ended := time.Now(), make(chan error, 1)
			newLibrary(func(ctx context.Context) error {
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				<-ctx.Done()
				ended <- ctx.Err()
				return ctx.Err()
			}).ask(ctx, protocol.Check, time.Minute)
			if got, after := <-ended, min(cancelAfter, time.Minute); got != want || time.Since(start) != after {
				t.Errorf("got %v after %v, want %v after %v", got, time.Since(start), want, after)
			}
		})
	}
}

// Only the first call is repeated on each connection. A driver stays on a replica during the pause, so the refusals of a
// replica must not prolong the pause.
func TestPause(t *testing.T) {
	for name, test := range map[string]struct {
		err    error
		rounds int32
	}{
		"a full server": {driver.Closed(io.EOF), 1},
		"a replica":     {driver.Replaced(&pool.ServerError{Message: "READONLY replica"}), 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			var sent atomic.Int32
			l := newLibrary(func(context.Context) error {
				sent.Add(1)
				return test.err
			})
			const calls = 10
			for range calls {
				l.ask(t.Context(), protocol.Check, time.Second)
				time.Sleep(time.Second)
			}
			if got, want := sent.Load(), calls+17*test.rounds; got != want {
				t.Errorf("%s: got %d commands, want %d", name, got, want)
			}
		})
	}
}

func TestStartReturnsOnlyTheReplyOfACommandSentOnce(t *testing.T) {
	for _, resent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := driver.Sender{State: new(driver.State), Send: func(call *driver.ClientCall) (any, bool, error) {
				call.Begin()
				return "OK", resent, nil
			}}
			reply, finish := s.Start(t.Context(), time.Second, time.Second, []any{"SET", "n", "v"})
			if (finish != nil) != resent {
				t.Fatalf("resent %v: got a Finish function: %v, want %v", resent, finish != nil, resent)
			}
			if finish != nil {
				var reported bool
				var err error
				reply, reported, err = finish(t.Context())
				if !reported || err != nil {
					t.Errorf("Finish: got resent %v and error %v, want true and no error", reported, err)
				}
			}
			if reply != "OK" {
				t.Errorf("resent %v: got reply %v, want OK", resent, reply)
			}
		})
	}
}
