package memory_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestConformance(t *testing.T) { protocoltest.Run(t, memory.New()) }

func TestQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { protocoltest.RunQueue(t, memory.New()) })
}

func TestFences(t *testing.T) { protocoltest.RunFences(t, memory.New()) }

func TestZeroValue(t *testing.T) { protocoltest.Run(t, new(memory.Node)) }

func ask(t *testing.T, n *memory.Node, op protocol.Op) protocol.Answer {
	t.Helper()
	a, err := n.Ask(context.Background(), protocol.Request{Op: op, Name: "n", Value: "v", Expiry: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// The expiry of a key is exact to the nanosecond.
func TestExpiresToTheNanosecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memory.New()
		ask(t, n, protocol.Acquire)
		time.Sleep(time.Second - 1)
		if a := ask(t, n, protocol.Check); a.State != protocol.Yes {
			t.Errorf("1ns before the expiry: got %v, want yes", a.State)
		}
		time.Sleep(time.Nanosecond)
		if a := ask(t, n, protocol.Check); a.State != protocol.Absent {
			t.Errorf("at the expiry: got %v, want absent", a.State)
		}
		if keys := n.Keys(); len(keys) != 0 {
			t.Errorf("keys left: %v", keys)
		}
	})
}

func TestClear(t *testing.T) {
	n := memory.New()
	ask(t, n, protocol.Acquire)
	if keys := n.Keys(); keys["n"] != "v" {
		t.Errorf("Keys() = %v, want n: v", keys)
	}
	n.Clear()
	if a := ask(t, n, protocol.Check); a.State != protocol.Absent {
		t.Errorf("after Clear: got %v, want absent", a.State)
	}
}

// A Release with RetainAs must notify the first subscribed client in the queue in two cases: the
// key now expires earlier than before, or the client at the head of the queue has left.
func TestRetainNotifies(t *testing.T) {
	for _, test := range []struct {
		name  string
		value string // the value of the client that releases the lock
		left  time.Duration
		wants []string
	}{
		{"earlier", "holder", 999 * time.Millisecond, []string{"listens"}},
		{"at the same time", "holder", time.Second, nil},
		{"later", "holder", time.Minute, nil},
		{"the first leaves", "first", time.Minute, []string{"listens"}},
		{"the last leaves", "last", time.Minute, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := memory.New()
				var got []string
				ctx, cancel := context.WithCancel(t.Context())
				go n.Listen(ctx, "in", func() {}, func(value string) { got = append(got, value) })
				synctest.Wait()
				ask := func(req protocol.Request) {
					t.Helper()
					req.Name, req.Expiry, req.Inbox = "n", time.Second, "in"
					if _, err := n.Ask(t.Context(), req); err != nil {
						t.Fatal(err)
					}
				}
				ask(protocol.Request{Op: protocol.Acquire, Value: "holder"})
				for _, value := range []string{"first", "polls", "listens", "last"} {
					time.Sleep(time.Nanosecond)
					ask(protocol.Request{Op: protocol.Acquire, Value: value, Wait: true, Listens: value == "listens" || value == "last"})
				}
				ask(protocol.Request{Op: protocol.Extend, Value: "holder"})
				ask(protocol.Request{Op: protocol.Release, Value: test.value, Again: true, RetainAs: "kept", RetainUntil: time.Now().Add(test.left)})
				synctest.Wait()
				cancel()
				synctest.Wait()
				if !slices.Equal(got, test.wants) {
					t.Errorf("got %q, want %q", got, test.wants)
				}
			})
		})
	}
}
