package drivertest

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// Dial returns a node with a new client for the server at addr. The client is closed when the test ends.
type Dial = func(t testing.TB, addr string) pool.Pool

// RunSilence tests each kind of client with slow handshakes and dead connections. The clients should have no timeouts of
// their own, so that calls never succeed unless the driver helps.
func RunSilence(t *testing.T, kinds map[string]Dial) {
	var tests sync.WaitGroup // they mostly wait, so all of them run at once
	defer tests.Wait()
	for kind, dial := range kinds {
		for name, test := range map[string]func(*testing.T, *pooltest.Proxy, pool.Pool){
			"slow handshakes":  slowHandshakes,
			"dead connections": deadConnections,
		} {
			tests.Go(func() {
				t.Run(kind+"/"+name, func(t *testing.T) {
					proxy := pooltest.NewProxy(t, pooltest.NewServer(t).Addr())
					node := dial(t, proxy.Addr())
					defer proxy.Refuse() // some clients cannot be closed while their connections hang
					test(t, proxy, node)
				})
			})
		}
	}
}

const handshake = 300 * time.Millisecond

// DialSlowly takes longer than the calls of [RunSilence], as a TLS handshake might. It gives up when ctx ends.
func DialSlowly(ctx context.Context, addr string) (net.Conn, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(handshake / 2):
		return net.Dial("tcp", addr)
	}
}

// slowHandshakes tests that calls succeed in the end, although each is shorter than a handshake.
func slowHandshakes(t *testing.T, proxy *pooltest.Proxy, node pool.Pool) {
	proxy.DelayHandshakes(handshake)
	proxy.Cut()
	Eventually(t, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, handshake/3)
		defer cancel()
		_, err := node.Ask(ctx, request(pool.Acquire, "lock", "v"))
		return err
	})
}

// deadConnections tests that a holder reaches the server, although its client has only dead connections.
func deadConnections(t *testing.T, proxy *pooltest.Proxy, node pool.Pool) {
	proxy.DelayHandshakes(100 * time.Millisecond) // so that concurrent calls do not share connections
	var calls sync.WaitGroup
	for i := range 2 * callers {
		req := request(pool.Check, fmt.Sprint("lock ", i), "v")
		req.Timeout += time.Duration(i) * time.Minute // so that the calls do not share a batch
		calls.Go(func() { want(t.Context(), t, node, req, pool.Absent) })
	}
	calls.Wait()
	proxy.DelayHandshakes(0)
	m := redlatch.New(node).NewMutex("lock", redlatch.WithExpiry(time.Hour))
	Eventually(t, m.TryLock)
	proxy.DropSilently()
	Eventually(t, m.Extend)
}

// Eventually repeats a call until it succeeds. A busy machine can make any single call fail.
func Eventually(t *testing.T, call func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for try := 1; ; try++ {
		err := call(ctx)
		switch {
		case err == nil && try > 1:
			t.Logf("try %d has succeeded", try)
			return
		case err == nil:
			return
		case ctx.Err() != nil:
			t.Fatalf("%d tries have failed: %v", try, err)
		}
	}
}
