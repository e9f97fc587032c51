package registry_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// secondClient returns another pool for the server of node i.
func (w *world) secondClient(i int) pool.Pool { return &node{Node: w.nodes[i].Node} }

// loseLock returns the error of a Do whose keys vanish from all servers, and the cause of its context.
func (w *world) loseLock(l *redlatch.Locker) (err, cause error) {
	err = l.Do(w.Context(), "lock", func(ctx context.Context) error {
		synctest.Wait()
		release := protocol.Request{Op: protocol.Release, Name: "lock", Value: redlatch.FromContext(ctx).Value()}
		for _, n := range w.nodes {
			if _, err := n.Ask(ctx, release); err != nil {
				w.Error(err)
			}
		}
		<-ctx.Done()
		cause = context.Cause(ctx)
		return cause
	})
	return err, cause
}

// wantDuplicate checks that err matches the target, permits a retry, and names the nodes 0 and 1 once.
func (w *world) wantDuplicate(err, target error) {
	w.Helper()
	if !errors.Is(err, target) || errors.Is(err, redlatch.ErrConfig) {
		w.Fatalf("got %v, want %q without ErrConfig", err, target)
	}
	const want = "node #0 and node #1 are the same server"
	if strings.Count(err.Error(), want) != 1 {
		w.Errorf("got %q, want %q once", err, want)
	}
	var first *redlatch.NodeError
	if !errors.As(err, &first) {
		w.Errorf("got %v, want a NodeError", err)
	}
}

func TestErrorsNameTwoClientsForOneServer(t *testing.T) {
	for name, newLocker := range map[string]func(w *world) *redlatch.Locker{
		"New": func(w *world) *redlatch.Locker {
			return redlatch.New(w.secondClient(0), w.nodes[0], w.nodes[1])
		},
		"NewJoint": func(w *world) *redlatch.Locker {
			return redlatch.NewJoint([]pool.Pool{w.secondClient(0)}, w.pools(0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 2, func(w *world) {
				l := newLocker(w)
				err, cause := w.loseLock(l)
				w.wantDuplicate(err, redlatch.ErrLost)
				w.wantDuplicate(cause, redlatch.ErrLost)

				l.Close(w.Context())
				err = l.NewMutex("lock").Lock(w.Context())
				if !errors.Is(err, redlatch.ErrClosed) || strings.Contains(err.Error(), "same server") {
					w.Errorf("got %v, want only ErrClosed", err)
				}
			})
		})
	}
}

func TestErrorsDoNotBlameDistinctServers(t *testing.T) {
	for _, refusal := range []error{nil, errors.New("NOPERM")} { // with and without known names
		inWorld(t, 3, func(w *world) {
			for _, n := range w.nodes {
				n.refusal = refusal
			}
			err, _ := w.loseLock(redlatch.NewJoint(w.pools(0), w.pools(0, 1, 2)))
			if !errors.Is(err, redlatch.ErrLost) || strings.Contains(err.Error(), "same server") {
				w.Errorf("got %v, want only ErrLost", err)
			}
		})
	}
}
