package driver_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

var errClosing = errors.New("valkey client is closing or unable to connect valkey")

// closingLibrary returns a library whose first n commands fail with the error of a closed client after the given delay.
func closingLibrary(n int32, delay time.Duration) *library {
	var commands atomic.Int32
	return newLibrary(func(context.Context) error {
		if commands.Add(1) > n {
			return nil
		}
		time.Sleep(delay)
		return driver.ClientClosed(errClosing)
	})
}

const always = 1 << 30

func wantOnly(t *testing.T, err, kind error) {
	t.Helper()
	for _, other := range []error{pool.ErrClosed, pool.ErrClientClosed, pool.ErrNotSent} {
		if errors.Is(err, other) != (other == kind) || !errors.Is(err, errClosing) {
			t.Fatalf("got %#v, want the client's error, of the kind %q alone", err, kind)
		}
	}
}

func TestDroppedServerIsABrokenConnection(t *testing.T) {
	_, _, err := closingLibrary(1, 0).Do(t.Context(), 0, "GET", "n")
	wantOnly(t, err, pool.ErrClosed)
}

func TestDroppedServerBeforeSending(t *testing.T) {
	failure := protocol.NotSent(driver.ClientClosed(errClosing))
	l := newLibrary(func(context.Context) (err error) {
		err, failure = failure, nil
		return err
	})
	_, _, err := l.Do(t.Context(), 0, "GET", "n")
	wantOnly(t, err, pool.ErrNotSent)
}

func TestClosedClientFailsItsFirstCommand(t *testing.T) {
	_, _, err := closingLibrary(always, 0).Do(t.Context(), 0, "GET", "n")
	wantOnly(t, err, pool.ErrClientClosed)
}

// The timeout suffices for one command, but not for the check as well.
func TestSlowClosedClientIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := closingLibrary(always, 2*time.Second)
		l.Do(t.Context(), 3*time.Second, "GET", "n")
		time.Sleep(time.Minute)
		_, _, err := l.Do(t.Context(), 3*time.Second, "GET", "n")
		wantOnly(t, err, pool.ErrClientClosed)
	})
}

func TestClosedShardCountsOnlyWithItsOwner(t *testing.T) {
	for kind, owner := range map[error]*library{pool.ErrClosed: closingLibrary(0, 0), pool.ErrClientClosed: closingLibrary(always, 0)} {
		shard := closingLibrary(always, 0)
		shard.Whole = &owner.Sender
		_, _, err := shard.Do(t.Context(), 0, "GET", "n")
		wantOnly(t, err, kind)
	}
}

func TestReplacedClientIsCheckedAgain(t *testing.T) {
	failures := []bool{true, true, false, true, false} // a command and its check, a success, a command and its check
	l := newLibrary(func(context.Context) error {
		fails := failures[0]
		failures = failures[1:]
		if fails {
			return driver.ClientClosed(errClosing)
		}
		return nil
	})
	_, _, err := l.Do(t.Context(), 0, "GET", "n")
	wantOnly(t, err, pool.ErrClientClosed)
	l.Do(t.Context(), 0, "GET", "n")
	_, _, err = l.Do(t.Context(), 0, "GET", "n")
	wantOnly(t, err, pool.ErrClosed)
}
