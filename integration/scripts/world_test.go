package scripts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// These are keys that the scripts use. The first two belong to the lock "k", and the others exist once per server.
const (
	queueKey          = "k:redlatch:{k}:queue"
	fenceKey          = "k:redlatch:{k}:fence"
	guardKey          = "{redlatch}:guard"
	serverNameKey     = "{redlatch}:node"
	configurationsKey = "{redlatch}:configurations"
)

// bubbleStart is the time at which the clock of a synctest bubble starts, in microseconds since 1970.
const bubbleStart = 946_684_800_000_000

// A world is the fixture of one test. Its server runs in virtual time.
type world struct {
	*testing.T
	*Server
	node *protocol.Redis
}

// inVirtualTime runs the test in a synctest bubble, with an empty server.
func inVirtualTime(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(t)
		test(&world{t, s, s.Node(t)})
	})
}

// request returns a request for the lock "k" with the given value, and with an expiry of 1500 ms.
func request(op protocol.Op, value string) protocol.Request {
	return protocol.Request{Op: op, Name: "k", Value: value, Expiry: 1500 * time.Millisecond}
}

// wants sends a request and checks the answer.
func (w *world) wants(want protocol.Answer, req protocol.Request) {
	w.Helper()
	if got, err := w.node.Ask(context.Background(), req); got != want || err != nil {
		w.Errorf("%v by %q: got %+v, %v, want %+v", req.Op, req.Value, got, err, want)
	}
}

// wantsRefusal sends a request and checks that the server rejects it with the given message.
func (w *world) wantsRefusal(message string, req protocol.Request) {
	w.Helper()
	var refusal *pool.ServerError
	if _, err := w.node.Ask(context.Background(), req); !errors.As(err, &refusal) || refusal.Message != message {
		w.Errorf("%v by %q: got %v, want %q", req.Op, req.Value, err, message)
	}
}

// wantsKeys checks that the server has exactly the given keys, in the format of Server.Keys.
func (w *world) wantsKeys(want ...string) {
	w.Helper()
	if got := w.Keys(); !slices.Equal(got, want) {
		w.Errorf("got the keys\n%q, want\n%q", got, want)
	}
}

// wantsReply runs a script directly, and checks its reply.
func (w *world) wantsReply(want, script string, keysAndArgs ...any) {
	w.Helper()
	args := append([]any{"EVAL", protocol.Scripts()[script].Text}, keysAndArgs...)
	reply, _, err := w.node.Commander().Do(context.Background(), 0, args...)
	if got := fmt.Sprint(reply); got != want || err != nil {
		w.Errorf("%s%q: got %s, %v, want %s", script, keysAndArgs, got, err, want)
	}
}

// An inbox is a subscription to a channel.
type inbox struct {
	w        *world
	mu       sync.Mutex
	messages []string // guarded by mu
	leave    func()
}

// listen subscribes to the channel. The subscription lasts until the test ends or calls the inbox's leave function.
func (w *world) listen(channel string) *inbox {
	in := &inbox{w: w}
	s := w.NewSubscriber()
	s.Subscribe(channel)
	in.leave = sync.OnceFunc(func() { s.Unsubscribe(channel) })
	w.Cleanup(s.Close)
	go func() {
		for m := range s.Messages() {
			in.mu.Lock()
			in.messages = append(in.messages, m.Message)
			in.mu.Unlock()
		}
	}()
	return in
}

// wants checks that exactly the given messages have arrived since the previous check.
func (in *inbox) wants(want ...string) {
	in.w.Helper()
	synctest.Wait()
	in.mu.Lock()
	defer in.mu.Unlock()
	if !slices.Equal(in.messages, want) {
		in.w.Errorf("got the messages %q, want %q", in.messages, want)
	}
	in.messages = nil
}
