package locking

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A bookedServer is a real server on which the client "a" has booked the lock "k" from "holder", and "b" waits behind it. It
// serves for the states that miniredis lacks: see package scripts for the others.
type bookedServer struct {
	*testing.T
	server *servers.Server
	node   pool.Pool        // uses the user "app"
	inbox  redis.PubSubConn // subscribed to the inbox "in"
}

func newBookedServer(t *testing.T, server *servers.Server) *bookedServer {
	admin.Do(t, server, "ACL", "SETUSER", "app", "reset", "on", ">secret", "~*", "+@all")
	server.Do("ACL", "SETUSER", "app", "&*") // Redis 6.0 has no rules for channels
	conn, err := redis.Dial("tcp", server.Addr(), redis.DialReadTimeout(time.Minute))
	suite.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	_, err = conn.Do("SUBSCRIBE", "in")
	suite.Must(t, err)
	client := &redis.Pool{Dial: func() (redis.Conn, error) {
		return redis.Dial("tcp", server.Addr(), redis.DialUsername("app"), redis.DialPassword("secret"))
	}}
	t.Cleanup(func() { client.Close() })
	s := &bookedServer{t, server, redigo.NewPool(client), redis.PubSubConn{Conn: conn}}
	s.wants(protocol.Yes, bookingOf("holder"))
	s.wants(protocol.Other, bookingOf("a"))
	s.wants(protocol.Other, bookingOf("b"))
	return s
}

// bookingOf returns the request number 7 of a client. Its durations outlast the test.
func bookingOf(value string) protocol.Request {
	return protocol.Request{
		Op: protocol.Acquire, Name: "k", Value: value, Expiry: time.Hour,
		Wait: true, Again: true, Inbox: "in", Listens: true, Booking: 7, BookedFor: time.Hour,
	}
}

var grantingRelease = protocol.Request{Op: protocol.Release, Name: "k", Value: "holder", HandOver: true, Booking: 9}

func (s *bookedServer) wants(want protocol.State, req protocol.Request) {
	s.Helper()
	if got, err := s.node.Ask(s.Context(), req); got.State != want || err != nil {
		s.Fatalf("%v by %q: got %+v, %v, want %v", req.Op, req.Value, got, err, want)
	}
}

// messages returns all messages so far.
func (s *bookedServer) messages() (got []string) {
	s.Helper()
	admin.Do(s, s.server, "PUBLISH", "in", "end")
	for !slices.Contains(got, "end") {
		message, ok := s.inbox.Receive().(redis.Message)
		if !ok {
			s.Fatalf("the subscription has ended after the messages %q", got)
		}
		got = append(got, string(message.Data))
	}
	return got[:len(got)-1]
}

// After the booking, the server changes, and both clients ask again. Then the holder releases the lock.
func TestBookingScriptsOnARealServer(t *testing.T) {
	const queue, booking = "k:redlatch:{k}:queue", "k:redlatch:{k}:booking"
	granted, reserved := []string{"booking 7 a", "booking 9 b"}, []string{"a", "booking 9 b"}
	tests := map[string]struct {
		command  string
		args     []any
		grants   bool
		messages []string
	}{
		"no change":         {"PING", nil, true, granted},
		"full memory":       {"CONFIG", []any{"SET", "maxmemory", 1}, true, granted},
		"a wrong type":      {"SET", []any{booking, "text"}, true, granted},
		"PUBLISH is denied": {"ACL", []any{"SETUSER", "app", "-publish"}, true, nil},
		"PUBSUB is denied":  {"ACL", []any{"SETUSER", "app", "-pubsub"}, false, []string{"a"}},
		"PEXPIRE is denied": {"ACL", []any{"SETUSER", "app", "-pexpire"}, false, reserved},
		"the key is denied": {"ACL", []any{"SETUSER", "app", "resetkeys", "~k", "~" + queue}, false, []string{"a"}},
	}
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		for name, test := range tests {
			t.Run(name, func(t *testing.T) {
				s := newBookedServer(t, g.Nodes(t, 1)[0])
				admin.Do(t, s.server, test.command, test.args...)
				s.wants(protocol.Other, bookingOf("a"))
				s.wants(protocol.Other, bookingOf("b"))
				s.wants(protocol.Yes, grantingRelease)
				if got := s.messages(); !slices.Equal(got, test.messages) {
					t.Errorf("got the messages %q, want %q", got, test.messages)
				}
				if ttl := admin.Do(t, s.server, "PTTL", "k").(int64); (ttl > protocol.Reservation.Milliseconds()) != test.grants {
					t.Errorf("got a time to live of %d ms, want a grant: %v", ttl, test.grants)
				}
				if got, _ := redis.Strings(s.server.Do("ZRANGE", queue, 0, -1)); !slices.Equal(got, []string{"in b"}) {
					t.Errorf("got the queue %q, want b", got)
				}
			})
		}
	})
}

// After a failover, the old master still has the booking and the subscriber, but its grant would not count.
func TestReplicaGrantsNoBooking(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.Spare(t, 2)
		s := newBookedServer(t, nodes[0])
		host, port, _ := net.SplitHostPort(nodes[1].Addr())
		admin.Do(t, s.server, "CONFIG", "SET", "masteruser", "unknown") // so that the replica keeps its data
		admin.Do(t, s.server, "CONFIG", "SET", "masterauth", "wrong")
		admin.Do(t, s.server, "REPLICAOF", host, port)
		var refusal *pool.ServerError
		if a, err := s.node.Ask(t.Context(), grantingRelease); !errors.As(err, &refusal) || !strings.Contains(refusal.Message, "READONLY") {
			t.Errorf("got %+v, %v, want READONLY", a, err)
		}
		if got := s.messages(); slices.Contains(got, "booking 7 a") {
			t.Errorf("got the messages %q, want no grant", got)
		}
	})
}
