package drivertest

import (
	"errors"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// Assume reports a broken assumption about a client library unless got equals want. A new release of the library can
// break such an assumption without a compile error.
func Assume[T comparable](t *testing.T, assumption string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("the client library breaks the assumption that %s: got %v, want %v", assumption, got, want)
	}
}

// AssumeExhausted tests the error of a client that has no free connection, and does not wait for one.
func AssumeExhausted(t *testing.T, node pool.Pool) {
	t.Helper()
	_, err := node.Ask(t.Context(), request(protocol.Extend, "lock", "v"))
	t.Log("the error of the full pool:", err)
	const text = "connection pool exhausted" // package internal/lock/node looks for it
	recognized := errors.Is(err, pool.ErrNotSent) && strings.Contains(err.Error(), text)
	Assume(t, "a full pool sends nothing, and reports "+text, recognized, true)
}

// AssumeClosed tests the error of a client that the program has closed.
func AssumeClosed(t *testing.T, node pool.Pool) {
	t.Helper()
	_, err := node.Ask(t.Context(), request(protocol.Check, "lock", "v"))
	t.Log("the error of the closed client:", err)
	Assume(t, "the error of a closed client has a text that driver.ClientClosed knows", errors.Is(err, pool.ErrClientClosed), true)
}
