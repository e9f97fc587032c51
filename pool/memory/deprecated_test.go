package memory

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/pool"
)

func TestDeprecatedForget(t *testing.T) {
	n := New()
	for _, name := range []string{"a", "b"} {
		for _, value := range []string{"holder", "waiter"} {
			req := pool.Request{Op: pool.Acquire, Name: name, Value: value, Expiry: time.Hour, Wait: true, Fenced: true}
			if _, err := n.Ask(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := n.Forget(t.Context(), 0, "a"); err != nil {
		t.Fatal(err)
	}
	if got := n.Keys(); !maps.Equal(got, map[string]string{"b": "holder"}) {
		t.Errorf("got the keys %v, want only b", got)
	}
	if got := n.Lines(); len(got) != 1 || !slices.Equal(got["b"], []string{"waiter"}) {
		t.Errorf("got the queues %v, want only b", got)
	}
	if len(n.fences) != 1 || n.fences["b"].last == 0 {
		t.Errorf("got the counters %v, want only b", n.fences)
	}
}
