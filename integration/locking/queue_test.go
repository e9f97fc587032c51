package locking

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A queue is a test fixture for the wait queue of one lock on one node.
type queue struct {
	t      *testing.T
	server *servers.Server
	node   pool.Pool
	name   string
}

// queueKey is the key of the wait queue of the lock "lock".
const queueKey = "lock:redlatch:{lock}:queue"

// onQueue runs the test on a server of every image. When the test begins, the client "holder" has the lock.
func onQueue(t *testing.T, test func(q queue)) {
	t.Helper()
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		q := queue{t, s, reservingPool(t, s), "lock"}
		q.want(protocol.Yes, q.acquire("holder", nil))
		test(q)
	})
}

// ask sends a request for the lock to the node, and returns the answer; an error ends the test.
func (q queue) ask(req protocol.Request) protocol.Answer {
	q.t.Helper()
	req.Name, req.Expiry, req.Timeout = q.name, time.Minute, suite.Timeout
	a, err := q.node.Ask(context.Background(), req)
	if err != nil {
		q.t.Fatalf("%v by %q: %v", req.Op, req.Value, err)
	}
	return a
}

func (q queue) want(state protocol.State, a protocol.Answer) {
	q.t.Helper()
	if a.State != state {
		q.t.Fatalf("got %+v, want %v", a, state)
	}
}

func (q queue) acquire(value string, change func(*protocol.Request)) protocol.Answer {
	q.t.Helper()
	req := protocol.Request{Op: protocol.Acquire, Value: value, Wait: true}
	if change != nil {
		change(&req)
	}
	return q.ask(req)
}

// join asks for the lock, and checks that the client has joined the wait queue.
func (q queue) join(value, inbox string, waited time.Duration) {
	q.t.Helper()
	a := q.acquire(value, func(req *protocol.Request) { req.Inbox, req.Listens, req.Waited = inbox, inbox != "", waited })
	if a.State != protocol.Other || a.Place != protocol.Joined || a.Owner == "" || a.TTL <= 0 {
		q.t.Fatalf("%q joins: got %+v, want the answer for a client that has just joined the queue", value, a)
	}
}

// retry asks for the lock again, and checks the client's place in the wait queue.
func (q queue) retry(value, inbox string, listens bool, place int) {
	q.t.Helper()
	a := q.acquire(value, func(req *protocol.Request) { req.Inbox, req.Listens, req.Again = inbox, listens, true })
	if a.State != protocol.Other || a.Place != place {
		q.t.Errorf("%q retries: got %+v, want the place %d", value, a, place)
	}
}

func (q queue) release(value string, change func(*protocol.Request)) protocol.Answer {
	q.t.Helper()
	req := protocol.Request{Op: protocol.Release, Value: value, HandOver: true}
	if change != nil {
		change(&req)
	}
	return q.ask(req)
}

// wantMembers checks the members of the wait queue, and their order.
func (q queue) wantMembers(want ...string) {
	q.t.Helper()
	got, err := redis.Strings(q.server.Do("ZRANGE", queueKey, 0, -1))
	if err != nil || !slices.Equal(got, want) {
		q.t.Errorf("got the queue %q, %v, want %q", got, err, want)
	}
	if ttl := admin.TimeToLive(q.t, q.server, queueKey); len(want) > 0 && (ttl <= 0 || ttl > protocol.QueueTTL) {
		q.t.Errorf("the queue expires in %v, want %v", ttl, protocol.QueueTTL)
	}
}

// wantReserved checks that the key is reserved for the client with the given value.
func (q queue) wantReserved(value string) {
	q.t.Helper()
	ttl := admin.TimeToLive(q.t, q.server, q.name)
	got, err := redis.String(q.server.Do("GET", q.name))
	if err != nil || got != value || ttl <= time.Minute {
		q.t.Errorf("the key is reserved for %q, for %v, %v, want %q, for longer than a minute", got, ttl, err, value)
	}
}

// wantFree checks that the key is not reserved.
func (q queue) wantFree() {
	q.t.Helper()
	if got := admin.Do(q.t, q.server, "EXISTS", q.name); got != int64(0) {
		q.t.Error("the key is reserved, want a free lock")
	}
}

// longReservation changes the scripts that hand a lock to the next client in the queue. A changed script reserves the
// lock for 90 s instead of [protocol.Reservation], because a busy machine can delay a test for longer than
// [protocol.Reservation]. 90 s is more than the expiry of the locks in these tests.
//
// The changed script must have the same length as the original. The replacement is made in the encoded command, which
// already states the length of the script.
var longReservation = func() *strings.Replacer {
	const longer = "'PX', 9e4)"
	original := fmt.Sprintf("'PX', %d)", protocol.Reservation.Milliseconds())
	replacements := []string{original, longer}
	for _, name := range []string{"handover", "wait"} {
		script := protocol.Scripts()[name]
		text := strings.ReplaceAll(script.Text, original, longer)
		if text == script.Text || len(text) != len(script.Text) {
			panic(name + ".lua does not contain " + original)
		}
		replacements = append(replacements, script.Hash, fmt.Sprintf("%x", sha1.Sum([]byte(text))))
	}
	return strings.NewReplacer(replacements...)
}()

// A reservingConn is a connection that applies longReservation to all commands that it sends.
type reservingConn struct{ net.Conn }

// Write implements [net.Conn].
func (c reservingConn) Write(b []byte) (int, error) {
	return c.Conn.Write([]byte(longReservation.Replace(string(b))))
}

func reservingPool(t *testing.T, s *servers.Server, options ...redis.DialOption) pool.Pool {
	options = append(options, redis.DialNetDial(func(network, addr string) (net.Conn, error) {
		conn, err := net.Dial(network, addr)
		return reservingConn{conn}, err
	}))
	return redigo.NewPool(app.Closing(t, &redis.Pool{
		MaxIdle: 10,
		Dial:    func() (redis.Conn, error) { return redis.Dial("tcp", s.Addr(), options...) },
	}))
}

// listen subscribes to the Pub/Sub channel named by inbox until the test ends. Each notification contains the lock
// value of a waiting client. The returned Go channel receives these values.
func (q queue) listen(inbox string) <-chan string {
	q.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	subscribed, notifications, done := make(chan struct{}), make(chan string, 100), make(chan error, 1)
	go func() {
		done <- q.node.(protocol.Listener).Listen(ctx, inbox, func() { close(subscribed) }, func(value string) { notifications <- value })
	}()
	q.t.Cleanup(func() {
		cancel()
		<-done
	})
	select {
	case <-subscribed:
	case err := <-done:
		q.t.Fatalf("Listen: %v", err)
	case <-time.After(suite.Timeout):
		q.t.Fatalf("the subscription has not begun after %v", suite.Timeout)
	}
	return notifications
}

func (q queue) wantNotification(notifications <-chan string, want string) {
	q.t.Helper()
	select {
	case got := <-notifications:
		if got != want {
			q.t.Errorf("got a notification for %q, want %q", got, want)
		}
	case <-time.After(suite.Timeout):
		q.t.Fatalf("got no notification for %q after %v", want, suite.Timeout)
	}
}

// The order of the queue depends on how long each client has waited, not on when it joined the queue.
func TestQueueIsOrderedByWaitingTime(t *testing.T) {
	onQueue(t, func(q queue) {
		q.join("a", "", time.Second)
		q.join("b", "", time.Hour)
		q.join("c", "", time.Minute)
		q.retry("a", "", false, 3)
		q.retry("b", "", false, 1)
		q.retry("c", "", false, 2)
		q.wantMembers(" b", " c", " a")
		owner := "holder"
		for _, next := range []string{"b", "c", "a"} {
			q.retry(next, "", false, 1)
			q.want(protocol.Yes, q.release(owner, nil))
			q.wantFree()
			q.want(protocol.Yes, q.acquire(next, func(req *protocol.Request) { req.Again = true }))
			if ttl := admin.TimeToLive(t, q.server, q.name); ttl > time.Minute {
				t.Errorf("got time to live %v, want at most a minute", ttl)
			}
			owner = next
		}
		q.want(protocol.Yes, q.release(owner, nil))
		expect.NothingLeft(t, []*servers.Server{q.server})
	})
}

// The server reserves the lock for a polling client that has announced its next poll, until that time.
func TestQueueReservesForAnAnnouncedPoll(t *testing.T) {
	onQueue(t, func(q queue) {
		expect.Eventually(t, "a release comes before the announced poll", func() bool {
			admin.Do(t, q.server, "SET", q.name, "holder", "PX", 60000)
			q.acquire("a", func(req *protocol.Request) { req.Again, req.Waited, req.PollsWithin = true, time.Hour, time.Second })
			q.want(protocol.Yes, q.release("holder", nil))
			a := q.ask(protocol.Request{Op: protocol.Check, Value: "a"})
			return a.State == protocol.Yes && a.TTL > protocol.Reservation && a.TTL <= time.Second+10*time.Millisecond
		})
	})
}

// A release can name the client that should receive the lock. If this client is not in the queue, the first client in
// the queue receives the lock.
func TestReleaseToNamedClient(t *testing.T) {
	onQueue(t, func(q queue) {
		q.listen("in")
		q.join("a", "in", time.Hour)
		q.join("b", "in", time.Minute)
		q.join("c", "in", time.Second)
		owner := "holder"
		for _, test := range []struct{ next, receiver string }{{"in c", "c"}, {"in holder", "a"}, {" b", "b"}, {"in a", ""}} {
			q.want(protocol.Yes, q.release(owner, func(req *protocol.Request) { req.Next = test.next }))
			if test.receiver != "" {
				q.wantReserved(test.receiver)
				q.want(protocol.Yes, q.acquire(test.receiver, nil))
			}
			owner = test.receiver
		}
		expect.NothingLeft(t, []*servers.Server{q.server})
	})
}

// The server notifies waiting clients that have subscribed to notifications. It reports place 1 to the first subscribed
// client in the queue, even if clients that poll have waited longer.
func TestQueueNotifiesListeners(t *testing.T) {
	onQueue(t, func(q queue) {
		notifications := q.listen("in")
		q.join("poller", "", time.Hour)
		q.join("a", "in", time.Minute)
		q.join("b", "in", time.Second)
		q.retry("a", "in", true, 1)
		q.retry("b", "in", true, 3)
		q.wantMembers(" poller", "in a", "in b")
		q.want(protocol.Yes, q.release("holder", func(req *protocol.Request) { req.Next = "in a" }))
		q.wantNotification(notifications, "a")
		a := q.acquire("a", func(req *protocol.Request) { req.Inbox, req.Listens, req.ReportNext = "in", true, true })
		if a.State != protocol.Yes || a.Next != " poller" {
			t.Errorf("got %+v, want the client that polls as the next one", a)
		}
		q.wantMembers(" poller", "in b")
		q.want(protocol.Yes, q.release("a", nil))
		q.wantNotification(notifications, "b")
	})
}

// If the process of a waiting client has ended, the server removes the client from the queue. This happens when the
// lock is released, or when another client asks for its own place in the queue.
func TestQueueSkipsEndedProcesses(t *testing.T) {
	onQueue(t, func(q queue) {
		notifications := q.listen("in")
		addEnded := func(value string) { admin.Do(t, q.server, "ZADD", queueKey, 1, "ended "+value) }
		addEnded("1")
		q.join("a", "in", time.Minute)
		q.retry("a", "in", true, 1)
		q.wantMembers("in a")
		addEnded("2")
		addEnded("3")
		q.want(protocol.Yes, q.release("holder", nil))
		q.wantNotification(notifications, "a")
		q.want(protocol.Yes, q.acquire("a", nil))
		addEnded("4")
		// The client in req.Next was never in the queue.
		q.want(protocol.Yes, q.release("a", func(req *protocol.Request) { req.Next = "ended 0" }))
		expect.NothingLeft(t, []*servers.Server{q.server})
	})
}

// A client can leave the queue. A client keeps its place when it switches between polling and receiving notifications.
func TestClientsLeaveQueue(t *testing.T) {
	onQueue(t, func(q queue) {
		q.listen("in")
		q.join("a", "in", time.Minute)
		q.join("b", "", time.Second)
		q.retry("b", "in", true, 2)
		q.wantMembers("in a", "in b")
		q.retry("b", "in", false, 2)
		q.wantMembers("in a", " b")
		for _, value := range []string{"a", "b"} {
			q.want(protocol.Other, q.ask(protocol.Request{Op: protocol.Release, Value: value, Again: true, Inbox: "in"}))
		}
		q.wantMembers()
		q.join("a", "in", 0)
		q.want(protocol.Yes, q.release("holder", nil))
		q.want(protocol.Yes, q.ask(protocol.Request{Op: protocol.Release, Value: "a", Again: true, Inbox: "in"}))
		q.want(protocol.Absent, q.ask(protocol.Request{Op: protocol.Release, Value: "a", Again: true, Inbox: "in"}))
		expect.NothingLeft(t, []*servers.Server{q.server})
	})
}

// If the first client leaves the queue, the server sends one notification to the next client. If any other client
// leaves the queue, the server sends no notification. A client can also leave the queue and hand over the lock in one
// request. The server then notifies only the client that receives the lock.
func TestFirstClientLeavesQueue(t *testing.T) {
	onQueue(t, func(q queue) {
		notifications := q.listen("in")
		for i, value := range []string{"a", "b", "c", "d"} {
			q.join(value, "in", time.Duration(4-i)*time.Hour)
		}
		leave := func(value string, want protocol.State, more counts) {
			t.Helper()
			q.release("another", nil) // makes the server load the script
			admin.Do(t, q.server, "CONFIG", "RESETSTAT")
			q.want(want, q.ask(protocol.Request{Op: protocol.Release, Value: value, Again: true, HandOver: want == protocol.Yes, Inbox: "in"}))
			wanted := counts{"evalsha": 1, "get": 1, "zrange": 2, "zrem": 1}
			if want != protocol.Yes {
				wanted["set"] = 1 // changes nothing, but a replica would refuse it
			}
			maps.Copy(wanted, more)
			wantCounts(t, q.server, value+" leaves", wanted)
		}
		leave("b", protocol.Other, nil)
		leave("another", protocol.Other, counts{"zrange": 3}) // the server searches for an entry of another process
		leave("a", protocol.Other, counts{"publish": 1})
		q.wantNotification(notifications, "c")
		admin.Do(t, q.server, "ZADD", queueKey, 1, "in holder")
		leave("holder", protocol.Yes, counts{"zrange": 3, "zrem": 2, "publish": 1, "set": 1})
		q.wantNotification(notifications, "c")
		q.wantReserved("c")
		q.wantMembers("in d")
		leave("d", protocol.Other, nil)
		leave("c", protocol.Yes, counts{"zrange": 3, "del": 1})
		if n := len(notifications); n > 0 {
			t.Errorf("got %d more notifications, want none", n)
		}
		expect.NothingLeft(t, []*servers.Server{q.server})
	})
}

// The names of locks and the values of clients can contain any bytes.
func TestQueueWithOddNames(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		q := queue{t: t, server: s, node: redigo.NewPool(app.RedigoPool(t, s))}
		notifications := q.listen("in%S*")
		values := []string{" ", "  two  spaces ", "a\x00b\x00", "\r\n$3\r\n", "\xff\xfe\x80", "%s%d", "鍵"}
		for _, q.name = range []string{"two spaces", "{a}{b}} {c", "a\x00b", "a\r\n", "\xff\xfe", "鍵", "*?[a]\\"} {
			q.want(protocol.Yes, q.acquire("holder", nil))
			for i, value := range values {
				q.join(value, "in%S*", time.Duration(len(values)-i)*time.Hour)
			}
			for i, value := range values {
				q.retry(value, "in%S*", true, i+1)
			}
			owner := "holder"
			for _, value := range values {
				if a := q.acquire("visitor", func(req *protocol.Request) { req.Inbox = "x" }); a.Owner != owner {
					t.Errorf("the owner is %q, want %q", a.Owner, owner)
				}
				q.want(protocol.Other, q.ask(protocol.Request{Op: protocol.Release, Value: "visitor", Again: true, Inbox: "x"}))
				q.want(protocol.Yes, q.release(owner, nil))
				q.wantNotification(notifications, value)
				q.want(protocol.Yes, q.acquire(value, func(req *protocol.Request) { req.Inbox, req.Again = "in%S*", true }))
				owner = value
			}
			q.want(protocol.Yes, q.release(owner, nil))
		}
		for _, q.name = range []string{"", "}", "{}", "a}b", "a{"} { // locks with these names have no queue
			q.want(protocol.Yes, q.acquire("holder", nil))
			if a := q.acquire("a", nil); a.State != protocol.Other || a.Place != 0 {
				t.Errorf("%q: got %+v, want no place", q.name, a)
			}
			q.want(protocol.Yes, q.release("holder", nil))
		}
		expect.NothingLeft(t, []*servers.Server{s})
	})
}

// The server runs only a few commands for each waiting client.
func TestQueueNeedsFewCommands(t *testing.T) {
	onQueue(t, func(q queue) {
		notifications := q.listen("in")
		q.join("a", "in", time.Hour) // makes the server load the script
		q.want(protocol.Yes, q.release("holder", nil))
		q.wantNotification(notifications, "a")
		q.want(protocol.Yes, q.acquire("a", nil))
		admin.Do(t, q.server, "CONFIG", "RESETSTAT")

		q.join("b", "in", 0)
		wantCounts(q.t, q.server, "joining", counts{"evalsha": 1, "get": 1, "set": 1, "pubsub|numsub": 1, "pttl": 1, "time": 1, "zadd": 1, "pexpire": 1})
		q.want(protocol.Yes, q.release("a", nil))
		wantCounts(q.t, q.server, "handing over", counts{"evalsha": 1, "get": 1, "zrange": 1, "zrem": 1, "publish": 1, "set": 1})
		q.want(protocol.Yes, q.acquire("b", func(req *protocol.Request) { req.Inbox, req.Listens, req.Again = "in", true, true }))
		wantCounts(q.t, q.server, "claiming", counts{"evalsha": 1, "get": 1, "set": 1})
		q.wantNotification(notifications, "b")
	})
}

// withPermissions returns a copy of q that connects as a Redis user with the given permissions.
func (q queue) withPermissions(rules ...any) queue {
	q.t.Helper()
	admin.SetUser(q.t, q.server, "limited", append([]any{"reset", "on", "nopass"}, rules...)...)
	q.node = reservingPool(q.t, q.server, redis.DialUsername("limited"), redis.DialPassword("any"))
	return q
}

// A client without permissions for the wait queue can still use locks. Depending on which permissions are missing, the
// client cannot join the queue, cannot receive notifications, or both.
func TestQueueWithoutPermissions(t *testing.T) {
	onQueue(t, func(q queue) {
		for _, test := range []struct {
			rules  []any
			queued bool // the client has a place in the queue
			listen bool
		}{
			{[]any{"~lock", "&*", "+@all"}, false, true},
			{[]any{"~*", "&*", "+@all", "-zadd"}, false, true},
			{[]any{"~*", "&*", "+@all", "-time"}, false, true},
			{[]any{"~*", "&*", "+set", "+get", "+del", "+pexpire", "+eval", "+evalsha"}, false, false},
			{[]any{"~*", "&*", "+@all", "-publish"}, true, false},
			{[]any{"~*", "&*", "+@all", "-subscribe"}, true, false},
			{[]any{"~*", "resetchannels", "+@all"}, true, false},
			{[]any{"~*", "&*", "+@all", "-pubsub", "-pttl", "-zrange", "-zrank"}, true, true},
		} {
			if !admin.Enforces(q.server, test.rules) {
				continue
			}
			limited := q.withPermissions(test.rules...)
			what := fmt.Sprint(test.rules)
			for range 2 { // in the second iteration, the driver remembers that the server has refused the command
				a := limited.acquire("a", func(req *protocol.Request) { req.Again = true })
				if a.State != protocol.Other || (a.Place > 0) != test.queued {
					t.Errorf("%s: waiting: got %+v, want a place in the queue: %v", what, a, test.queued)
				}
			}
			q.want(protocol.Yes, q.ask(protocol.Request{Op: protocol.Release, Value: "holder"}))
			q.want(protocol.Yes, limited.acquire("limited", nil))
			q.want(protocol.Yes, limited.release("limited", nil))
			q.wantFree()
			q.want(protocol.Yes, q.acquire("holder", nil))

			ctx, cancel := context.WithTimeout(context.Background(), suite.Timeout)
			err := limited.node.(protocol.Listener).Listen(ctx, "in", cancel, func(string) {})
			if errors.Is(err, protocol.ErrNoNotifications) == test.listen || test.listen && !errors.Is(err, context.Canceled) {
				t.Errorf("%s: listening: got %v, want notifications: %v", what, err, test.listen)
			}
			cancel()
		}
	})
}

// If the holder has no permission to notify a waiting client, the lock is free, and the client keeps its place.
func TestQueueWithoutPublishPermission(t *testing.T) {
	onQueue(t, func(q queue) {
		limited := q.withPermissions("~*", "&*", "+@all", "-publish")
		q.listen("in")
		q.join("a", "in", 0)
		q.want(protocol.Yes, q.ask(protocol.Request{Op: protocol.Release, Value: "holder"}))
		q.want(protocol.Yes, limited.acquire("limited", nil))
		q.want(protocol.Yes, limited.release("limited", nil))
		q.wantFree()
		q.wantMembers("in a")
	})
}

// If the key of a lock is not a string, Acquire returns the server's error. If the key of the wait queue is not a
// sorted set, the lock works without a queue.
func TestQueueKeyOfAnotherType(t *testing.T) {
	onQueue(t, func(q queue) {
		admin.Do(t, q.server, "RPUSH", "list", "x")
		for range 2 {
			_, err := q.node.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: "list", Value: "a", Expiry: time.Minute, Timeout: suite.Timeout, Wait: true})
			var refusal *pool.ServerError
			if !errors.As(err, &refusal) {
				t.Errorf("got %v, want a ServerError", err)
			}
		}
		q.join("a", "", 0) // the queues of other locks still work
		admin.Do(t, q.server, "DEL", queueKey)
		admin.Do(t, q.server, "SET", queueKey, "another's")
		if a := q.acquire("a", nil); a.State != protocol.Other || a.Place != 0 {
			t.Errorf("the queue's key has another type: got %+v, want no place", a)
		}
		q.want(protocol.Yes, q.release("holder", nil))
		if got := admin.Do(t, q.server, "EXISTS", q.name); got != int64(0) {
			t.Errorf("got %v keys after the release, want none", got)
		}
		admin.Do(t, q.server, "DEL", queueKey)
	})
}
