package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	inner "github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

var (
	oneAndThree  = []int{1, 3}
	threeAndFive = []int{3, 5}
)

// testTimeout is the longest time that a test waits for a condition. It is shorter than the expiry that longTimeout
// sets. If the key of a lock with that option disappears during the wait, it was therefore deleted and did not expire.
const testTimeout = 40 * time.Second

// These options set both the expiry and the node timeout of a lock.
var (
	// With longTimeout, waiting for a hanging node takes 30 s. A call that returns sooner has not waited for the node.
	longTimeout = withTimeouts(time.Minute, 30*time.Second)

	// With mediumTimeout, a client repeats a release after the node timeout, long before the lock expires. The second
	// release is necessary if the first release reaches the node before the request to acquire the lock.
	mediumTimeout = withTimeouts(time.Minute, 3*time.Second)

	// With shortTimeout, the node timeout is short enough for a test to wait for it.
	shortTimeout = withTimeouts(time.Minute, 600*time.Millisecond)

	// With shortExpiry, the lock expires soon enough for a test to wait for the expiry. The node timeout is as long as
	// the expiry.
	shortExpiry = withTimeouts(time.Second, time.Second)
)

func withTimeouts(expiry, nodeTimeout time.Duration) redlatch.Option {
	return func(m *redlatch.Mutex) {
		redlatch.WithExpiry(expiry)(m)
		redlatch.WithNodeTimeout(nodeTimeout)(m)
	}
}

// redigoPool returns a pool of connections to s. The connections have no timeouts. They are closed when the test ends.
func redigoPool(t testing.TB, s *servers.Server) *redis.Pool {
	return closing(t, &redis.Pool{
		MaxIdle: 10,
		Dial:    func() (redis.Conn, error) { return redis.Dial("tcp", s.Addr()) },
	})
}

// redigoContextPool is like redigoPool, but an attempt to connect ends when its context is cancelled.
func redigoContextPool(t testing.TB, s *servers.Server) *redis.Pool {
	return closing(t, &redis.Pool{
		MaxIdle:     10,
		DialContext: func(ctx context.Context) (redis.Conn, error) { return redis.DialContext(ctx, "tcp", s.Addr()) },
	})
}

// closing arranges for p and all its connections to be closed when the test ends. After that, p opens no new
// connections. Otherwise a Locker that the test has not closed could send commands to a server that another test uses.
func closing(t testing.TB, p *redis.Pool) *redis.Pool {
	ended, end := context.WithCancel(context.Background())
	t.Cleanup(func() {
		end()
		p.Close()
	})
	open := func(dial func() (redis.Conn, error)) (redis.Conn, error) {
		if ended.Err() != nil {
			return nil, errors.New("the test has ended")
		}
		conn, err := dial()
		if err == nil {
			context.AfterFunc(ended, func() { conn.Close() })
		}
		return conn, err
	}
	if dial := p.Dial; dial != nil {
		p.Dial = func() (redis.Conn, error) { return open(dial) }
	}
	if dial := p.DialContext; dial != nil {
		p.DialContext = func(ctx context.Context) (redis.Conn, error) {
			return open(func() (redis.Conn, error) { return dial(ctx) })
		}
	}
	return p
}

// locker returns a Locker that uses the nodes and has its own connections.
func locker(t testing.TB, nodes []*servers.Server) *redlatch.Locker {
	return redlatch.New(pools(t, nodes)...)
}

func pools(t testing.TB, nodes []*servers.Server) []pool.Pool {
	var pools []pool.Pool
	for _, s := range nodes {
		pools = append(pools, redigo.NewPool(redigoPool(t, s)))
	}
	return pools
}

// testContext returns a context that times out after half of testTimeout. This time is shorter than the node timeout of
// locks with longTimeout.
func testContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout/2)
	t.Cleanup(cancel)
	return ctx
}

// lock locks m; an error ends the test.
func lock(t testing.TB, m *redlatch.Mutex) {
	t.Helper()
	if err := m.Lock(testContext(t)); err != nil {
		t.Fatalf("Lock: %v", err)
	}
}

// lockOnAll locks m, and waits until every node has the key. Lock itself returns as soon as a quorum of the nodes has
// the key.
func lockOnAll(t testing.TB, m *redlatch.Mutex, nodes []*servers.Server) {
	t.Helper()
	lock(t, m)
	held(t, nodes, m.Name(), m.Value())
}

// extend extends m; an error ends the test.
func extend(t testing.TB, m *redlatch.Mutex) {
	t.Helper()
	if err := m.Extend(testContext(t)); err != nil {
		t.Fatalf("Extend: %v", err)
	}
}

// unlock unlocks m; an error ends the test.
func unlock(t testing.TB, m *redlatch.Mutex) {
	t.Helper()
	if err := m.Unlock(testContext(t)); err != nil {
		t.Fatalf("Unlock: %v", err)
	}
}

// waitingHook returns an option and a channel. If a call of Lock has to wait, the channel receives the reason. Use the
// option for only one call of Lock.
func waitingHook() (redlatch.Option, <-chan error) {
	waits := make(chan error, 1)
	return redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if e.Kind == redlatch.Waiting {
			waits <- e.Err
		}
	}), waits
}

// wantTaken checks that a call has failed because another client has the lock on a quorum of n nodes.
func wantTaken(t testing.TB, call string, err error, n int) {
	t.Helper()
	wantTakenOnQuorum(t, call, err, redlatch.ErrTaken, n)
}

// wantTakenOnQuorum checks that err matches the target, and that another client has the lock on a quorum of the n
// nodes.
func wantTakenOnQuorum(t testing.TB, call string, err, target error, n int) {
	t.Helper()
	others := 0
	for _, node := range nodeErrors(err) {
		if node.Node < n && errors.Is(node, inner.ErrOther) {
			others++
		}
	}
	if !errors.Is(err, target) || others <= n/2 {
		t.Errorf("%s: got %v, want %q, and a quorum of %d nodes on which another client has the lock", call, err, target, n)
	}
}

// nodeErrors returns the per-node errors in err, keyed by node number.
func nodeErrors(err error) map[int]*redlatch.NodeError {
	found := make(map[int]*redlatch.NodeError)
	var walk func(error)
	walk = func(err error) {
		if e, ok := err.(*redlatch.NodeError); ok {
			found[e.Node] = e
			return
		}
		switch e := err.(type) {
		case interface{ Unwrap() []error }:
			for _, err := range e.Unwrap() {
				walk(err)
			}
		case interface{ Unwrap() error }:
			walk(e.Unwrap())
		}
	}
	walk(err)
	return found
}
