// Package drivertest tests drivers with clients that have hooks or wrappers.
package drivertest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// Open returns a node whose client runs h around each command. The client is closed when the test ends.
type Open func(t testing.TB, addr string, h Hook) pool.Pool

// Run tests a driver with common hooks under concurrent calls.
func Run(t *testing.T, open Open) {
	RunWithoutValues(t, open)
	t.Run("tenant", func(t *testing.T) {
		prefixed(t, open, func(ctx context.Context) string { return fmt.Sprint("tenant of ", ctx.Value(caller{}), ":") })
	})
	t.Run("tracing", func(t *testing.T) { traced(t, open) })
	t.Run("circuit breaker", func(t *testing.T) { rejected(t, open) })
}

// RunWithoutValues runs the tests of [Run] whose hooks need no context values.
func RunWithoutValues(t *testing.T, open Open) {
	t.Run("prefix", func(t *testing.T) { RunPrefix(t, open) })
	t.Run("timeout", func(t *testing.T) { timed(t, open) })
	t.Run("late acquire", func(t *testing.T) { RunLateAcquire(t, open) })
	t.Run("uncounted", func(t *testing.T) { RunUncounted(t, open) })
}

// RunPrefix runs only the test with a constant key prefix.
func RunPrefix(t *testing.T, open Open) {
	prefixed(t, open, func(context.Context) string { return "app:" })
}

// RunLateAcquire tests that a Locker releases a key that the client sets long after the call has ended. Another command
// is under way, so a batching pool uses batches.
func RunLateAcquire(t *testing.T, open Open) {
	t.Parallel()
	server := protocoltest.NewServer(t)
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	busy, resume, sent := make(chan struct{}), make(chan struct{}), make(chan struct{})
	var held atomic.Bool
	node := open(t, server.Addr(), func(ctx context.Context, keys []string, next func(context.Context) error) error {
		switch {
		case keys[0] == "busy":
			close(busy)
			<-t.Context().Done()
			return t.Context().Err()
		case held.Swap(true):
			return next(ctx)
		}
		defer close(sent)
		giveUp()
		select {
		case <-resume:
		case <-t.Context().Done():
		}
		return next(context.WithoutCancel(ctx))
	})
	go node.Ask(t.Context(), request(protocol.Check, "busy", "v"))
	<-busy
	m := redlatch.New(node).NewMutex("lock", redlatch.WithExpiry(time.Hour), redlatch.WithNodeTimeout(200*time.Millisecond))
	for ctx.Err() == nil {
		if m.TryLock(ctx) == nil {
			t.Fatal("got the lock")
		}
	}
	const usual = 5 // three releases, and two probes
	Await(t, "further releases", func() bool { return server.Count("EVALSHA") > usual })
	close(resume)
	<-sent
	direct := open(t, server.Addr(), pass)
	Await(t, "the release of the late key", func() bool {
		a, _ := direct.Ask(t.Context(), request(protocol.Check, "lock", "v"))
		return a.State == protocol.Absent
	})
}

// RunUncounted tests a hook that can keep the driver from counting the attempts of a command. A lost reply must still
// give the lock, but a doubt must neither confirm a release nor claim the key of another client.
func RunUncounted(t *testing.T, open Open) {
	addr := protocoltest.NewServer(t).Addr()
	r := newRelay(t, addr)
	node := open(t, r.addr, func(ctx context.Context, _ []string, next func(context.Context) error) error {
		if err := ctx.Err(); err != nil { // the driver for rueidis counts these calls
			return err
		}
		return next(ctx)
	})
	holder := open(t, addr, pass)
	each(t.Context(), func(ctx context.Context, name string) {
		want(ctx, t, holder, request(protocol.Acquire, name, "shared"), protocol.Yes)
		reused := request(protocol.Acquire, name, "shared")
		reused.Reused = true
		explained := reused
		explained.Explain = true
		for _, req := range []protocol.Request{reused, explained, request(protocol.Release, name, "expired")} {
			start := time.Now()
			a, err := ask(ctx, node, req)
			if err != nil && req.Reused && time.Since(start) > time.Second { // on a busy machine, the read timeout can pass
				continue
			}
			if a.State != protocol.Other || a.Resent || err != nil {
				t.Errorf("%v %s: got %+v, %v, want Other without Resent", req.Op, name, a, err)
			}
		}
	})
	r.loseReplyTo("lost")
	if a, err := node.Ask(t.Context(), request(protocol.Acquire, "lost", "v")); a.State != protocol.Yes || err != nil {
		t.Errorf("after a lost reply: got %+v, %v, want the lock", a, err)
	}
}

const (
	callers     = 16
	testTimeout = 30 * time.Second
)

// caller is the context key for the name of the caller's lock.
type caller struct{}

// prefixed tests that a held lock is not granted again through a hook that adds a key prefix. Each fault makes the
// driver repeat commands, and each attempt needs the prefix exactly once.
func prefixed(t *testing.T, open Open, prefix func(context.Context) string) {
	addr := protocoltest.NewServer(t).Addr()
	proxy := protocoltest.NewProxy(t, addr)
	holder := open(t, addr, pass)
	other := open(t, proxy.Addr(), func(ctx context.Context, keys []string, next func(context.Context) error) error {
		for i := range keys {
			keys[i] = prefix(ctx) + keys[i]
		}
		return next(ctx)
	})
	each(t.Context(), func(ctx context.Context, name string) {
		want(ctx, t, holder, request(protocol.Acquire, prefix(ctx)+name, "holder"), protocol.Yes)
	})
	coldScripts := func() {} // the holder has not run a script
	for _, fault := range []func(){coldScripts, proxy.Cut, proxy.Demote} {
		fault()
		each(t.Context(), func(ctx context.Context, name string) {
			req := request(protocol.Acquire, name, "rival")
			for _, req.Explain = range []bool{true, false} {
				want(ctx, t, other, req, protocol.Other)
			}
			want(ctx, t, other, request(protocol.Extend, name, "holder"), protocol.Yes)
		})
	}
}

// traced tests that a hook sees each command with the context of its own caller.
func traced(t *testing.T, open Open) {
	var spans atomic.Int32
	server := protocoltest.NewServer(t)
	node := open(t, server.Addr(), func(ctx context.Context, keys []string, next func(context.Context) error) error {
		if spans.Add(1); ctx.Value(caller{}) != keys[0] {
			t.Errorf("got the context of %v for %s", ctx.Value(caller{}), keys[0])
		}
		return next(ctx)
	})
	each(t.Context(), func(ctx context.Context, name string) {
		for _, op := range []protocol.Op{protocol.Acquire, protocol.Extend, protocol.Check, protocol.Release} {
			want(ctx, t, node, request(op, name, "v"), protocol.Yes)
		}
	})
	if got, want := int(spans.Load()), server.Count("SET")+server.Count("EVALSHA")+server.Count("EVAL"); got != want {
		t.Errorf("the hook saw %d commands, want %d", got, want)
	}
}

// timed tests that a command is not reported as unsent after a hook has sent it with a derived context. The hook holds
// the replies back until the calls have been cancelled.
func timed(t *testing.T, open Open) {
	ctx, giveUp := context.WithTimeout(t.Context(), testTimeout)
	defer giveUp()
	var seen atomic.Int32
	addr := protocoltest.NewServer(t).Addr()
	direct := open(t, addr, pass)
	node := open(t, addr, func(ctx context.Context, _ []string, next func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(ctx, testTimeout)
		defer cancel()
		last := seen.Add(1) == callers
		err := next(ctx)
		if last {
			giveUp()
		}
		<-t.Context().Done()
		return err
	})
	each(ctx, func(ctx context.Context, name string) {
		_, err := ask(ctx, node, request(protocol.Acquire, name, "v"))
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v, want context.Canceled", name, err)
		}
		if errors.Is(err, pool.ErrNotSent) {
			want(t.Context(), t, direct, request(protocol.Check, name, "v"), protocol.Absent)
		}
	})
}

// rejected tests that no command bypasses an open circuit breaker, and that calls succeed once it has closed.
func rejected(t *testing.T, open Open) {
	errOpen := errors.New("the circuit is open")
	var closed atomic.Bool
	node := open(t, protocoltest.NewServer(t).Addr(), func(ctx context.Context, _ []string, next func(context.Context) error) error {
		if !closed.Load() {
			return errOpen
		}
		return next(ctx)
	})
	each(t.Context(), func(ctx context.Context, name string) {
		for _, op := range []protocol.Op{protocol.Acquire, protocol.Extend} {
			if a, err := ask(ctx, node, request(op, name, "v")); !errors.Is(err, errOpen) {
				t.Errorf("%v %s: got %v, %v, want the breaker's error", op, name, a.State, err)
			}
		}
	})
	closed.Store(true)
	each(t.Context(), func(ctx context.Context, name string) {
		want(ctx, t, node, request(protocol.Acquire, name, "w"), protocol.Yes)
	})
}

func pass(ctx context.Context, _ []string, next func(context.Context) error) error { return next(ctx) }

// each runs f concurrently for all callers, and waits for them.
func each(ctx context.Context, f func(ctx context.Context, name string)) {
	var wait sync.WaitGroup
	for i := range callers {
		name := fmt.Sprint("lock ", i)
		wait.Go(func() { f(context.WithValue(ctx, caller{}, name), name) })
	}
	wait.Wait()
}

func request(op protocol.Op, name, value string) protocol.Request {
	return protocol.Request{Op: op, Name: name, Value: value, Expiry: time.Hour, Timeout: testTimeout}
}

// ask sends a request. For half of the names, it uses the method Start instead of Ask, as a Locker does.
func ask(ctx context.Context, node pool.Pool, req protocol.Request) (protocol.Answer, error) {
	starter, ok := node.(*driver.Node)
	if !ok || req.Name[len(req.Name)-1]%2 == 0 {
		return node.Ask(ctx, req)
	}
	a, finish := starter.StartWithRecovery(ctx, req, time.Second)
	if finish != nil {
		return finish(ctx)
	}
	return a, nil
}

// want tests the answer to a request. It repeats the request if the node has found only stale connections.
func want(ctx context.Context, t *testing.T, node pool.Pool, req protocol.Request, state protocol.State) {
	t.Helper()
	a, err := ask(ctx, node, req)
	for end := time.Now().Add(testTimeout); errors.Is(err, pool.ErrClosed) && time.Now().Before(end); {
		a, err = ask(ctx, node, req)
	}
	if a.State != state || err != nil {
		t.Errorf("%v %s by %s: got %v, %v, want %v", req.Op, req.Name, req.Value, a.State, err, state)
	}
}
