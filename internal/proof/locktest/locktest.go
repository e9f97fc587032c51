// Package locktest contains helpers for tests of locks. It simulates nodes with faults, and several processes that use
// these nodes.
//
// The tests run in virtual time, so they can check exact durations.
package locktest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver/keepopen"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

const (
	// Name is the name of the lock that the methods of a World use.
	Name = "the lock"

	Expiry      = 8 * time.Second        // the default expiry
	NodeTimeout = 400 * time.Millisecond // the default node timeout for this expiry
	Patience    = 3 * time.Second        // how long a call waits for a node that it needs
	Cleanup     = 20 * time.Millisecond  // how long a failed call waits for the cleanup on a nearby node
	Beat        = 250 * time.Millisecond // the time between two requests of the heartbeat
	ShortPause  = 2 * time.Second
	Validity    = Expiry - Expiry/100 - 2*time.Millisecond
)

// Sizes contains the numbers of nodes that most tests use.
var Sizes = []int{1, 2, 3, 5}

// A World contains the nodes of a test, and a Locker that uses them. The test runs in the virtual time of a synctest
// bubble.
type World struct {
	*testing.T
	Nodes  []*memory.Node
	Faulty []*protocoltest.Faulty // the Locker's connections to the Nodes
	Locker *redlatch.Locker
}

// Run calls f with a World of n nodes. Requests to these nodes return when their context is done or their timeout has
// passed. After f has returned, Run repairs all connections. The test fails if a goroutine is still running two hours
// later.
func Run(t *testing.T, n int, f func(w *World)) {
	t.Helper()
	run(t, n, protocoltest.Wrap, f)
}

// RunUnbounded is like Run, but simulates a driver that ignores contexts and timeouts.
func RunUnbounded(t *testing.T, n int, f func(w *World)) {
	t.Helper()
	run(t, n, protocoltest.WrapUnbounded, f)
}

// Drivers contains Run and RunUnbounded, for tests that must pass whether or not the driver respects timeouts.
var Drivers = map[string]func(t *testing.T, n int, f func(w *World)){"bounded": Run, "unbounded": RunUnbounded}

// RunEach runs f in a subtest for each of the given numbers of nodes.
func RunEach(t *testing.T, sizes []int, f func(w *World)) {
	for _, n := range sizes {
		t.Run(fmt.Sprintf("N=%d", n), func(t *testing.T) { Run(t, n, f) })
	}
}

func run(t *testing.T, n int, wrap func(pool.Pool) *protocoltest.Faulty, f func(w *World)) {
	t.Helper()
	bubble.Test(t, func(t *testing.T) {
		w := &World{T: t}
		for range n {
			node := memory.New()
			w.Nodes, w.Faulty = append(w.Nodes, node), append(w.Faulty, wrap(subscribed{node}))
		}
		w.Locker = redlatch.New(w.Pools(w.All()...)...).With(Unrenewed)
		f(w)
		if t.Failed() {
			return // bubble.Test abandons the remaining goroutines
		}
		for _, faulty := range w.Faulty {
			faulty.LoseReplies(0)
			faulty.Delay(0, 0)
			faulty.Resume()
		}
		time.Sleep(2 * time.Hour) // if a goroutine is still running after that, the test fails
	})
}

// A subscribed node keeps an idle subscription open, as the drivers of real clients do.
type subscribed struct{ *memory.Node }

func (n subscribed) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	keepopen.Allow(ctx)
	return n.Node.Listen(ctx, inbox, up, handed)
}

// All returns the indices of all nodes.
func (w *World) All() []int {
	var all []int
	for i := range w.Nodes {
		all = append(all, i)
	}
	return all
}

// Pools returns the Locker's pools for the given nodes.
func (w *World) Pools(nodes ...int) []pool.Pool {
	var pools []pool.Pool
	for _, i := range nodes {
		pools = append(pools, w.Faulty[i])
	}
	return pools
}

// Upgrade returns three Lockers for an upgrade from node 0 to the nodes 0, 1 and 2. The first uses only node 0, and the
// third uses all three nodes. The second is for the transition, and needs a quorum in both configurations.
func (w *World) Upgrade() (old, joint, next *redlatch.Locker) {
	one, three := w.Pools(0), w.Pools(0, 1, 2)
	return redlatch.New(one...).With(Unrenewed), redlatch.NewJoint(one, three).With(Unrenewed), redlatch.New(three...).With(Unrenewed)
}

// NewMutex returns a new mutex of the Locker.
func (w *World) NewMutex(options ...redlatch.Option) *redlatch.Mutex {
	return w.Locker.NewMutex(Name, options...)
}

// Lock acquires the lock with a new mutex.
func (w *World) Lock(options ...redlatch.Option) *redlatch.Mutex {
	w.Helper()
	m := w.NewMutex(options...)
	if err := m.Lock(w.Context()); err != nil {
		w.Fatalf("Lock: %v", err)
	}
	return m
}

// Take makes another client acquire the lock on the given nodes, for an hour. It first lets pending requests arrive,
// because a call can return before the nodes outside its quorum have received its release.
func (w *World) Take(nodes ...int) {
	w.Helper()
	synctest.Wait()
	for _, i := range nodes {
		a, err := w.Nodes[i].Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: Name, Value: "another", Expiry: time.Hour})
		if err != nil || a.State != protocol.Yes {
			w.Fatalf("cannot acquire the lock on node %d: got %v, %v", i, a.State, err)
		}
	}
}

// Free undoes [World.Take] on all nodes. Like a client that does not support wait queues, it releases the lock without
// notifying waiting clients.
func (w *World) Free() {
	w.Helper()
	for i, node := range w.Nodes {
		a, err := node.Ask(context.Background(), protocol.Request{Op: protocol.Release, Name: Name, Value: "another"})
		if err != nil || a.State != protocol.Yes {
			w.Fatalf("cannot release the lock on node %d: got %v, %v", i, a.State, err)
		}
	}
}

// Evict deletes the keys of writers on the given nodes, after pending requests have arrived there. Unlike after
// [World.LoseData], the nodes do not pause.
func (w *World) Evict(nodes ...int) {
	w.Helper()
	synctest.Wait()
	for _, i := range nodes {
		for name, value := range w.Nodes[i].Keys() {
			_, err := w.Nodes[i].Ask(context.Background(), protocol.Request{Op: protocol.Release, Name: name, Value: value})
			w.Must(err)
		}
	}
}

// LoseData restarts the given nodes without their data, after pending requests have arrived there.
func (w *World) LoseData(nodes []*memory.Node) {
	synctest.Wait()
	for _, node := range nodes {
		node.Clear()
	}
}

// TakeSent returns the operations that the Locker has sent to node i, and clears the requests that w.Faulty[i] has
// recorded. The next call thus returns only later operations.
func (w *World) TakeSent(i int) []protocol.Op { return opsOf(w.takeRequests(i)) }

// TakeSentBesideBeats is like [World.TakeSent], but leaves out the requests of the heartbeat.
func (w *World) TakeSentBesideBeats(i int) []protocol.Op {
	return opsOf(slices.DeleteFunc(w.takeRequests(i), IsBeat))
}

// IsBeat reports whether req comes from the heartbeat.
func IsBeat(req protocol.Request) bool { return req.Identifies }

func (w *World) takeRequests(i int) []protocol.Request {
	synctest.Wait()
	defer w.Faulty[i].ClearRequests()
	return w.Faulty[i].Requests()
}

func opsOf(requests []protocol.Request) (ops []protocol.Op) {
	for _, req := range requests {
		ops = append(ops, req.Op)
	}
	return ops
}

// A PoolFunc is a pool that calls a function. The function is allowed to exceed the request's timeout.
type PoolFunc func(context.Context, protocol.Request) (protocol.Answer, error)

// Ask calls f.
func (f PoolFunc) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	return f(ctx, req)
}

// A BoundedFunc is a pool that calls a function. The function must return when the context is done or the request's
// timeout has passed.
type BoundedFunc func(context.Context, protocol.Request) (protocol.Answer, error)

// Ask calls f.
func (f BoundedFunc) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	return f(ctx, req)
}

// Bounded returns true.
func (f BoundedFunc) Bounded() bool { return true }
