package proof_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
)

// A registeringClient is a node that also reports the name of its server.
type registeringClient struct {
	native
	server *memory.Node
}

func newRegisteringClient(server *memory.Node) *registeringClient {
	return &registeringClient{native{protocoltest.Wrap(server)}, server}
}

func (c *registeringClient) Register(ctx context.Context, r protocol.Registration) (protocol.Registrations, error) {
	return c.server.Register(ctx, r)
}

// wantDuplicate checks that err matches the target, permits a retry, and names the nodes 0 and 1 once.
func (w *world) wantDuplicate(err, target error) {
	w.Helper()
	if !errors.Is(err, target) || errors.Is(err, redlatch.ErrConfig) {
		w.Errorf("got %v, want %q without ErrConfig", err, target)
	}
	const want = "node #0 and node #1 are the same server"
	if strings.Count(fmt.Sprint(err), want) != 1 {
		w.Errorf("got %q, want %q once", err, want)
	}
}

// The errors name the cause, and keep the types on which programs depend.
func TestErrorsNameTwoClientsForOneServer(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		a, b := w.nodes[0], w.nodes[1]
		w.rs = redsync.New(newRegisteringClient(a), newRegisteringClient(a), newRegisteringClient(b))
		m := w.lock()
		synctest.Wait()

		taken := w.rs.NewMutex(name).TryLock()
		w.wantDuplicate(taken, redsync.ErrFailed)
		time.Sleep(2 * expiry)
		_, expired := m.Extend()
		w.wantDuplicate(expired, redsync.ErrLockAlreadyExpired)
		for _, err := range []error{taken, expired} {
			if _, ok := err.(*redsync.ErrTaken); !ok {
				w.Errorf("got a %T, want an *ErrTaken", err)
			}
		}

		_, err := m.Unlock()
		w.wantDuplicate(err, redsync.ErrLockAlreadyExpired)
	})
}

// With only these two clients, no try wins, so the client cannot wait for its first lock to learn the cause.
func TestSplitVotesNameTwoClientsForOneServer(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		fast, slow := newRegisteringClient(w.nodes[0]), newRegisteringClient(w.nodes[0])
		slow.Delay(time.Millisecond, 0)
		m := redsync.New(fast, slow).NewMutex(name)
		if err := m.TryLock(); err == nil {
			w.Fatal("got the lock, want a split vote")
		}
		time.Sleep(time.Second)
		w.wantDuplicate(m.TryLock(), redsync.ErrFailed)
	})
}
