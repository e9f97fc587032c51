package scripts

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// The helper waits returns a request that acquires the lock or, if the lock is taken, joins the wait queue. The
// argument inbox names the channel on which the client listens for notifications. It is empty if the client polls.
func waits(value, inbox string) protocol.Request {
	req := request(protocol.Acquire, value)
	req.Wait, req.Listens, req.Inbox = true, inbox != "", inbox
	return req
}

// The helper again marks req as a retry by a client that might already be in the queue.
func again(req protocol.Request) protocol.Request {
	req.Again = true
	return req
}

// taken returns the answer that a waiting client receives while the client named "holder" holds the lock.
func taken(ttl time.Duration, place int) protocol.Answer {
	return protocol.Answer{State: protocol.Other, TTL: ttl, Owner: "holder", Place: place}
}

// join makes clients join the queue, one client per microsecond.
func (w *world) join(clients ...protocol.Request) {
	w.Helper()
	for _, req := range clients {
		if a, err := w.node.Ask(context.Background(), req); a.State != protocol.Other || a.Place != protocol.Joined {
			w.Fatalf("%q joins: got %+v, %v", req.Value, a, err)
		}
		time.Sleep(us)
	}
}

var acquired = protocol.Answer{State: protocol.Yes, Place: protocol.Joined}

func TestWaitJoinsTheQueue(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.listen("in")
		w.wants(acquired, waits("holder", ""))
		w.wantsKeys("k = holder, 1.5s")
		time.Sleep(500 * ms)
		w.wants(taken(1000*ms, protocol.Joined), waits("a", "in"))
		w.wantsKeys("k = holder, 1s", queueKey+` = "in a" 946684800500000, 1m30s`)
		time.Sleep(100 * ms)
		earlier := waits("b", "")
		earlier.Waited = 500 * ms
		w.wants(taken(900*ms, protocol.Joined), earlier)
		w.wantsKeys("k = holder, 900ms", queueKey+` = " b" 946684800100000, "in a" 946684800500000, 1m30s`)
	})
}

// The server normally reports a client's position in order of arrival. The exception is the first client that listens
// for notifications: it is given position 1 even if polling clients arrived earlier. The server does not notify polling
// clients when the lock is released.
func TestPlaceInTheQueue(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.listen("in")
		w.wants(acquired, waits("holder", ""))
		w.join(waits("a", ""), waits("b", "in"), waits("c", ""), waits("d", "in"))
		w.wants(taken(1499*ms, 1), again(waits("a", "")))
		w.wants(taken(1499*ms, 1), again(waits("b", "in")))
		w.wants(taken(1499*ms, 3), again(waits("c", "")))
		w.wants(taken(1499*ms, 4), again(waits("d", "in")))
		w.wants(taken(1499*ms, 5), again(waits("e", ""))) // the first request of this client was lost
		w.wants(taken(1499*ms, 5), again(waits("e", "")))
		w.Deny("ZRANK")
		w.wants(taken(1499*ms, 1), again(waits("d", "in")))
		w.Deny("ZRANGE")
		w.wants(taken(1499*ms, 1), again(waits("d", "in")))
		w.Deny("PTTL")
		w.wants(taken(0, 4), again(waits("d", "in")))
		w.wantsReply("[0 -2 4 holder  1]", "wait", 2, "k", queueKey, "d", 1500, "in", 0, 90000, "queue listens again")
		for _, denied := range []string{"TIME", "ZADD"} {
			w.Deny(denied)
			w.wants(taken(1499*ms, 0), again(waits("d", "in")))
		}
	})
}

func TestWaitRemovesClientsThatStoppedListening(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		gone := w.listen("gone")
		w.listen("in")
		w.wants(acquired, waits("holder", ""))
		w.wants(taken(1500*ms, protocol.Joined), waits("a", "gone"))
		time.Sleep(us)
		w.wants(taken(1499*ms, protocol.Joined), waits("b", "in"))
		w.wants(taken(1499*ms, 2), again(waits("b", "in")))
		gone.leave()
		w.wants(taken(1499*ms, 1), again(waits("b", "in")))
		w.wantsKeys("k = holder, 1.499999s", queueKey+` = "in b" 946684800000001, 1m30s`)
	})
}

// A client that switches between polling and listening for notifications keeps its position in the queue. It must not
// be queued twice.
func TestWaitChangesBetweenPollingAndListening(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.listen("in")
		polls, listens := waits("a", ""), waits("a", "in")
		polls.Inbox = "in"
		w.wants(acquired, waits("holder", ""))
		w.wants(taken(1500*ms, protocol.Joined), polls)
		w.wants(taken(1500*ms, 1), again(listens))
		w.wantsKeys("k = holder, 1.5s", queueKey+` = "in a" 946684800000000, 1m30s`)
		w.wants(taken(1500*ms, 1), again(polls))
		w.wantsKeys("k = holder, 1.5s", queueKey+` = " a" 946684800000000, 1m30s`)
	})
}

// If a queued client retries and finds the lock free, it acquires the lock with the full expiry and leaves the queue.
func TestWaitAcquiresAFreeLock(t *testing.T) {
	for _, inbox := range []string{"", "in"} {
		inVirtualTime(t, func(w *world) {
			w.listen("in")
			w.wants(acquired, waits("holder", ""))
			w.wants(taken(1500*ms, protocol.Joined), waits("a", inbox))
			time.Sleep(us)
			w.wants(taken(1499*ms, protocol.Joined), waits("b", inbox))
			time.Sleep(1500 * ms)
			next := again(waits("a", inbox))
			next.ReportNext = true
			w.wants(protocol.Answer{State: protocol.Yes, Place: protocol.Joined, Next: inbox + " b"}, next)
			w.wantsKeys("k = a, 1.5s", queueKey+` = "`+inbox+` b" 946684800000001, 1m28.5s`)
			w.wants(handedTo("a"), again(waits("a", inbox))) // this client has the lock already
		})
	}
}

// handOver returns a request to release the lock and hand it to another client. The second argument names the
// recipient. If it is empty, the first client in the queue receives the lock.
func handOver(value, next string) protocol.Request {
	req := request(protocol.Release, value)
	req.HandOver, req.Next = true, next
	return req
}

func TestNewcomerDefersToTheFirstClient(t *testing.T) {
	newcomer := waits("new", "in")
	newcomer.Defers = true
	for name, test := range map[string]struct {
		first protocol.Request
		want  protocol.Answer
	}{
		"listens":             {waits("first", "in"), protocol.Answer{State: protocol.Other, TTL: protocol.Reservation, Owner: "first", Place: protocol.Joined}},
		"polls":               {waits("first", ""), acquired},
		"has stopped":         {waits("first", "gone"), acquired},
		"is the client again": {waits("new", "in"), acquired},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				in, gone := w.listen("in"), w.listen("gone")
				w.wants(acquired, waits("holder", ""))
				w.join(test.first)
				gone.leave()
				w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Release, "holder"))
				w.wants(test.want, newcomer)
				in.wants(strings.Fields(test.want.Owner)...)
			})
		})
	}
}

func TestReleaseHandsTheLockOver(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		w.wants(acquired, waits("holder", ""))
		w.join(waits("a", "in"), waits("b", ""), waits("c", "in"), waits("d", "in"))
		w.wants(protocol.Answer{State: protocol.Other}, handOver("another", ""))
		w.wants(protocol.Answer{State: protocol.Yes}, handOver("holder", ""))
		in.wants("a")
		w.wantsKeys("k = a, 300ms", queueKey+` = " b" 946684800000001, "in c" 946684800000002, "in d" 946684800000003, 1m29.999999s`)

		time.Sleep(299 * ms)
		w.wants(handedTo("a"), again(waits("a", "in"))) // "a" accepts the lock, and the key gets the full expiry
		w.wantsKeys("k = a, 1.5s", queueKey+` = " b" 946684800000001, "in c" 946684800000002, "in d" 946684800000003, 1m29.700999s`)

		w.wants(protocol.Answer{State: protocol.Yes}, handOver("a", "in d"))
		in.wants("d")
		// Client "a" has left the queue, and "b" polls, so "c" receives the lock.
		w.wants(protocol.Answer{State: protocol.Yes}, handOver("d", "in a"))
		in.wants("c")
		w.wants(protocol.Answer{State: protocol.Yes}, handOver("c", " b"))
		w.wants(protocol.Answer{State: protocol.Absent}, request(protocol.Check, "b"))
		w.wants(protocol.Answer{State: protocol.Absent}, handOver("c", ""))
	})
}

func TestReleaseSkipsClientsThatStoppedListening(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		gone := w.listen("gone")
		w.listen("in")
		w.wants(acquired, waits("holder", ""))
		for i := range 40 { // more clients than the script reads at a time
			w.wants(taken(1500*ms, protocol.Joined), waits(strconv.Itoa(i), "gone"))
		}
		w.wants(taken(1500*ms, protocol.Joined), waits("b", "gone"))
		time.Sleep(us)
		w.wants(taken(1499*ms, protocol.Joined), waits("c", "in"))
		time.Sleep(us)
		w.wants(taken(1499*ms, protocol.Joined), waits("d", "gone"))
		gone.leave()
		w.wants(protocol.Answer{State: protocol.Yes}, handOver("holder", "gone b"))
		w.wantsKeys("k = c, 300ms", queueKey+` = "gone d" 946684800000002, 1m30s`)
		w.wants(protocol.Answer{State: protocol.Yes}, handOver("c", ""))
		w.wantsKeys()
	})
}

// If a client stops waiting, it leaves the queue. If it was first in the queue, the server notifies the next client.
func TestReleaseLeavesTheQueue(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		leaves := func(value string) protocol.Request {
			req := request(protocol.Release, value)
			req.Again, req.Inbox = true, "in"
			return req
		}
		w.wants(acquired, waits("holder", ""))
		w.join(waits("a", ""), waits("b", "in"), waits("c", "in"), waits("d", "in"))
		w.wants(protocol.Answer{State: protocol.Other}, leaves("a"))
		in.wants("b")
		w.wants(protocol.Answer{State: protocol.Other}, leaves("c"))
		in.wants()
		w.wantsKeys("k = holder, 1.499996s", queueKey+` = "in b" 946684800000001, "in d" 946684800000003, 1m29.999999s`)

		// A client can hold the lock while it is still listed in the queue. Its release must then delete both the lock
		// key and the queue entry.
		w.Set("k", "b")
		w.wants(protocol.Answer{State: protocol.Yes}, leaves("b"))
		in.wants()
		w.wantsKeys(queueKey + ` = "in d" 946684800000003, 1m29.999999s`)

		// If the holder is still listed in the queue when it hands over the lock, the server must not choose it as the
		// next holder.
		w.Set("k", "d")
		both := handOver("d", "")
		both.Again, both.Inbox = true, "in"
		w.wants(protocol.Answer{State: protocol.Yes}, both)
		w.wantsKeys()
		w.wants(protocol.Answer{State: protocol.Absent}, leaves("d"))
	})
}

// Another process has waited with the value, and has acquired the lock on other servers.
func TestReleaseByValueLeavesTheQueue(t *testing.T) {
	for name, release := range map[string]protocol.Request{"handover": handOver("b", ""), "retain": retains("b", time.Minute)} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				w.listen("in")
				w.wants(acquired, waits("holder", ""))
				w.join(waits("a b", "in"), waits("b", "in"), waits("bb", "in"))
				release.Again, release.Inbox, release.RetainUntil = true, "another", time.Now().Add(time.Minute)
				w.wants(protocol.Answer{State: protocol.Other}, release)
				w.wantsKeys("k = holder, 1.499997s", queueKey+` = "in a b" 946684800000000, "in bb" 946684800000002, 1m29.999999s`)
			})
		})
	}
}

// Versions of miniredis before 2.23.1 raise an error if a script counts subscribers. The client keeps listening.
func TestSubscribersCannotBeCounted(t *testing.T) {
	const old = `local real = redis
local redis = setmetatable({}, { __index = real })
function redis.pcall(command, ...)
	assert(command ~= 'PUBSUB', 'interface conversion')
	return real.pcall(command, ...)
end
`
	inVirtualTime(t, func(w *world) {
		wantsReply := func(want, script string, keysAndArgs ...any) {
			args := append([]any{"EVAL", old + protocol.Scripts()[script].Text}, keysAndArgs...)
			if got, _, err := w.node.Commander().Do(w.Context(), 0, args...); fmt.Sprint(got) != want || err != nil {
				t.Errorf("%s: got %v, %v, want %s", script, got, err, want)
			}
		}
		w.listen("in")
		w.wants(acquired, waits("holder", ""))
		w.join(waits("a", "in"))
		wantsReply("[0 1499 2 holder  1]", "wait", 2, "k", queueKey, "b", 1500, "in", 0, 90000, "queue listens again")
		w.wantsQueue("in a", "in b")
		wantsReply("[1 0 0 1 -1 c]", "permit", 2, permitsKey, offersKey, "c", 2, 0, "in", 0, "listens")
		w.wantsSeekers("in 2 c")
	})
}

// handedTo returns the answer to a waiting client that finds its own value in the key.
func handedTo(value string) protocol.Answer {
	return protocol.Answer{State: protocol.Yes, Place: protocol.Joined, Owner: value}
}
