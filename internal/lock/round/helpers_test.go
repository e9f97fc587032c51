package round_test

import (
	"context"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// An alter function handles a request to node i, and returns the answer that the client receives. The ask callback
// forwards the request to the node.
type alter func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error)

// altered returns a Locker that uses the nodes of w, and passes each request to f. If a request asks for a fencing
// token, the last node answers first. After setDifferentCounters, this node also issues the greatest token.
func altered(w *locktest.World, f alter) *redlatch.Locker {
	var pools []pool.Pool
	for i, faulty := range w.Faulty {
		pools = append(pools, locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if req.Fenced {
				time.Sleep(time.Duration(len(w.Nodes)-i) * time.Microsecond)
			}
			return f(i, req, func() (protocol.Answer, error) { return faulty.Ask(ctx, req) })
		}))
	}
	return redlatch.New(pools...)
}

// withoutSupport returns an alter function that disables fencing tokens and the restart guard on the nodes for which f
// returns true.
func withoutSupport(f func(i int) bool) alter {
	return func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
		a, err := ask()
		if f(i) {
			a.Fence, a.Guarded = 0, false
		}
		return a, err
	}
}

var errRefused = &pool.ServerError{Message: "NOPERM this user has no permissions to run this command"}

// restartTime is how long a node is down after it has lost its data. A node without data derives its next fencing token
// from its clock. After this time, that token is greater than all tokens that the node issued before.
const restartTime = time.Second

// risingTokens checks that each fencing token is greater than the previous token.
type risingTokens struct {
	*locktest.World
	last uint64
}

func (r *risingTokens) next(fence uint64) {
	r.Helper()
	if fence <= r.last {
		r.Errorf("got the token %d after %d, want a greater one", fence, r.last)
	}
	r.last = max(r.last, fence)
}

// lockAndUnlock acquires and releases m, and returns the fencing token.
func lockAndUnlock(w *locktest.World, m *redlatch.Mutex) uint64 {
	w.Helper()
	if err := m.Lock(w.Context()); err != nil {
		w.Fatalf("Lock: %v", err)
	}
	fence := m.Fence()
	w.Must(m.Unlock(w.Context()))
	synctest.Wait()
	return fence
}

// setCounter makes node i issue only fencing tokens above the given one.
func setCounter(w *locktest.World, i int, last uint64) {
	w.Helper()
	req := protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: "counts", Expiry: time.Second, Fence: last}
	if a, err := w.Nodes[i].Ask(context.Background(), req); err != nil || a.State != protocol.Yes {
		w.Fatalf("node %d: %v, %v", i, a.State, err)
	}
	req.Op = protocol.Release
	w.Nodes[i].Ask(context.Background(), req)
}

// tokenAhead returns a fencing token that is greater than any token a node derives from its clock during a test. If the
// counters of the nodes begin at this token, their clocks do not affect the next tokens.
func tokenAhead(n uint64) uint64 { return uint64(time.Now().Add(time.Hour).UnixMicro()) + n }
