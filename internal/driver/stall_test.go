package driver_test

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/role"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

func TestQueueLimit(t *testing.T) {
	waitsForConnection := func(ctx context.Context) error {
		<-ctx.Done()
		return protocol.NotSent(ctx.Err())
	}
	waitsForReply := func(ctx context.Context) error {
		ctx.(*driver.Context).OnGivenUp(func() { t.Error("the driver has given up a command that has a connection") })
		time.Sleep(2 * time.Second)
		return io.ErrNoProgress
	}
	for name, test := range map[string]struct {
		send   func(context.Context) error
		pooled bool
		want   error
		after  time.Duration
	}{
		"without a connection": {waitsForConnection, true, scope.ErrLeftQueue, time.Second},
		"with a connection":    {waitsForReply, true, io.ErrNoProgress, 2 * time.Second},
		"shared connection":    {waitsForConnection, false, pool.ErrNoAnswer, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, start := newLibrary(test.send), time.Now()
			l.Pooled = test.pooled
			err := l.ask(scope.WithQueueLimit(t.Context(), time.Second), protocol.Acquire, time.Minute)
			if !errors.Is(err, test.want) || time.Since(start) != test.after {
				t.Errorf("%s: got %v after %v, want %v after %v", name, err, time.Since(start), test.want, test.after)
			}
		})
	}
}

// Go-redis 8 closes the connection of a cancelled command.
func TestQueueLimitSparesAConnectedCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLibrary(nil)
		l.Pooled = true
		l.Send = func(call *driver.ClientCall) (any, bool, error) {
			call.Begin()
			time.Sleep(900 * time.Millisecond)
			call.Connected()
			time.Sleep(time.Second)
			return "OK", false, call.Context.Err()
		}
		if err := l.ask(scope.WithQueueLimit(t.Context(), time.Second), protocol.Acquire, time.Minute); err != nil {
			t.Errorf("got %v, want the reply", err)
		}
	})
}

// A withoutIdle is a library that opens a connection for each further command.
type withoutIdle struct{ *library }

func (withoutIdle) Idle() int { return 0 }

// Like go-redis, the client ignores the context, and occupies a connection until its read timeout.
func TestWaitingCallOpensFewConnectionsInAStall(t *testing.T) {
	for _, expiry := range []time.Duration{time.Second, 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var open atomic.Int32
			l := withoutIdle{newLibrary(func(context.Context) error {
				open.Add(1)
				time.Sleep(5 * time.Second)
				return context.DeadlineExceeded
			})}
			m := redlatch.New(driver.NewNode(l, l.library, l.State, l)).NewMutex("n", redlatch.WithExpiry(expiry))
			ctx, cancel := context.WithCancel(t.Context())
			go m.Lock(ctx)
			time.Sleep(1900 * time.Millisecond)
			if got := open.Load(); expiry > time.Second && got != 2 {
				t.Errorf("a short stall has cost %d connections, want one for the try and one for a probe", got)
			}
			time.Sleep(2500 * time.Millisecond)
			if got := open.Load(); got > 5 {
				t.Errorf("with an expiry of %v: got %d connections, want at most 5", expiry, got)
			}
			cancel()
			time.Sleep(time.Hour)
		})
	}
}

// The program exits as soon as Do returns. A release that the client has not written by then is lost, and the next leader
// would wait for the expiry.
func TestShutdownInAStallWritesTheRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var written atomic.Bool
		l := withoutIdle{newLibrary(nil)}
		l.Send = func(call *driver.ClientCall) (any, bool, error) {
			call.Begin()
			if _, isSet := driver.SetNX(call.Args); isSet {
				return "OK", false, nil
			}
			time.Sleep(time.Millisecond) // the client takes a connection
			if driver.RoleOf(call.Args) == role.Releases {
				written.Store(true)
			}
			time.Sleep(5 * time.Second)
			return nil, false, context.DeadlineExceeded
		}
		ctx, shutDown := context.WithCancel(t.Context())
		defer shutDown()
		err := redlatch.New(driver.NewNode(l, l.library, l.State, l)).Do(ctx, "n", func(context.Context) error {
			time.Sleep(4 * time.Second) // the first renewal has had no answer for more than a second
			shutDown()
			return nil
		})
		if err != nil || !written.Load() {
			t.Errorf("got %v, and the release was written: %v; want nil and true", err, written.Load())
		}
		time.Sleep(time.Hour)
	})
}
