package protocoltest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// Run tests that p implements [pool.Pool] correctly while its node works without failures. It uses
// keys whose names begin with "pooltest", and deletes them.
func Run(t *testing.T, p pool.Pool) {
	c := conformance{p}
	t.Run("acquire", c.acquire)
	t.Run("look", c.look)
	t.Run("extend", c.extend)
	t.Run("lengthen", c.lengthen)
	t.Run("release", c.release)
	t.Run("retain", c.retain)
	t.Run("expiry", c.expiry)
	t.Run("names", c.names)
	t.Run("bad requests", c.badRequests)
	t.Run("ended context", c.endedContext)
	t.Run("one of many acquires", c.oneOfMany)
}

type conformance struct{ pool pool.Pool }

const (
	testTimeout = 30 * time.Second // long enough for a slow machine
	expiry      = time.Minute      // longer than each of these tests
)

// ask sends a request that must not fail.
func (c conformance) ask(t *testing.T, req protocol.Request) protocol.Answer {
	t.Helper()
	if req.Expiry == 0 {
		req.Expiry = expiry
	}
	req.Timeout = testTimeout
	a, err := c.pool.Ask(context.Background(), req)
	if err != nil {
		t.Fatalf("%v %.40q by %q: %v", req.Op, req.Name, req.Value, err)
	}
	return a
}

func (c conformance) want(t *testing.T, state protocol.State, req protocol.Request) protocol.Answer {
	t.Helper()
	a := c.ask(t, req)
	if a.State != state {
		t.Fatalf("%v %.40q by %q (explain: %v): got %v, want %v", req.Op, req.Name, req.Value, req.Explain, a.State, state)
	}
	return a
}

// hidesResends reports whether the pool is a driver of this project that cannot count the retries of its client.
func (c conformance) hidesResends() bool {
	p, ok := c.pool.(interface{ Commander() protocol.Commander })
	if !ok {
		return false
	}
	driver, ok := p.Commander().(interface{ HidesResends() bool })
	return ok && driver.HidesResends()
}

// name returns a key that only this test uses. The key is released when the test ends.
func (c conformance) name(t *testing.T, values ...string) string {
	name := fmt.Sprintf("pooltest %s %d", t.Name(), time.Now().UnixNano())
	c.releaseLater(t, name, values...)
	return name
}

func (c conformance) releaseLater(t *testing.T, name string, values ...string) {
	t.Cleanup(func() {
		for _, value := range values {
			c.ask(t, protocol.Request{Op: protocol.Release, Name: name, Value: value})
		}
	})
}

func wantTTL(t *testing.T, a protocol.Answer, most time.Duration) {
	t.Helper()
	if a.TTL <= 0 || a.TTL > most {
		t.Errorf("the time to live is %v, want more than 0 and at most %v", a.TTL, most)
	}
}

func (c conformance) acquire(t *testing.T) {
	name := c.name(t, "mine")
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine"})
	wantTTL(t, c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"}), expiry)
	wantTTL(t, c.want(t, protocol.Other, protocol.Request{Op: protocol.Check, Name: name, Value: "theirs"}), expiry)
	for _, value := range []string{"theirs", "mine"} { // even the owner cannot acquire the key again
		req := protocol.Request{Op: protocol.Acquire, Name: name, Value: value, Reused: value == "mine"}
		c.want(t, protocol.Other, req)
		req.Explain = true
		a := c.want(t, protocol.Other, req)
		wantTTL(t, a, expiry)
		if a.Owner != "mine" {
			t.Errorf("acquire by %q: the owner is %q, want mine", value, a.Owner)
		}
	}
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "mine"})
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine", Explain: true})
	wantTTL(t, c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"}), expiry)
}

func (c conformance) extend(t *testing.T) {
	name := c.name(t, "mine")
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Extend, Name: name, Value: "mine"})
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine"})
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Extend, Name: name, Value: "theirs", Expiry: 2 * expiry})
	wantTTL(t, c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"}), expiry)
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Extend, Name: name, Value: "mine", Expiry: 2 * expiry})
	a := c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
	wantTTL(t, a, 2*expiry)
	if a.TTL <= expiry {
		t.Errorf("after an extension to %v, the time to live is %v", 2*expiry, a.TTL)
	}
}

// lengthen passes even if the pool ignores the field Lengthen.
func (c conformance) lengthen(t *testing.T) {
	name := c.name(t, "mine")
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "mine", Lengthen: true})
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine"})
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Check, Name: name, Value: "theirs", Lengthen: true, Expiry: 2 * expiry})
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine", Lengthen: true, Expiry: time.Millisecond})
	a := c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
	wantTTL(t, a, expiry)
	if a.TTL <= time.Millisecond {
		t.Errorf("a Check has shortened the time to live to %v", a.TTL)
	}
}

func (c conformance) release(t *testing.T) {
	name := c.name(t, "mine")
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Release, Name: name, Value: "mine"})
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine"})
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Release, Name: name, Value: "theirs"})
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "mine"})
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Release, Name: name, Value: "mine"})
}

// retain tests a Release with RetainAs, which keeps the key instead of deleting it. Later requests
// from the previous owner must not change the key.
func (c conformance) retain(t *testing.T) {
	name := c.name(t, "mine", "kept")
	retain := func(state protocol.State, value string, d time.Duration) {
		t.Helper()
		a := c.want(t, state, protocol.Request{Op: protocol.Release, Name: name, Value: value, RetainAs: "kept", RetainUntil: time.Now().Add(d)})
		if want := state == protocol.Yes && d > 0; a.Retained != want {
			t.Errorf("release by %q for another %v: retained: got %v, want %v", value, d, a.Retained, want)
		}
	}
	retain(protocol.Absent, "mine", expiry)
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine"})
	retain(protocol.Other, "theirs", expiry)
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
	retain(protocol.Yes, "mine", expiry/2)
	retain(protocol.Yes, "mine", 2*expiry) // this request and the next ones change nothing
	retain(protocol.Other, "mine", 0)
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Extend, Name: name, Value: "mine"})
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Release, Name: name, Value: "mine", HandOver: true})
	c.want(t, protocol.Other, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine"})
	wantTTL(t, c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "kept"}), expiry/2)
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: name, Value: "kept"})

	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine"})
	retain(protocol.Yes, "mine", 0) // deletes the key
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "kept"})
}

func (c conformance) expiry(t *testing.T) {
	name := c.name(t, "mine")
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine", Expiry: time.Millisecond})
	for deadline := time.Now().Add(testTimeout); ; {
		a := c.ask(t, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
		if a.State == protocol.Absent {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("a key with an expiry of 1ms still exists after %v", testTimeout)
		}
	}
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Extend, Name: name, Value: "mine"})

	// The expiry is rounded down to whole milliseconds.
	c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine", Expiry: expiry + 999*time.Microsecond})
	wantTTL(t, c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"}), expiry)
}

// names tests that a name can contain any bytes, is not shortened, and is not confused with another
// name.
func (c conformance) names(t *testing.T) {
	prefix := c.name(t)
	odd := []string{
		"", " ", "with spaces", "{", "}", "{}", "{tag}rest", "a\x00b", "a\x00c", "\r\n", "*", "?", "[a-z]", `"quoted"`, `\`,
		"\xff\xfe not UTF-8 \x80", "日本", "$5\r\nhello", "%s%d%n", strings.Repeat("long ", 10_000), strings.Repeat("long ", 10_000) + "!",
	}
	for i, name := range odd {
		value := fmt.Sprintf("%d %s", i, name[:min(len(name), 20)])
		c.want(t, protocol.Yes, protocol.Request{Op: protocol.Acquire, Name: prefix + name, Value: value})
		c.releaseLater(t, prefix+name, value)
	}
	for i, name := range odd {
		value := fmt.Sprintf("%d %s", i, name[:min(len(name), 20)])
		c.want(t, protocol.Yes, protocol.Request{Op: protocol.Check, Name: prefix + name, Value: value})
		c.want(t, protocol.Other, protocol.Request{Op: protocol.Acquire, Name: prefix + name, Value: "theirs", Explain: true})
		c.want(t, protocol.Yes, protocol.Request{Op: protocol.Extend, Name: prefix + name, Value: value})
		c.want(t, protocol.Yes, protocol.Request{Op: protocol.Release, Name: prefix + name, Value: value})
	}
}

func (c conformance) badRequests(t *testing.T) {
	name := c.name(t)
	for _, req := range []protocol.Request{
		{Name: name, Value: "v", Expiry: expiry},
		{Op: protocol.Check + 1, Name: name, Value: "v", Expiry: expiry},
		{Op: protocol.Acquire, Name: name, Expiry: expiry},
		{Op: protocol.Acquire, Name: name, Value: "v"},
		{Op: protocol.Acquire, Name: name, Value: "v", Expiry: -time.Second},
		{Op: protocol.Acquire, Name: name, Value: "v", Expiry: time.Millisecond - 1},
		{Op: protocol.Extend, Name: name, Value: "v", Expiry: time.Millisecond - 1},
		{Op: protocol.Release, Name: name},
		{Op: protocol.Release, Name: name, Value: "v", RetainAs: "kept"},
		{Op: protocol.Release, Name: name, Value: "v", RetainAs: "v", RetainUntil: time.Now().Add(expiry)},
		{Op: protocol.Extend, Name: name, Value: "v", Expiry: expiry, RetainAs: "kept", RetainUntil: time.Now().Add(expiry)},
	} {
		if a, err := c.pool.Ask(context.Background(), req); !errors.Is(err, pool.ErrNotSent) {
			t.Errorf("%+v: got %v, %v, want an error that matches ErrNotSent", req, a.State, err)
		}
	}
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "v"})
}

func (c conformance) endedContext(t *testing.T) {
	name := c.name(t, "mine")
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	req := protocol.Request{Op: protocol.Acquire, Name: name, Value: "mine", Expiry: expiry, Timeout: testTimeout}
	if a, err := c.pool.Ask(ctx, req); !errors.Is(err, context.Canceled) || !errors.Is(err, pool.ErrNotSent) {
		t.Errorf("got %v, %v, want an error that matches context.Canceled and ErrNotSent", a.State, err)
	}
	c.want(t, protocol.Absent, protocol.Request{Op: protocol.Check, Name: name, Value: "mine"})
}

func (c conformance) oneOfMany(t *testing.T) {
	const contenders = 16
	name := c.name(t)
	var wait sync.WaitGroup
	states := make([]protocol.State, contenders)
	errs := make([]error, contenders)
	for i := range contenders {
		value := fmt.Sprint("contender ", i)
		c.releaseLater(t, name, value)
		wait.Go(func() {
			a, err := c.pool.Ask(context.Background(), protocol.Request{
				Op: protocol.Acquire, Name: name, Value: value, Expiry: expiry, Timeout: testTimeout, Explain: i%2 == 0,
			})
			states[i], errs[i] = a.State, err
		})
	}
	wait.Wait()
	winners := 0
	for i := range contenders {
		if errs[i] != nil {
			t.Errorf("contender %d: %v", i, errs[i])
		}
		if states[i] == protocol.Yes {
			winners++
		}
	}
	if winners != 1 {
		t.Errorf("%d of %d clients have acquired the key, want 1", winners, contenders)
	}
}
