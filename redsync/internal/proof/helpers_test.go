package proof_test

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

const (
	name   = "the lock"
	expiry = 8 * time.Second // the default expiry
)

// A world is a test environment with in-memory nodes. It runs in virtual time, and tests can inject faults into its
// nodes.
type world struct {
	*testing.T
	nodes  []*memory.Node
	faulty []*protocoltest.Faulty
	rs     *redsync.Redsync
}

// native is a node that also implements the pool interface of redsync, like the pools from the subpackages of
// redsync/redis.
type native struct{ *protocoltest.Faulty }

func (native) Get(context.Context) (redis.Conn, error) {
	return nil, errors.New("a node that is known as one is not asked for connections")
}

func inWorld(t *testing.T, n int, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t}
		var pools []redis.Pool
		for range n {
			node := memory.New()
			faulty := protocoltest.Wrap(node)
			w.nodes, w.faulty, pools = append(w.nodes, node), append(w.faulty, faulty), append(pools, native{faulty})
		}
		w.rs = redsync.New(pools...)
		f(w)
		for _, faulty := range w.faulty {
			faulty.Resume()
		}
		time.Sleep(time.Hour) // let all goroutines finish, or synctest panics
	})
}

func (w *world) all() []int {
	var all []int
	for i := range w.nodes {
		all = append(all, i)
	}
	return all
}

// take acquires the lock for another client on the given nodes, after pending requests have arrived there.
func (w *world) take(nodes ...int) {
	w.Helper()
	synctest.Wait()
	for _, i := range nodes {
		a, err := w.nodes[i].Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: name, Value: "another", Expiry: time.Minute})
		if err != nil || a.State != protocol.Yes {
			w.Fatalf("cannot acquire the lock on node %d: got %v, %v", i, a.State, err)
		}
	}
}

func (w *world) lock(options ...redsync.Option) *redsync.Mutex {
	w.Helper()
	m := w.rs.NewMutex(name, options...)
	if err := m.Lock(); err != nil {
		w.Fatalf("Lock: %v", err)
	}
	return m
}

// wantTrue checks the results of a call of Unlock, Extend or Valid that must succeed.
func (w *world) wantTrue(ok bool, err error) {
	w.Helper()
	if !ok || err != nil {
		w.Errorf("got %v, %v, want true", ok, err)
	}
}

// wantShape checks that shape(err) returns the given text.
func (w *world) wantShape(err error, want string) {
	w.Helper()
	if got := shape(err); got != want {
		w.Errorf("got the error %s (%v), want %s", got, err, want)
	}
}

// shape describes an error by its dynamic types, because programs that use redsync depend on these types.
func shape(err error) string {
	switch e := err.(type) {
	case nil:
		return "nil"
	case *redsync.ErrTaken:
		return fmt.Sprint("taken", e.Nodes)
	case *redsync.ErrNodeTaken:
		return fmt.Sprint("node taken ", e.Node)
	case *redsync.RedisError:
		return fmt.Sprintf("node %d: %s", e.Node, e.Err)
	case interface{ Unwrap() []error }:
		if !strings.Contains(fmt.Sprintf("%T", err), "joinError") {
			return err.Error()
		}
		var shapes []string
		for _, err := range e.Unwrap() {
			shapes = append(shapes, shape(err))
		}
		sort.Strings(shapes)
		return strings.Join(shapes, "; ")
	}
	if err == redsync.ErrFailed {
		return "ErrFailed"
	}
	return err.Error()
}
