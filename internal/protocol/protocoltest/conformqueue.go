package protocoltest

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// RunQueue tests that the node p has a wait queue, and that polling clients receive the lock in
// order if they announce their polls.
func RunQueue(t *testing.T, p pool.Pool) {
	c := conformance{p}
	name := c.name(t, "holder", "a", "b", "c", "d", "kept")
	wait := func(value string) protocol.Answer {
		t.Helper()
		return c.ask(t, protocol.Request{Op: protocol.Acquire, Name: name, Value: value, Wait: true, Again: true, ReportNext: true, PollsWithin: time.Second})
	}
	hand := func(value, next, want string) {
		t.Helper()
		if a := wait(want); a.State != protocol.Other || a.Place != 1 {
			t.Fatalf("%q: got %+v, want the first place", want, a)
		}
		c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: value, HandOver: true, Next: next})
		c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: want})
	}
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "holder"})
	for i, value := range []string{"a", "b", "c", "d"} {
		a := wait(value)
		if a.State != protocol.Other || a.Place != i+1 || a.Owner != "holder" {
			t.Fatalf("%q: got %+v, want %d clients before it, and the owner", value, a, i)
		}
	}
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Release, Name: name, Value: "c", Again: true})
	hand("holder", " c", "a") // the release names c as the next client, but c has left the queue
	a := wait("a")
	if a.State != protocol.Yes || a.Next != " b" {
		t.Fatalf("got %+v, want Yes, and b as the next client", a)
	}
	hand("a", " b", "b")
	hand("b", "", "d")
	wait("a")
	retain := protocol.Request{Op: protocol.Release, Name: name, Value: "d", HandOver: true, Again: true, RetainAs: "kept", RetainUntil: time.Now().Add(expiry)}
	if a := c.want(t, protocol.Yes, retain); !a.Retained {
		t.Errorf("a retained lock: got %+v", a)
	}
	if a := wait("a"); a.State != protocol.Other || a.Place != 1 || a.Owner != "kept" {
		t.Errorf("got %+v, want the first place, and a retained lock", a)
	}
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "kept", Leaves: true}) // the key stays
	wait("b")
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Check, Name: name, Value: "a", Leaves: true})
	if a := wait("b"); a.Place != 1 {
		t.Errorf("got %+v, want the first place, because the client ahead has left", a)
	}
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Check, Name: name, Value: "b", Leaves: true})
	hand("kept", "", "a")
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "a", HandOver: true})
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "b"})
}
