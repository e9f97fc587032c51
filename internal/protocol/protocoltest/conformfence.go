package protocoltest

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// RunFences tests that p issues fencing tokens and implements the restart guard correctly.
func RunFences(t *testing.T, p pool.Pool) {
	c := conformance{p}
	t.Run("fences", c.fences)
	t.Run("invalid requests", c.invalidFences)
	if r, ok := p.(protocol.Rehasher); ok && r.Rehashes() {
		t.Run("guard is refused", c.guardRefused)
		return
	}
	t.Run("fences in the queue", c.fencesInQueue)
	t.Run("guard", c.guard)
}

// fence acquires the key with a fencing token, and returns the token.
func (c conformance) fence(t *testing.T, req protocol.Request) uint64 {
	t.Helper()
	req.Op, req.Fenced = protocol.Acquire, true
	a := c.want(t, protocol.Yes, req)
	if a.Fence == 0 || a.Fence > math.MaxInt64 {
		t.Fatalf("got the invalid fencing token %d", a.Fence)
	}
	return a.Fence
}

func (c conformance) fences(t *testing.T) {
	name := c.name(t, "a", "b")
	a, b := protocol.Request{Name: name, Value: "a"}, protocol.Request{Name: name, Value: "b"}
	last := uint64(0)
	next := func(req protocol.Request, least uint64) {
		t.Helper()
		fence := c.fence(t, req)
		if fence < least {
			t.Fatalf("got the fencing token %d, want at least %d", fence, least)
		}
		last = fence
		other := req
		other.Op, other.Value, other.Fenced, other.Fence = protocol.Acquire, "c", true, last+100 // must change nothing
		if got := c.want(t, protocol.Other, other); got.Fence != 0 || got.Guarded {
			t.Errorf("a refused acquire: got %+v, want neither a fencing token nor Guarded", got)
		}
		other.Explain = true
		if got := c.want(t, protocol.Other, other); got.Fence != 0 || got.TTL <= 0 {
			t.Errorf("a refused acquire with Explain: got %+v, want a time to live and no fencing token", got)
		}
		other.Op = protocol.Extend
		c.want(t, protocol.Other, other)
	}
	release := func(req protocol.Request) {
		t.Helper()
		req.Op = protocol.Release
		c.want(t, protocol.Yes, req)
	}
	next(a, 1)
	again := a
	again.Op, again.Reused = protocol.Acquire, true
	if c.want(t, protocol.Other, again).Fence != 0 {
		t.Error("an acquire of a key that already holds the value has received a fencing token")
	}
	release(a)
	next(b, last+1)
	release(b)
	next(a, last+1)

	const hour = 3600_000_000 // in microseconds; keeps the token ahead of the node's clock for the whole test
	raise := a
	raise.Op, raise.Fence = protocol.Extend, last+hour
	c.want(t, protocol.Yes, raise)
	last += hour
	raise.Fence = last - 500 // lower than the current token
	c.want(t, protocol.Yes, raise)
	release(a)
	raise.Fence = last + 1000
	c.want(t, protocol.Absent, raise)
	next(b, last+1)
	if last >= raise.Fence {
		t.Errorf("the fencing token is %d, although the Extend with %d has failed", last, raise.Fence)
	}
	release(b)

	with := a
	with.Op, with.Fence = protocol.Acquire, last+1000
	if got := c.want(t, protocol.Yes, with); got.Fence != 0 {
		t.Errorf("got the fencing token %d without Fenced, want 0", got.Fence)
	}
	last += 1000
	release(a)
	b.Fence = last + 1000
	next(b, last+1001)
	release(b)
}

func (c conformance) fencesInQueue(t *testing.T) {
	name := c.name(t, "holder", "a")
	wait := protocol.Request{Op: protocol.Acquire, Name: name, Value: "a", Wait: true, Again: true, Guard: time.Millisecond}
	first := c.guarded(t, protocol.Request{Op: protocol.Acquire, Name: name, Value: "holder", Fenced: true, Guard: time.Millisecond})
	wait.Fenced = true
	if a := c.want(t, protocol.Other, wait); a.Place != 1 || a.Owner != "holder" || a.TTL <= 0 || a.Fence != 0 || a.Guarded {
		t.Errorf("a waiting client: got %+v, want the first place and the owner", a)
	}
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "holder", HandOver: true})
	if a := c.want(t, protocol.Yes, wait); a.Fence <= first.Fence || !a.Guarded || a.Place != protocol.Joined {
		t.Errorf("after the handoff: got %+v, want a fencing token greater than %d", a, first.Fence)
	}
}

// guarded sends an Acquire with a Guard. It retries on ErrQuarantined, because the node may have
// started only a moment ago.
func (c conformance) guarded(t *testing.T, req protocol.Request) protocol.Answer {
	t.Helper()
	req.Expiry, req.Timeout = expiry, testTimeout
	for deadline := time.Now().Add(testTimeout); ; {
		a, err := c.pool.Ask(context.Background(), req)
		if err == nil || !errors.Is(err, pool.ErrQuarantined) || time.Now().After(deadline) {
			if err != nil || a.State != protocol.Yes || !a.Guarded {
				t.Fatalf("got %+v, %v, want Yes and Guarded", a, err)
			}
			return a
		}
	}
}

// guardRefused tests that a node that rehashes names refuses the restart guard.
func (c conformance) guardRefused(t *testing.T) {
	req := protocol.Request{Op: protocol.Acquire, Name: c.name(t, "a"), Value: "a", Expiry: expiry, Timeout: testTimeout, Guard: time.Millisecond}
	a, err := c.pool.Ask(t.Context(), req)
	if err == nil || errors.Is(err, pool.ErrQuarantined) {
		t.Errorf("got %+v, %v, want a permanent error", a, err)
	}
}

func (c conformance) guard(t *testing.T) {
	name := c.name(t, "a")
	req := protocol.Request{Op: protocol.Acquire, Name: name, Value: "a", Guard: time.Millisecond}
	if a := c.guarded(t, req); a.Fence != 0 {
		t.Errorf("got the fencing token %d without Fenced, want 0", a.Fence)
	}
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "a"})

	// With a Guard of 100 years, a Redis server refuses the lock, because it has not run that long.
	// A new memory.Node grants the lock, because it has never lost data.
	req.Guard, req.Timeout, req.Expiry = 100*365*24*time.Hour, testTimeout, expiry
	for _, req.Wait = range []bool{false, true} {
		switch a, err := c.pool.Ask(context.Background(), req); {
		case err == nil && a.State == protocol.Yes && a.Guarded:
			c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "a"})
		case errors.Is(err, pool.ErrQuarantined):
			var refusal *pool.ServerError
			if !errors.As(err, &refusal) || a != (protocol.Answer{}) || errors.Is(err, pool.ErrNotSent) {
				t.Errorf("got %+v, %v, want a ServerError and no answer", a, err)
			}
			c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "a"})
		default:
			t.Errorf("got %+v, %v, want Yes and Guarded, or ErrQuarantined", a, err)
		}
	}
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "a"})
	req.Value, req.Wait = "b", false
	if a := c.want(t, protocol.Other, req); a.Guarded {
		t.Errorf("a refused acquire: got %+v, want Guarded = false", a)
	}
}

func (c conformance) invalidFences(t *testing.T) {
	name := c.name(t)
	acquire := protocol.Request{Op: protocol.Acquire, Name: name, Value: "v", Expiry: expiry}
	for problem, change := range map[string]func(*protocol.Request){
		"Fence too large":            func(req *protocol.Request) { req.Fence = 1 << 53 },
		"extend, Fence too large":    func(req *protocol.Request) { req.Op, req.Fence = protocol.Extend, 1<<53 },
		"negative Guard":             func(req *protocol.Request) { req.Guard = -time.Second },
		"Guard too short":            func(req *protocol.Request) { req.Guard = time.Millisecond - 1 },
		"Fenced without helper keys": func(req *protocol.Request) { req.Name, req.Fenced = "}"+name, true },
		"Fence without helper keys":  func(req *protocol.Request) { req.Name, req.Fence = "", 1 },
	} {
		req := acquire
		change(&req)
		if a, err := c.pool.Ask(context.Background(), req); !errors.Is(err, pool.ErrNotSent) || a != (protocol.Answer{}) {
			t.Errorf("%s: got %+v, %v, want an error that matches ErrNotSent", problem, a, err)
		}
	}
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "v"})
}
