package scripts

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A realServer is a process of redis-server, for the states that miniredis lacks. Its clock is real.
type realServer struct {
	*testing.T
	node  *pool.Redis // uses the user "app"
	admin redis.Conn
	in    redis.PubSubConn // subscribed to the inbox "in"
}

// startRealServer starts a server that stops when the test ends. It skips the test if the command is missing.
func startRealServer(t *testing.T) *realServer {
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("this test needs the command redis-server")
	}
	dir, err := os.MkdirTemp("", "redis") // t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket := filepath.Join(dir, "socket")
	cmd := exec.CommandContext(t.Context(), "redis-server", "--port", "0", "--unixsocket", socket, "--dir", dir, "--save", "")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })

	s := &realServer{T: t}
	s.admin, s.in.Conn = s.dial(socket), s.dial(socket)
	s.do("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
	s.admin.Do("ACL", "SETUSER", "app", "&*") // Redis 6.0 has no rules for channels
	if _, err := s.in.Conn.Do("SUBSCRIBE", "in"); err != nil {
		t.Fatal(err)
	}
	p := &redis.Pool{Dial: func() (redis.Conn, error) {
		return redis.Dial("unix", socket, redis.DialUsername("app"), redis.DialPassword("secret"))
	}}
	s.node = pool.NewRedis(redigo.NewPool(p).(interface{ Commander() pool.Commander }).Commander())
	return s
}

// dial connects as soon as the server listens.
func (s *realServer) dial(socket string) redis.Conn {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(ms) {
		conn, err := redis.Dial("unix", socket, redis.DialReadTimeout(time.Minute))
		if err == nil {
			s.Cleanup(func() { conn.Close() })
			return conn
		}
		if time.Now().After(deadline) {
			s.Fatal(err)
		}
	}
}

func (s *realServer) do(command ...any) any {
	s.Helper()
	reply, err := s.admin.Do(command[0].(string), command[1:]...)
	if err != nil {
		s.Fatalf("%v: %v", command, err)
	}
	return reply
}

// wants sends a request whose durations outlast the test, and checks the state of the answer.
func (s *realServer) wants(want pool.State, req pool.Request) {
	s.Helper()
	req.Expiry, req.BookedFor = time.Hour, time.Hour
	if got, err := s.node.Ask(s.Context(), req); got.State != want || err != nil {
		s.Fatalf("%v by %q: got %+v, %v, want %v", req.Op, req.Value, got, err, want)
	}
}

// messages returns all messages since the previous call.
func (s *realServer) messages() (got []string) {
	s.Helper()
	s.do("PUBLISH", "in", "end")
	for {
		message, ok := s.in.Receive().(redis.Message)
		if !ok {
			s.Fatalf("the subscription has ended after the messages %q", got)
		}
		if string(message.Data) == "end" {
			return got
		}
		got = append(got, string(message.Data))
	}
}

// wantsGrant checks whether the key lasts longer than a reservation. A reservation may have expired already.
func (s *realServer) wantsGrant(want bool) {
	s.Helper()
	if ttl := s.do("PTTL", "k").(int64); (ttl > pool.Reservation.Milliseconds()) != want {
		s.Errorf("got a time to live of %d ms, want a grant: %v", ttl, want)
	}
}

// The client "a" has booked the lock, and "b" waits behind it. Then the server changes, and both clients ask again.
func TestBookingOnARealServer(t *testing.T) {
	both := []string{"booking 7 a", "booking 9 b"}
	for name, test := range map[string]struct {
		change   []any
		granted  bool
		messages []string
	}{
		"no change":         {[]any{"PING"}, true, both},
		"full memory":       {[]any{"CONFIG", "SET", "maxmemory", 1}, true, both},
		"a wrong type":      {[]any{"ZUNIONSTORE", bookingKey, 1, queueKey}, true, both},
		"PUBLISH is denied": {[]any{"ACL", "SETUSER", "app", "-publish"}, true, nil},
		"PUBSUB is denied":  {[]any{"ACL", "SETUSER", "app", "-pubsub"}, false, []string{"a", "booking 9 b"}},
		"the key is denied": {[]any{"ACL", "SETUSER", "app", "resetkeys", "~k", "~" + queueKey}, false, []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := startRealServer(t)
			s.wants(pool.Yes, waits("holder", ""))
			s.wants(pool.Other, books("a"))
			s.wants(pool.Other, books("b"))
			s.do(test.change...)
			s.wants(pool.Other, again(books("a")))
			s.wants(pool.Other, again(books("b")))
			s.wants(pool.Yes, grants("holder"))
			if got := s.messages(); !slices.Equal(got, test.messages) {
				t.Errorf("got the messages %q, want %q", got, test.messages)
			}
			s.wantsGrant(test.granted)
			if got, _ := redis.Strings(s.do("ZRANGE", queueKey, 0, -1), nil); !slices.Equal(got, []string{"in b"}) {
				t.Errorf("got the queue %q, want b", got)
			}
		})
	}
}

// After a failover, the old master still has the booking and the subscriber, but its grant would not count.
func TestReplicaGrantsNoBooking(t *testing.T) {
	s := startRealServer(t)
	s.wants(pool.Yes, waits("holder", ""))
	s.wants(pool.Other, books("a"))
	s.do("REPLICAOF", "127.0.0.1", silentPort(t))
	for _, req := range []pool.Request{again(books("a")), grants("holder"), cancels("a")} {
		var refusal *pool.ServerError
		if a, err := s.node.Ask(t.Context(), req); !errors.As(err, &refusal) || !strings.Contains(refusal.Message, "READONLY") {
			t.Errorf("%v by %q: got %+v, %v, want READONLY", req.Op, req.Value, a, err)
		}
	}
	if got := s.messages(); slices.Contains(got, "booking 7 a") {
		t.Errorf("got the messages %q, want no grant", got)
	}
	if got, _ := redis.String(s.do("GET", "k"), nil); got != "holder" {
		t.Errorf("got the value %q, want the holder's", got)
	}
}

// silentPort returns a local port that never answers until the test ends.
func silentPort(t *testing.T) int {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener.Addr().(*net.TCPAddr).Port
}
