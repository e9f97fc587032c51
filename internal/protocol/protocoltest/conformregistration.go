package protocoltest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// RunRegistrar tests that p implements [protocol.Registrar] correctly. The node must not have any
// registrations before the test. The test does not delete its own registrations.
func RunRegistrar(t *testing.T, p protocol.Registrar) {
	register := func(m protocol.Registration) protocol.Registrations {
		t.Helper()
		m.Timeout = testTimeout
		if m.TTL == 0 {
			m.TTL = expiry
		}
		a, err := p.Register(context.Background(), m)
		if err != nil {
			t.Fatalf("Register: %v", err)
		}
		slices.Sort(a.Configurations)
		return a
	}
	want := func(got protocol.Registrations, name string, configurations ...string) {
		t.Helper()
		if got.Name != name || !slices.Equal(got.Configurations, configurations) {
			t.Fatalf("got %+v, want the name %q and %q", got, name, configurations)
		}
	}
	want(register(protocol.Registration{}), "") // the zero value registers nothing
	want(register(protocol.Registration{}), "")
	first := register(protocol.Registration{Name: "first"})
	want(first, "first")
	if first.Age > testTimeout {
		t.Errorf("the age of a new name is %v", first.Age)
	}
	want(register(protocol.Registration{Name: "second", Known: true, Configuration: "one"}), "first", "one")
	want(register(protocol.Registration{Configuration: "two (of 3)\n"}), "first", "one", "two (of 3)\n")
	want(register(protocol.Registration{Configuration: "one"}), "first", "one", "two (of 3)\n")
	want(register(protocol.Registration{Configuration: "three", TTL: time.Millisecond}), "first", "one", "three", "two (of 3)\n")
	time.Sleep(20 * time.Millisecond) // until the configuration has expired on the server's clock
	last := register(protocol.Registration{})
	want(last, "first", "one", "two (of 3)\n")
	if last.Age > testTimeout {
		t.Errorf("the age of a new name is %v", last.Age)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := p.Register(ctx, protocol.Registration{Name: "third"}); err == nil {
		t.Error("Register has succeeded with a cancelled context")
	}
}

// RunRegistrarKnown tests that a node without a name accepts a name from a client that has set
// Registration.Known.
func RunRegistrarKnown(t *testing.T, p protocol.Registrar) {
	a, err := p.Register(context.Background(), protocol.Registration{Name: "before", Known: true, Timeout: testTimeout})
	if err != nil || a.Name != "before" || a.Age < 24*time.Hour {
		t.Fatalf("got %+v, %v, want an old name", a, err)
	}
	if a, err = p.Register(context.Background(), protocol.Registration{}); err != nil || a.Name != "before" || a.Age < 24*time.Hour {
		t.Fatalf("later: got %+v, %v, want an old name", a, err)
	}
}
