package shared

import (
	"runtime"
	"testing"
)

type client struct{ Addresses []string }

var global client

func TestOneValueForEachClient(t *testing.T) {
	var m Map[int]
	a, b := new(client), new(client)
	if first := m.Of(a); m.Of(a) != first || m.Of(b) == first {
		t.Error("the value does not belong to exactly one client")
	}
	if first := m.Of(&global); m.Of(&global) != first {
		t.Error("a client in a global variable has two values")
	}
	for _, other := range []any{nil, (*client)(nil), client{}, new(struct{}), "client"} {
		if first := m.Of(other); m.Of(other) == first {
			t.Errorf("%#v identifies a client", other)
		}
	}
}

func TestValueIsDeletedWithItsClient(t *testing.T) {
	var m Map[int]
	kept := new(client)
	*m.Of(kept) = 7
	for range 100 {
		m.Of(new(client))
	}
	for left := 0; left != 1; runtime.GC() { // the time limit of the test ends the loop if a value stays
		left = 0
		for range m.values.Range {
			left++
		}
	}
	if got := *m.Of(kept); got != 7 {
		t.Errorf("the value of a live client is %d, want 7", got)
	}
}
