package protocoltest

import (
	"context"
	"errors"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

func listen(t *testing.T, p pool.Pool, inbox string) *subscription {
	t.Helper()
	listener, ok := p.(protocol.Listener)
	if !ok {
		t.Fatal("the pool is not a protocol.Listener")
	}
	return start(t, func(ctx context.Context, up func(), handed func(string)) error {
		return listener.Listen(ctx, inbox, up, handed)
	})
}

// listen tests that Listen calls the up callback when it has received its own test message. After
// that, Listen must pass each message to the handed callback.
func (l listening) listen(t *testing.T) {
	l.wantNothingLeft(t, 8, func(inbox string) {
		s := listen(t, l.through.pool, inbox)
		s.wantUp(t)
		for _, value := range []string{"a", "\r\n \x00\xff", "c"} {
			l.do(t, "PUBLISH", inbox, value)
			s.wantMessage(t, value)
		}
		l.do(t, "PUBLISH", inbox, "") // Listen ignores an empty message from another client
		s.cancel()
		s.wantEnd(t, context.Canceled)
	})
	s := listen(t, l.through.pool, channel(t))
	s.wantUp(t)
	l.proxy.Cut()
	s.wantEnd(t, pool.ErrClosed)
}

// listenToOne tests that a message to one inbox does not reach another inbox, and that a lock is
// handed to the client that has waited longest.
func (l listening) listenToOne(t *testing.T) {
	name, inboxes := l.direct.name(t, "holder", "first", "second"), []string{channel(t) + "1", channel(t) + "2"}
	l.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "holder"})
	var subscriptions []*subscription
	for i, value := range []string{"first", "second"} {
		s := listen(t, l.through.pool, inboxes[i])
		s.wantUp(t)
		subscriptions = append(subscriptions, s)
		a := l.through.want(t, protocol.Other, protocol.Request{Op: protocol.Acquire, Name: name, Value: value, Wait: true, Inbox: inboxes[i], Listens: true})
		if a.Place != protocol.Joined || a.Owner != "holder" {
			t.Errorf("%s joins: got %+v", value, a)
		}
	}
	l.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "holder", HandOver: true})
	subscriptions[0].wantMessage(t, "first")
	l.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "first", Wait: true, Inbox: inboxes[0], Listens: true})
	l.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "first", HandOver: true})
	subscriptions[1].wantMessage(t, "second")
	l.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "second", Wait: true, Inbox: inboxes[1], Listens: true})
	l.through.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "second", HandOver: true})
	l.through.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "second"})
	for _, s := range subscriptions {
		s.cancel()
		s.wantEnd(t, context.Canceled)
	}
}

// RunNoNotifications tests the error of Listen if the server refuses a command that Listen needs.
// The error must match [protocol.ErrNoNotifications] and contain the server's reply. The parameter dial
// has the same meaning as in [RunNetwork].
func RunNoNotifications(t *testing.T, dial func(t testing.TB, addr string) pool.Pool) {
	label(t)
	s := NewServer(t)
	p := dial(t, s.Addr())
	before := goroutines(t)
	for _, test := range []struct {
		command, reply string
		refusal        bool
	}{
		{"SUBSCRIBE", "-NOPERM this user has no permissions", true},
		{"SUBSCRIBE", "-ERR unknown command", true},
		{"PUBLISH", "-NOPERM this user has no permissions", true},
		{"PUBLISH", "-ERR unknown command", true},
		{"PUBLISH", ":0", false},
	} {
		s.Answer(test.command, test.reply)
		ctx, cancel := context.WithCancel(context.Background())
		err := p.(protocol.Listener).Listen(ctx, "inbox", func() { cancel() }, func(string) {})
		cancel()
		var refusal *pool.ServerError
		if !errors.Is(err, protocol.ErrNoNotifications) || errors.As(err, &refusal) != test.refusal {
			t.Errorf("%s with the reply %q: got %v", test.command, test.reply, err)
		}
		if test.command == "SUBSCRIBE" {
			err := subscriber(t, p).Subscribe(context.Background(), "inbox", func() { t.Error("subscribed was called") }, func(string) {})
			if !errors.As(err, &refusal) || "-"+refusal.Message != test.reply {
				t.Errorf("%s with the reply %q: got %v", test.command, test.reply, err)
			}
		}
		s.Answer(test.command, "")
		waitUntil(t, func() bool { return goroutines(t) <= before+slack })
	}
}
