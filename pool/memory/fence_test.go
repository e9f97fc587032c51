package memory_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// fenceOf acquires the key with a fencing token, releases the key, and returns the token.
func fenceOf(t *testing.T, n *memory.Node) uint64 {
	t.Helper()
	a, err := n.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: "n", Value: "v", Expiry: time.Second, Fenced: true})
	if err != nil || a.State != protocol.Yes {
		t.Fatalf("got %+v, %v", a, err)
	}
	ask(t, n, protocol.Release)
	return a.Fence
}

// Each token is greater than the previous token, and greater than the current time rounded down to
// a whole second. If the node has lost its counter, the token is greater than the current time
// without rounding. Tokens and times are in microseconds since 1970.
func TestFencesRise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memory.New()
		begin := uint64(time.Now().UnixMicro())
		if got, want := fenceOf(t, n), begin+1; got != want {
			t.Errorf("the first token is %d, want %d", got, want)
		}
		time.Sleep(time.Second - 1)
		if got, want := fenceOf(t, n), begin+2; got != want {
			t.Errorf("the second token is %d, want %d", got, want)
		}
		time.Sleep(24*time.Hour - 1)
		if got, want := fenceOf(t, n), begin+24*3600*1e6+1; got != want {
			t.Errorf("the token a day later is %d, want %d", got, want)
		}
		time.Sleep(24 * time.Hour)
		if got, want := fenceOf(t, n), uint64(time.Now().UnixMicro())+1; got != want {
			t.Errorf("the token a day after the last use is %d, want %d", got, want)
		}
		time.Sleep(time.Hour)
		n.Clear()
		if got, want := fenceOf(t, n), uint64(time.Now().UnixMicro())+1; got != want {
			t.Errorf("the token after a loss of data is %d, want %d", got, want)
		}
	})
}

// After Clear, the node refuses requests with a Guard until the duration of the Guard has passed.
func TestGuardAfterClear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memory.New()
		req := protocol.Request{Op: protocol.Acquire, Name: "n", Value: "v", Expiry: time.Second, Guard: time.Minute, Fenced: true}
		if a, err := n.Ask(context.Background(), req); err != nil || !a.Guarded {
			t.Fatalf("a new node: got %+v, %v", a, err)
		}
		n.Clear()
		time.Sleep(time.Minute - 1)
		for _, req.Wait = range []bool{false, true} {
			if a, err := n.Ask(context.Background(), req); !errors.Is(err, pool.ErrQuarantined) || a != (protocol.Answer{}) {
				t.Errorf("1ns before the end of the guard: got %+v, %v, want ErrQuarantined", a, err)
			}
		}
		if keys, queues := n.Keys(), n.Queues(); len(keys)+len(queues) > 0 {
			t.Errorf("got the keys %q and the wait queues %q, want none", keys, queues)
		}
		unguarded := req
		unguarded.Value, unguarded.Guard = "w", 0
		if a, err := n.Ask(context.Background(), unguarded); err != nil || a.State != protocol.Yes || a.Guarded {
			t.Errorf("without a Guard: got %+v, %v", a, err)
		}
		if a, err := n.Ask(context.Background(), req); err != nil || a.State != protocol.Other || a.Guarded {
			t.Errorf("a lock that another client holds: got %+v, %v", a, err)
		}
		own := unguarded
		own.Guard = req.Guard
		if a, err := n.Ask(context.Background(), own); !errors.Is(err, pool.ErrQuarantined) {
			t.Errorf("a lock that this client holds: got %+v, %v, want ErrQuarantined", a, err)
		}
		unguarded.Op = protocol.Release
		n.Ask(context.Background(), unguarded)
		time.Sleep(time.Nanosecond)
		if a, err := n.Ask(context.Background(), req); err != nil || a.State != protocol.Yes || !a.Guarded {
			t.Errorf("after the end of the guard: got %+v, %v", a, err)
		}
	})
}

// A token shows whether the counter has expired, because only then it contains a fraction of a second.
func TestCounterTTL(t *testing.T) {
	for _, test := range []struct {
		name                 string
		earlier              bool // a request without CounterTTL has used the counter
		ahead, expiry, stays time.Duration
	}{
		{"alone", false, 0, time.Second, time.Minute},
		{"token ahead of the clock", false, time.Hour, time.Second, time.Hour + time.Minute},
		{"long expiry", false, 0, time.Hour, time.Hour},
		{"after another client", true, 0, time.Second, 24 * time.Hour},
	} {
		for _, after := range []time.Duration{-time.Millisecond, time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				n := memory.New()
				if test.earlier {
					fenceOf(t, n)
				}
				req := protocol.Request{Op: protocol.Acquire, Name: "n", Value: "v", Expiry: test.expiry, CounterTTL: time.Minute}
				req.Fence = uint64(time.Now().Add(test.ahead).UnixMicro())
				if _, err := n.Ask(t.Context(), req); err != nil {
					t.Fatal(err)
				}
				ask(t, n, protocol.Release)
				time.Sleep(test.stays + after)
				if expired := fenceOf(t, n)%1e6 != 1; expired != (after > 0) {
					t.Errorf("%s: after %v, expired = %v", test.name, test.stays+after, expired)
				}
			})
		}
	}
}
