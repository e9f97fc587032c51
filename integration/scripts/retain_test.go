package scripts

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// The helper retains returns a request that releases the lock "k" without deleting its key. Instead, the key gets the
// value "kept" and expires after the duration d.
func retains(value string, d time.Duration) protocol.Request {
	req := handOver(value, "")
	req.RetainAs, req.RetainUntil = "kept", time.Now().Add(d)
	return req
}

var retained = protocol.Answer{State: protocol.Yes, Retained: true}

// A release can retain the key, that is, leave it on the server for a while. After that, delayed or repeated requests
// from the former holder must not change the key.
func TestRetain(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		retain := retains("holder", 800*ms)
		w.wants(protocol.Answer{State: protocol.Absent}, retain)
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		w.wants(protocol.Answer{State: protocol.Other}, retains("another", time.Minute))
		w.wantsKeys("k = holder, 1.5s")
		time.Sleep(300*ms - us)
		w.wants(retained, retain)
		w.wantsKeys("k = kept, 501ms")
		time.Sleep(100 * ms)
		w.wants(retained, retain) // a retry, as if the first reply had been lost
		w.wants(retained, retains("holder", time.Minute))
		w.wants(protocol.Answer{State: protocol.Other}, request(protocol.Extend, "holder"))
		w.wants(protocol.Answer{State: protocol.Other}, request(protocol.Release, "holder"))
		w.wants(protocol.Answer{State: protocol.Other}, handOver("holder", ""))
		w.wants(protocol.Answer{State: protocol.Other}, retains("holder", 0))
		w.wantsKeys("k = kept, 401ms")
		time.Sleep(401 * ms)
		w.wantsKeys()

		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		w.wants(protocol.Answer{State: protocol.Yes}, retains("holder", ms-1))
		w.wantsKeys()
	})
}

// If a release leaves the key on the server, waiting clients stay in the queue. If the release also shortens the key's
// time to live, the server notifies the first client that listens for notifications.
func TestRetainNotifiesOfEarlierExpiry(t *testing.T) {
	for _, test := range []struct {
		name   string
		left   time.Duration
		denied string
		wants  []string
	}{
		{"earlier", 1499 * ms, "", []string{"c"}},
		{"at the same time", 1500 * ms, "", nil},
		{"later", time.Minute, "", nil},
		{"not known", time.Minute, "PTTL", []string{"c"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				gone, in := w.listen("gone"), w.listen("in")
				w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
				w.join(waits("a", ""), waits("b", "gone"), waits("c", "in"), waits("d", "in"))
				w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Extend, "holder"))
				gone.leave()
				w.Deny(test.denied)
				w.wants(retained, retains("holder", test.left))
				in.wants(test.wants...)
				w.wants(retained, retains("holder", ms))
				in.wants()
				w.wantsKeys("k = kept, "+test.left.String(),
					queueKey+` = " a" 946684800000000, "gone b" 946684800000001, "in c" 946684800000002, "in d" 946684800000003, 1m29.999999s`)
			})
		})
	}
}

// A release that leaves the key on the server sets a time to live, even if the key had none before.
func TestRetainOfAKeyThatNeverExpires(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		w.Set("k", "holder")
		w.join(waits("a", "in"))
		w.wants(retained, retains("holder", time.Minute))
		in.wants("a")
		w.wantsKeys("k = kept, 1m0s", queueKey+` = "in a" 946684800000000, 1m29.999999s`)
	})
}

// A release that asks the server to keep the key still removes the client from the queue, even if the client does not
// hold the lock. If the client was first in the queue, the server notifies the next client that listens for
// notifications.
func TestRetainLeavesTheQueue(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		leaves := func(value string) protocol.Request {
			req := again(retains(value, time.Minute))
			req.Inbox = "in"
			return req
		}
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		w.join(waits("a", "in"), waits("holder2", ""), waits("b", "in"), waits("c", ""), waits("d", "in"))
		w.wants(protocol.Answer{State: protocol.Other}, leaves("b"))
		in.wants()
		w.wants(protocol.Answer{State: protocol.Other}, leaves("a"))
		in.wants("d")
		w.Set("k", "holder2")
		w.SetTTL("k", time.Second)
		w.wants(retained, leaves("holder2"))
		in.wants("d")
		w.wantsKeys("k = kept, 1m0s", queueKey+` = " c" 946684800000003, "in d" 946684800000004, 1m29.999999s`)
		w.wants(retained, leaves("d"))
		in.wants()
		w.wantsKeys("k = kept, 1m0s", queueKey+` = " c" 946684800000003, 1m29.999999s`)
	})
}

// A release that asks the server to keep the key succeeds even if the commands for the wait queue are denied.
func TestRetainWithoutTheQueue(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		retain := again(retains("holder", time.Second))
		for _, denied := range [][]string{{"ZRANGE", "ZREM", "PTTL"}, {"ZRANGE", "ZREM", "PTTL", "PUBLISH"}, {"PUBLISH"}} {
			w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
			w.Deny(denied...)
			w.wants(retained, retain)
			w.wantsKeys("k = kept, 1s")
			w.Deny()
			w.Del("k")
		}

		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		w.join(waits("a", "in"))
		w.TakeCommands()
		w.wantsReply("1", "retain", 1, "k", "holder", "kept", 1000, "in")
		if got := w.TakeCommands(); len(got) != 4 {
			t.Errorf("with one key, the server runs %q, want EVAL GET PEXPIRE SET", got)
		}
		in.wants()
	})
}
