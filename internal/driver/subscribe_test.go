package driver_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A fakeConn is a simulated connection that uses the fake clock of testing/synctest.
type fakeConn struct {
	events chan string // "kind payload"
	pings  int
	dead   bool // the server does not answer pings
	closed chan struct{}
}

func newFakeConn() *fakeConn {
	return &fakeConn{events: make(chan string, 10), closed: make(chan struct{})}
}

func (w *fakeConn) Receive(timeout time.Duration) (kind, payload string, err error) {
	select {
	case s := <-w.events:
		fmt.Sscanf(s, "%s %s", &kind, &payload)
		if kind == "error" {
			return "", "", errors.New(payload)
		}
		return kind, payload, nil
	case <-w.closed:
		return "", "", os.ErrClosed
	case <-time.After(timeout):
		return "", "", os.ErrDeadlineExceeded
	}
}

func (w *fakeConn) Ping() error {
	w.pings++
	if w.dead {
		<-w.closed // Ping waits for the reply
		return os.ErrClosed
	}
	w.events <- "pong"
	return nil
}

func (w *fakeConn) Close() { close(w.closed) }

// subscribe calls [driver.Subscribe]. It returns the recorded calls of the two callbacks, and the error of Subscribe.
func subscribe(ctx context.Context, open func() (driver.PubSubConn, error)) (calls []string, err error) {
	explain := func(err error) error { return fmt.Errorf("explained: %w", err) }
	err = driver.Subscribe(ctx, open, explain,
		func() { calls = append(calls, "up") }, func(payload string) { calls = append(calls, payload) })
	return calls, err
}

func opened(w *fakeConn) func() (driver.PubSubConn, error) {
	return func() (driver.PubSubConn, error) { return w, nil }
}

func TestSubscribe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeConn()
		for _, s := range []string{"message early", "subscribe", "message a", "pong", "subscribe", "message b", "error oh", "message late"} {
			w.events <- s
		}
		calls, err := subscribe(t.Context(), opened(w))
		if want := []string{"up", "a", "b"}; !slices.Equal(calls, want) {
			t.Errorf("received %q, want %q", calls, want)
		}
		if err == nil || err.Error() != "explained: oh" {
			t.Errorf("got %v", err)
		}
		<-w.closed
	})
}

// A subscription lasts as long as the server replies to pings, even if no messages arrive. If the
// server does not reply to pings, Subscribe returns within a minute.
func TestSubscribeToIdleServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeConn()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if _, err := subscribe(ctx, opened(w)); !errors.Is(err, context.DeadlineExceeded) || w.pings < 60 {
			t.Errorf("got %v after %d pings", err, w.pings)
		}
		<-w.closed

		w = newFakeConn()
		w.dead = true
		start := time.Now()
		_, err := subscribe(t.Context(), opened(w))
		if took := time.Since(start); !errors.Is(err, pool.ErrClosed) || took >= time.Minute {
			t.Errorf("got %v after %v", err, took)
		}
		<-w.closed
	})
}

func TestSubscribeWithinTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		w, start := newFakeConn(), time.Now()
		_, err := subscribe(ctx, func() (driver.PubSubConn, error) {
			time.Sleep(time.Minute) // like a dial function that ignores the context
			return w, nil
		})
		if took := time.Since(start); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, pool.ErrNotSent) || took != time.Second {
			t.Errorf("got %v after %v", err, took)
		}
		<-w.closed // the connection is closed once the slow dial has finished
		if took := time.Since(start); took != time.Minute {
			t.Errorf("the connection was closed after %v", took)
		}

		none := func() (driver.PubSubConn, error) { return nil, protocol.ErrNoNotifications }
		if _, err := subscribe(t.Context(), none); !errors.Is(err, protocol.ErrNoNotifications) || !errors.Is(err, pool.ErrNotSent) {
			t.Errorf("got %v", err)
		}
		if _, err := subscribe(ctx, opened(nil)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v for a context that is done", err)
		}
	})
}
