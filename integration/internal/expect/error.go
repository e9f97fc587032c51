package expect

import (
	"context"
	"errors"
	"testing"

	"github.com/redlatch/redlatch"
	inner "github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// ErrorIs checks that err matches all targets.
func ErrorIs(t *testing.T, call string, err error, targets ...error) {
	t.Helper()
	for _, target := range targets {
		if !errors.Is(err, target) {
			t.Errorf("%s: %v does not match %q", call, err, target)
		}
	}
}

// Taken checks that a call has failed because another client has the lock on a quorum of n nodes.
func Taken(t testing.TB, call string, err error, n int) {
	t.Helper()
	TakenOnQuorum(t, call, err, redlatch.ErrTaken, n)
}

// TakenOnQuorum checks that err matches the target, and that another client has the lock on a quorum of the n
// nodes.
func TakenOnQuorum(t testing.TB, call string, err, target error, n int) {
	t.Helper()
	others := 0
	for _, node := range NodeErrors(err) {
		if node.Node < n && errors.Is(node, inner.ErrOther) {
			others++
		}
	}
	if !errors.Is(err, target) || others <= n/2 {
		t.Errorf("%s: got %v, want %q, and a quorum of %d nodes on which another client has the lock", call, err, target, n)
	}
}

// NodeErrors returns the per-node errors in err, keyed by node number.
func NodeErrors(err error) map[int]*redlatch.NodeError {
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

// HolderCalls lists the calls that succeed only if the client holds the lock. Unlock comes last, because a lock cannot
// be extended after Unlock.
var HolderCalls = []struct {
	Name string
	Call func(*redlatch.Mutex) error
}{
	{"Valid", locktest.Valid},
	{"Extend", func(m *redlatch.Mutex) error { return m.Extend(context.Background()) }},
	{"Unlock", func(m *redlatch.Mutex) error { return m.Unlock(context.Background()) }},
}

// Lost checks that each call in HolderCalls returns ErrLost for m.
func Lost(t *testing.T, m *redlatch.Mutex) {
	t.Helper()
	for _, c := range HolderCalls {
		if err := c.Call(m); !errors.Is(err, redlatch.ErrLost) {
			t.Errorf("%s: got %v, want ErrLost", c.Name, err)
		}
	}
}
