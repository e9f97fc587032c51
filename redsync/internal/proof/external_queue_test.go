package proof_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4/redis/redigo"
	client "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/internal/external"
	"github.com/redlatch/redlatch/redsync/redis"
)

// An externalTest contains a server and a node for this server. The node uses a pool from the original redsync.
type externalTest struct {
	*testing.T
	server *protocoltest.Server
	pool   redis.Pool
	node   pool.Pool
}

func newExternalTest(t *testing.T) *externalTest {
	s := protocoltest.NewServer(t)
	p := &client.Pool{MaxIdle: 1, Dial: func() (client.Conn, error) { return client.Dial("tcp", s.Addr()) }}
	t.Cleanup(func() { p.Close() })
	l := &externalTest{T: t, server: s, pool: redigo.NewPool(p)}
	l.node = external.New(l.pool, false)
	return l
}

func (l *externalTest) ask(req protocol.Request) protocol.Answer {
	l.Helper()
	req.Name, req.Expiry, req.Timeout = "lock", time.Minute, time.Minute
	a, err := l.node.Ask(context.Background(), req)
	if err != nil {
		l.Fatalf("%+v: %v", req, err)
	}
	return a
}

func (l *externalTest) want(req protocol.Request, want protocol.Answer) {
	l.Helper()
	a := l.ask(req)
	if want.TTL != 0 && a.TTL > 0 && a.TTL <= want.TTL {
		a.TTL = want.TTL
	}
	if a != want {
		l.Errorf("%+v: got %+v, want %+v", req, a, want)
	}
}

func waits(value string) protocol.Request {
	return protocol.Request{Op: protocol.Acquire, Value: value, Wait: true, Inbox: "in", Listens: true}
}

func waitsAgain(value string) protocol.Request {
	req := waits(value)
	req.Again, req.ReportNext = true, true
	return req
}

func handsOver(value string) protocol.Request {
	return protocol.Request{Op: protocol.Release, Value: value, HandOver: true}
}

var (
	yes   = protocol.Answer{State: protocol.Yes}
	taken = protocol.Answer{State: protocol.Yes, Place: protocol.Joined} // the queue's script has granted the lock
)

// With a pool from the original redsync, a client waits in the server's queue. The client polls even if its request
// asks for notifications.
func TestExternalPoolUsesTheQueue(t *testing.T) {
	l := newExternalTest(t)
	l.want(waits("a"), taken)
	l.want(waits("b"), protocol.Answer{State: protocol.Other, TTL: time.Minute, Place: protocol.Joined, Owner: "a"})
	l.want(waits("c"), protocol.Answer{State: protocol.Other, TTL: time.Minute, Place: protocol.Joined, Owner: "a"})
	l.want(waitsAgain("c"), protocol.Answer{State: protocol.Other, TTL: time.Minute, Place: 2, Owner: "a"})
	l.want(handsOver("a"), yes)
	l.want(waitsAgain("b"), protocol.Answer{State: protocol.Yes, Place: protocol.Joined, Next: " c"})
	announces := waitsAgain("c")
	announces.PollsWithin = time.Second
	l.want(announces, protocol.Answer{State: protocol.Other, TTL: time.Minute, Place: 1, Owner: "b"})
	l.want(handsOver("b"), yes)
	l.want(waitsAgain("c"), protocol.Answer{State: protocol.Yes, Place: protocol.Joined, Owner: "c"})
	l.want(handsOver("c"), yes)
	l.want(waitsAgain("d"), taken)
	l.want(waits("c"), protocol.Answer{State: protocol.Other, TTL: time.Minute, Place: protocol.Joined, Owner: "d"})
	l.want(protocol.Request{Op: protocol.Release, Value: "c", Again: true, Inbox: "in"}, protocol.Answer{State: protocol.Other})
	l.want(handsOver("d"), yes)
	l.want(handsOver("d"), protocol.Answer{State: protocol.Absent})
	if n := l.server.Count("SET") + l.server.Count("GET"); n != 0 {
		t.Errorf("%d commands were sent in addition to the scripts, want none", n)
	}
	l.want(protocol.Request{Op: protocol.Acquire, Value: "e"}, yes)
	l.want(protocol.Request{Op: protocol.Release, Value: "e"}, yes)
	if l.server.Count("SET") != 1 {
		t.Error("an acquire that does not wait must be a SET, as in redsync")
	}
}

// If a server rejects the scripts for the wait queue, the node sends redsync's commands instead, and skips the scripts
// on the next request.
func TestExternalPoolQueueForbidden(t *testing.T) {
	for _, reply := range []string{"-NOPERM No permissions to access a key", "-CROSSSLOT Keys in request", "-ERR unknown command"} {
		l := newExternalTest(t)
		l.server.Answer("EVALSHA", reply)
		l.want(waits("a"), yes)
		l.want(waits("b"), protocol.Answer{State: protocol.Other})
		if sets, scripts := l.server.Count("SET"), l.server.Count("EVALSHA"); sets != 2 || scripts != 1 {
			t.Errorf("%s: got %d SET and %d scripts, want 2 and 1", reply, sets, scripts)
		}
	}
}

// If a server rejects both the queue's scripts and redsync's plain commands, the problem is not specific to the wait
// queue. The node must therefore try the scripts again on the next request.
func TestExternalPoolQueueNotForbidden(t *testing.T) {
	l := newExternalTest(t)
	l.want(waits("a"), taken)
	l.server.Answer("EVALSHA", "-NOPERM this user has no permissions")
	_, err := l.node.Ask(context.Background(), protocol.Request{Op: protocol.Release, Name: "lock", Value: "a", HandOver: true, Timeout: time.Minute})
	if refusal := (*pool.ServerError)(nil); !errors.As(err, &refusal) {
		t.Errorf("got %v, want the error reply", err)
	}
	l.server.Answer("EVALSHA", "")
	l.want(waits("b"), protocol.Answer{State: protocol.Other, TTL: time.Minute, Place: protocol.Joined, Owner: "a"})
	l.server.RefuseHelperKeys("CLUSTERDOWN Hash slot not served")
	l.want(waits("c"), protocol.Answer{State: protocol.Other})
	l.want(protocol.Request{Op: protocol.Release, Value: "a", Again: true, Inbox: "in"}, protocol.Answer{State: protocol.Yes, Queued: true})
	l.server.RefuseHelperKeys("")
	l.want(waitsAgain("c"), protocol.Answer{State: protocol.Yes, Place: protocol.Joined, Next: " b"})
}

// While a slot moves, cluster clients retry each refused script for a long time. The node therefore avoids the queue, but
// reports that a client may still be in it.
func TestExternalPoolAvoidsTheQueueOfAMovingSlot(t *testing.T) {
	l := newExternalTest(t)
	l.server.RefuseHelperKeys("TRYAGAIN Multiple keys request during rehashing of slot")
	l.want(waits("a"), yes)
	l.server.RefuseHelperKeys("")
	a, err := l.node.Ask(context.Background(), protocol.Request{Op: protocol.Release, Name: "lock", Value: "a", Again: true, Timeout: time.Minute})
	if err != nil || a.State != protocol.Yes || !a.Queued && driver.StateOf(l.node.(protocol.Sharer).SharedClient()).Refusals.Moving("lock") {
		t.Errorf("got %+v, %v, want a release that has not left the queue", a, err)
	}
}

// retains returns a Release request that makes the server keep the lock for another 30 s.
func retains(value string) protocol.Request {
	return protocol.Request{Op: protocol.Release, Value: value, HandOver: true, RetainAs: "kept", RetainUntil: time.Now().Add(30 * time.Second)}
}

// With a pool from the original redsync, a Release request can keep the key for the minimum hold time, even if the
// server rejects the queue's scripts.
func TestExternalPoolRetains(t *testing.T) {
	retained := protocol.Answer{State: protocol.Yes, Retained: true}
	for name, refusal := range map[string]string{"queue": "", "no queue": "-NOPERM No permissions to access a key"} {
		t.Run(name, func(t *testing.T) {
			l := newExternalTest(t)
			l.server.Answer("EVALSHA", refusal)
			l.want(waits("a"), protocol.Answer{State: protocol.Yes, Place: map[string]int{"queue": protocol.Joined}[name]})
			l.server.Answer("EVALSHA", "")
			l.want(retains("a"), retained)
			l.want(retains("a"), retained)
			l.want(protocol.Request{Op: protocol.Acquire, Value: "b"}, protocol.Answer{State: protocol.Other})
			l.want(protocol.Request{Op: protocol.Release, Value: "kept"}, yes)
			l.want(retains("a"), protocol.Answer{State: protocol.Absent})
		})
	}
}

// A Release request deletes the key if less than a millisecond of the minimum hold time is left. It also deletes the
// key if the pool might not support the script that keeps the key.
func TestExternalPoolDoesNotRetain(t *testing.T) {
	l := newExternalTest(t)
	late := retains("a")
	late.RetainUntil = time.Now()
	l.want(waits("a"), taken)
	l.want(late, yes)
	l.want(late, protocol.Answer{State: protocol.Absent})

	l.node = external.New(unknownPool{l.pool}, false)
	l.want(waits("a"), yes)
	l.want(retains("a"), yes)
	l.want(retains("a"), protocol.Answer{State: protocol.Absent})
}

// unknownPool is a pool whose type is not from one of redsync's packages.
type unknownPool struct{ redis.Pool }

// With a pool of an unknown type, a node sends only redsync's commands.
func TestUnknownPoolDoesNotUseTheQueue(t *testing.T) {
	l := newExternalTest(t)
	l.node = external.New(unknownPool{l.pool}, false)
	l.want(waits("a"), yes)
	l.want(waits("b"), protocol.Answer{State: protocol.Other})
	if n := l.server.Count("EVALSHA") + l.server.Count("EVAL"); n != 0 {
		t.Errorf("%d scripts were sent, want none", n)
	}
	l.want(handsOver("a"), yes)
	l.want(handsOver("a"), protocol.Answer{State: protocol.Absent})
}

// losing is a connection that drops replies. Its lose field counts the replies still to be dropped.
type losing struct {
	client.Conn
	lose *int
}

func (c losing) Do(command string, args ...any) (any, error) {
	reply, err := c.Conn.Do(command, args...)
	if *c.lose > 0 && command != "" && err == nil {
		*c.lose--
		return nil, io.EOF
	}
	return reply, err
}

// If the connection breaks, the node repeats the request. A repeated Acquire request returns Yes if the first attempt
// acquired the lock. The answer to a repeated Release request has its Resent field set.
func TestExternalPoolReplyLost(t *testing.T) {
	l := newExternalTest(t)
	lose := 0
	p := &client.Pool{Dial: func() (client.Conn, error) {
		c, err := client.Dial("tcp", l.server.Addr())
		return losing{c, &lose}, err
	}}
	t.Cleanup(func() { p.Close() })
	l.node = external.New(redigo.NewPool(p), false)
	lose = 1
	l.want(waits("a"), protocol.Answer{State: protocol.Yes, Place: protocol.Joined, Owner: "a", Resent: true})
	lose = 1
	l.want(waits("b"), protocol.Answer{State: protocol.Other, TTL: time.Minute, Place: protocol.Joined, Owner: "a", Resent: true})
	lose = 1
	l.want(handsOver("a"), protocol.Answer{State: protocol.Absent, Resent: true})
	l.want(waitsAgain("b"), taken)
	lose = 1
	l.want(handsOver("b"), protocol.Answer{State: protocol.Absent, Resent: true})
}

func TestExternalPoolLengthensItsKey(t *testing.T) {
	l := newExternalTest(t)
	lengthens := func(value string) protocol.Request {
		return protocol.Request{Op: protocol.Check, Value: value, Lengthen: true}
	}
	l.want(lengthens("a"), protocol.Answer{State: protocol.Absent})
	if _, err := l.node.Ask(t.Context(), protocol.Request{Op: protocol.Acquire, Name: "lock", Value: "a", Expiry: 50 * time.Second}); err != nil {
		t.Fatal(err)
	}
	l.want(lengthens("b"), protocol.Answer{State: protocol.Other, TTL: 50 * time.Second})
	if a := l.ask(lengthens("a")); a.State != protocol.Yes || a.TTL <= 50*time.Second {
		t.Errorf("got %+v, want a time to live of a minute", a)
	}
}
