package node_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A gate stands before a node, and can fail the requests that look.
type gate struct {
	node    pool.Pool
	refusal atomic.Pointer[error]
	refused atomic.Int32
}

func (g *gate) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if refusal := g.refusal.Load(); refusal != nil && req.Look != "" {
		g.refused.Add(1)
		return protocol.Answer{}, *refusal
	}
	return g.node.Ask(ctx, req)
}

func runGated(t *testing.T, f func(w *locktest.World, g *gate)) {
	locktest.Run(t, 1, func(w *locktest.World) {
		g := &gate{node: w.Nodes[0]}
		w.Locker = redlatch.New(g)
		f(w, g)
	})
}

func tryAndUnlock(w *locktest.World) error {
	return w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error { return nil }, redlatch.WithNoWait())
}

var (
	errDenied   error = &pool.ServerError{Message: "NOPERM this user has no permissions to run the 'evalsha' command"}
	errUpstream error = &pool.ServerError{Message: "ERR upstream failure"}
	errOfMock         = errors.New("call to cmd 'evalsha' was not expected")
)

func TestServerThatRefusesTheLookStillGrantsLocks(t *testing.T) {
	for refusal, most := range map[error]int32{errDenied: 1, errUpstream: 70, errOfMock: 70} {
		runGated(t, func(w *locktest.World, g *gate) {
			g.refusal.Store(&refusal)
			for range 3600 {
				w.Must(tryAndUnlock(w))
				time.Sleep(time.Second)
			}
			if got := g.refused.Load(); got > most {
				w.Errorf("%v: got %d refused requests in an hour, want at most %d", refusal, got, most)
			}
		})
	}
}

func TestAccidentAtTheFirstLookLeavesTheProtection(t *testing.T) {
	for _, refusal := range []error{errUpstream, errOfMock} {
		runGated(t, func(w *locktest.World, g *gate) {
			g.refusal.Store(&refusal)
			for range 10 {
				w.Must(tryAndUnlock(w))
			}
			g.refusal.Store(nil)
			w.Must(tryAndUnlock(w))
			w.LoseData(w.Nodes)
			w.WantErr(tryAndUnlock(w), pool.ErrQuarantined)
		})
	}
}

func TestNoFallbackAfterASuccessfulLook(t *testing.T) {
	for _, refusal := range []error{errDenied, errUpstream, errOfMock} {
		runGated(t, func(w *locktest.World, g *gate) {
			w.Must(tryAndUnlock(w))
			g.refusal.Store(&refusal)
			w.WantErr(tryAndUnlock(w), redlatch.ErrNoQuorum, refusal)
		})
	}
}

func TestServerThatTellsNothingForAWhileIsStillWatched(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var denied atomic.Bool
		w.Locker = redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if denied.Load() {
				req.Look = ""
			}
			return w.Nodes[0].Ask(ctx, req)
		}))
		for _, state := range []bool{false, true, false} {
			denied.Store(state)
			w.Must(tryAndUnlock(w))
		}
		w.LoseData(w.Nodes)
		w.WantErr(tryAndUnlock(w), pool.ErrQuarantined)
	})
}

// The first attempt sets the key, and the server restarts with that key before it replies. The client's retry only looks.
func TestAcquireFindsItsKeyAfterARestartWithData(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		server, restarts := "old", false
		w.Locker = redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			req.Look = ""
			a, err := w.Nodes[0].Ask(ctx, req)
			if restarts {
				server, restarts = "new", false
				a = protocol.Answer{Resent: true}
			}
			a.Server, a.Origin = server, &protocol.Origin{Run: server, Loaded: true}
			return a, err
		}))
		w.Must(tryAndUnlock(w))
		restarts = true
		w.Must(tryAndUnlock(w))
		w.WantNoKeys()
	})
}

// After a failover, the client's shared connection is dead. The hedge takes a detour, but only looks at the new server.
func TestRepetitionOnANewServerAvoidsTheDeadConnection(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var replaced atomic.Bool
		w.Locker = redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (a protocol.Answer, err error) {
			server := "old"
			if replaced.Load() {
				server = "new"
				if !req.Detour && req.Op == protocol.Acquire {
					<-ctx.Done()
					return a, ctx.Err()
				}
			}
			if look := req.Look; look == "" || look == protocol.AnyServer || look == server {
				req.Look = ""
				a, err = w.Nodes[0].Ask(ctx, req)
			}
			a.Server, a.Origin = server, &protocol.Origin{Run: server, Loaded: true}
			return a, err
		}))
		w.Must(tryAndUnlock(w))
		replaced.Store(true)
		w.WantWithin(600*time.Millisecond, func() { w.Must(tryAndUnlock(w)) })
		time.Sleep(time.Minute) // the pending releases end
	})
}

// The client has lost its connection in the failover, and has sent the try again on a new one. Detours are scarce, so they would
// delay the many calls that a failover interrupts.
func TestRepetitionOnANewServerKeepsALiveConnection(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var replaced, detoured atomic.Bool
		w.Locker = redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (a protocol.Answer, err error) {
			server := "old"
			if replaced.Load() {
				server = "new"
			}
			if req.Detour && req.Op == protocol.Acquire {
				detoured.Store(true)
			}
			if look := req.Look; look == "" || look == protocol.AnyServer || look == server {
				req.Look = ""
				a, err = w.Nodes[0].Ask(ctx, req)
			} else {
				a.Resent = true
			}
			a.Server, a.Origin = server, &protocol.Origin{Run: server, Loaded: true}
			return a, err
		}))
		w.Must(tryAndUnlock(w))
		replaced.Store(true)
		w.Must(tryAndUnlock(w))
		if detoured.Load() {
			w.Errorf("an acquire has taken a detour")
		}
	})
}
