package protocoltest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// RunListening tests that a driver implements [protocol.Subscriber] correctly, even if the network
// fails. It also tests that clients receive notifications through the driver. The parameters have
// the same meaning as in [RunNetwork].
func RunListening(t *testing.T, server string, dial func(t testing.TB, addr string) pool.Pool) {
	tests := make(map[string]func(*testing.T))
	for name, test := range map[string]func(listening, *testing.T){
		"messages":             listening.messages,
		"end of the context":   listening.end,
		"cut":                  listening.cut,
		"hang":                 listening.hang,
		"hang while dialling":  listening.hangWhileDialling,
		"refuse":               listening.refuse,
		"listen":               listening.listen,
		"listen to one of two": listening.listenToOne,
	} {
		tests[name] = func(t *testing.T) {
			label(t)
			proxy := NewProxy(t, server)
			l := listening{network{proxy, conformance{dial(t, proxy.Addr())}, conformance{dial(t, server)}}}
			l.warmUp(t)
			test(l, t)
		}
	}
	runParallel(t, tests)
}

// listening is the test fixture for a node that supports notifications.
type listening struct{ network }

func (l listening) subscriber(t *testing.T) protocol.Subscriber {
	t.Helper()
	return subscriber(t, l.through.pool)
}

func subscriber(t *testing.T, p pool.Pool) protocol.Subscriber {
	t.Helper()
	s, ok := p.(interface{ Commander() protocol.Commander }).Commander().(protocol.Subscriber)
	if !ok {
		t.Fatal("the commander is not a protocol.Subscriber")
	}
	return s
}

// do sends a command directly to the server.
func (l listening) do(t *testing.T, args ...any) any {
	t.Helper()
	reply, _, err := l.direct.pool.(interface{ Commander() protocol.Commander }).Commander().Do(context.Background(), testTimeout, args...)
	if err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	return reply
}

// channel returns the name of a channel that only this test uses.
func channel(t *testing.T) string {
	return fmt.Sprintf("pooltest-%s-%d", t.Name(), time.Now().UnixNano())
}

func (l listening) subscribe(t *testing.T, channel string) *subscription {
	t.Helper()
	subscriber := l.subscriber(t)
	return start(t, func(ctx context.Context, up func(), message func(string)) error {
		return subscriber.Subscribe(ctx, channel, up, message)
	})
}

// slack is the number of additional goroutines and connections that a test tolerates at its end.
// The clients, the proxy and the server can start a few goroutines and connections for other
// reasons. Two leaked connections would exceed this number.
const slack = 4

// wantNothingLeft tests that the callback leaks no goroutines, connections or subscribers. It runs
// the callback once to get baseline counts, and then for the given number of runs. The counts
// must not grow by more than the slack constant.
func (l listening) wantNothingLeft(t *testing.T, runs int, do func(channel string)) {
	t.Helper()
	channel := channel(t)
	do(channel)
	most, links := goroutines(t)+slack, l.proxy.open()+slack
	for range runs {
		do(channel)
	}
	none := []any{channel, int64(0)}
	waitUntil(t, func() bool {
		listeners, _ := l.do(t, "PUBSUB", "NUMSUB", channel).([]any)
		return goroutines(t) <= most && l.proxy.open() <= links && slices.Equal(listeners, none)
	})
}

// waitUntil waits until condition returns true.
func waitUntil(t *testing.T, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); !condition(); <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			buffer := make([]byte, 1<<20)
			t.Fatalf("too many connections, listeners or goroutines:\n%s", buffer[:runtime.Stack(buffer, true)])
		}
	}
}

// messages tests that a subscriber receives all messages in order. It must not receive messages
// that were published before its subscription.
func (l listening) messages(t *testing.T) {
	for _, channel := range []string{channel(t), channel(t) + " \r\n\x00\xff{}"} {
		l.do(t, "PUBLISH", channel, "too early")
		s := l.subscribe(t, channel)
		s.wantUp(t)
		for _, payload := range []string{"", "a", "\r\n\x00 \xff", "b", string(make([]byte, 100_000))} {
			if n := l.do(t, "PUBLISH", channel, payload); n != int64(1) {
				t.Errorf("PUBLISH has reached %v subscribers, want 1", n)
			}
			s.wantMessage(t, payload)
		}
		published := make(chan struct{})
		go func() {
			defer close(published)
			for i := range 200 {
				l.do(t, "PUBLISH", channel, fmt.Sprint(i))
			}
		}()
		for i := range 200 {
			s.wantMessage(t, fmt.Sprint(i))
		}
		<-published
		s.cancel()
		s.wantEnd(t, context.Canceled)
	}
}

// end tests that Subscribe returns when its context is cancelled, even while messages arrive.
// Subscribe must not leave goroutines or connections behind.
func (l listening) end(t *testing.T) {
	l.wantNothingLeft(t, 8, func(channel string) {
		s := l.subscribe(t, channel)
		s.wantUp(t)
		for range 20 {
			l.do(t, "PUBLISH", channel, "x")
		}
		s.cancel()
		s.wantEnd(t, context.Canceled)
	})
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	err := l.subscriber(t).Subscribe(ended, "pooltest", func() { t.Error("subscribed was called") }, func(string) {})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("with a cancelled context: got %v, want context.Canceled", err)
	}
}

// cut tests that Subscribe returns when its connection is closed. Subscribe must not open another
// connection by itself, because the caller would then not know that it might have missed messages.
func (l listening) cut(t *testing.T) {
	l.wantNothingLeft(t, 8, func(channel string) {
		s := l.subscribe(t, channel)
		s.wantUp(t)
		l.do(t, "PUBLISH", channel, "x")
		s.wantMessage(t, "x")
		l.proxy.Cut()
		s.wantEnd(t, pool.ErrClosed)
		l.askUntilAnswered(t, protocol.Request{Op: protocol.Check, Name: channel, Value: "v"})
	})
}

// hang tests that Subscribe returns soon after its context is cancelled, even if the server does
// not answer. Some clients wait up to a second for the connection to close properly.
func (l listening) hang(t *testing.T) {
	l.wantNothingLeft(t, 1, func(channel string) {
		several := []*subscription{l.subscribe(t, channel), l.subscribe(t, channel), l.subscribe(t, channel)}
		for _, s := range several {
			s.wantUp(t)
		}
		l.proxy.Stop()
		for _, s := range several {
			s.cancel()
		}
		for _, s := range several {
			s.wantEnd(t, context.Canceled)
		}
		l.proxy.Resume()
	})
}

func (l listening) hangWhileDialling(t *testing.T) {
	l.wantNothingLeft(t, 8, func(channel string) {
		l.proxy.Stop()
		s := l.subscribe(t, channel)
		time.AfterFunc(short, s.cancel)
		s.wantEnd(t, context.Canceled)
		if len(s.up) > 0 {
			t.Error("subscribed was called, although the server does not answer")
		}
		l.proxy.Resume()
	})
}

// refuse tests that Subscribe returns a temporary error if it cannot connect to the server.
func (l listening) refuse(t *testing.T) {
	l.proxy.Refuse()
	s := l.subscribe(t, channel(t))
	select {
	case err := <-s.done:
		if err == nil || errors.Is(err, protocol.ErrNoNotifications) {
			t.Errorf("got %v, want a temporary error, because the server refuses connections", err)
		}
	case <-time.After(testTimeout):
		t.Errorf("the call has not returned after %v", testTimeout)
	}
	l.proxy.Accept(t)
}
