package drivertest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// RunCancelled tests that a cancelled call leaves its connection open. The client must not close it by itself.
func RunCancelled(t *testing.T, dial Dial) {
	n := newNetwork(t, dial)
	want(t.Context(), t, n.node, request(protocol.Acquire, "connects", "w"), protocol.Yes)
	n.proxy.Stop()
	ctx, cancel := context.WithCancel(t.Context())
	before, result := n.requests.Load(), make(chan error, 1)
	go func() {
		_, err := n.node.Ask(ctx, request(protocol.Acquire, "lock", "v"))
		result <- err
	}()
	Await(t, "the command", func() bool { return n.requests.Load() > before })
	cancel()
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
	n.proxy.Resume()
	late := n.node.(traits.Pool).Traits().Late
	Await(t, "the reply", func() bool { return !late.MayAcquire("v") })
	want(t.Context(), t, n.node, request(protocol.Check, "lock", "v"), protocol.Yes)
	if got := n.closed.Load(); got != 0 {
		t.Errorf("got %d closed connections, want 0", got)
	}
}

// RunReplica tests a client whose connections all lead to a replica, and that does not close them by itself. The driver
// must close few connections, and must find a master that appears later, although the calls never pause.
func RunReplica(t *testing.T, dial Dial) {
	n := newNetwork(t, dial)
	for _, command := range []string{"SET", "EVALSHA"} {
		n.server.Answer(command, "-READONLY You can't write against a read only replica.")
	}
	start := time.Now()
	for range 100 {
		if _, err := n.node.Ask(t.Context(), request(protocol.Acquire, "lock", "v")); err == nil {
			t.Fatal("a replica has answered")
		}
	}
	if got, most := n.closed.Load(), 2*(1+int32(time.Since(start)/time.Second)); got > most {
		t.Errorf("100 calls have closed %d connections, want at most %d", got, most)
	}
	n.proxy.Redirect(protocoltest.NewServer(t).Addr())
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	each(ctx, func(ctx context.Context, name string) {
		for {
			_, err := ask(ctx, n.node, request(protocol.Check, name, "v"))
			if err == nil {
				return
			}
			if ctx.Err() != nil {
				t.Errorf("%s has not reached the master", name)
				return
			}
		}
	})
}

// stall tests that a stalled server costs no idle connection, and that the client does not dial for each call.
func stall(t *testing.T, n *network) {
	n.openSeveral(t)
	locker := redlatch.New(n.node)
	n.proxy.Stop()
	defer n.proxy.Resume()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	start, opened, closed := time.Now(), n.opened.Load(), n.closed.Load()
	go locker.NewMutex("first").TryLock(ctx)
	<-time.After(1200 * time.Millisecond)
	if got := n.closed.Load() - closed; got != 0 && time.Since(start) < 1500*time.Millisecond { // later, commands time out
		t.Errorf("got %d closed connections, want 0", got)
	}
	if n.node.(traits.Pool).Traits().Spreads { // the next call might use another server
		return
	}
	for i := range 200 {
		ctx, cancel := context.WithTimeout(ctx, time.Millisecond)
		locker.NewMutex(fmt.Sprint("lock ", i)).TryLock(ctx)
		cancel()
	}
	if got, most := n.opened.Load()-opened, 64+20*(1+int32(time.Since(start)/time.Second)); got > most {
		t.Errorf("200 calls have opened %d connections, want at most %d", got, most)
	}
}

// fullServer tests that the driver does not repeat commands while the server closes each new connection.
func fullServer(t *testing.T, n *network) {
	n.full.Store(true)
	n.proxy.Cut()
	const attempts = 7 // go-redis makes four by itself
	fewest := int32(attempts + 1)
	for range 6 { // on a busy machine, the pause can end between two calls
		before := n.opened.Load()
		if _, err := n.node.Ask(t.Context(), request(protocol.Check, "lock", "v")); err == nil {
			t.Fatal("got an answer")
		}
		fewest = min(fewest, n.opened.Load()-before)
		Await(t, "the end of old connections", func() bool { return n.closed.Load() == n.opened.Load() })
	}
	if fewest > attempts {
		t.Errorf("each call has dialled more than %d times", attempts)
	}
	n.full.Store(false)
	Eventually(t, redlatch.New(n.node).NewMutex("lock").TryLock)
}

// A network connects a node to a server through a relay and a proxy.
type network struct {
	*relay
	proxy  *protocoltest.Proxy
	server *protocoltest.Server
	node   pool.Pool
}

func newNetwork(t *testing.T, dial Dial) *network {
	n := &network{server: protocoltest.NewServer(t)}
	n.proxy = protocoltest.NewProxy(t, n.server.Addr())
	n.relay = newRelay(t, n.proxy.Addr())
	n.node = dial(t, n.addr)
	t.Cleanup(n.proxy.Refuse) // some clients cannot be closed while their connections hang
	return n
}

// openSeveral makes the client open several connections, and leaves them idle.
func (n *network) openSeveral(t *testing.T) {
	n.proxy.DelayHandshakes(100 * time.Millisecond) // so that concurrent calls do not share connections
	defer n.proxy.DelayHandshakes(0)
	var calls sync.WaitGroup
	for i := range 2 * callers {
		req := request(protocol.Check, fmt.Sprint("lock ", i), "v")
		req.Timeout += time.Duration(i) * time.Minute // so that the calls do not share a batch
		calls.Go(func() { want(t.Context(), t, n.node, req, protocol.Absent) })
	}
	calls.Wait()
}
