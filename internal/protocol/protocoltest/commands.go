package protocoltest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// RunCommands tests that a driver sends no unnecessary commands. If the server has loaded the
// scripts, each Acquire or Release request must send only one command. RunCommands also tests that
// no answer has Resent set, and that the driver recognizes the refusal of the restart guard. The
// parameter dial has the same meaning as in [RunNetwork].
func RunCommands(t *testing.T, dial func(t testing.TB, addr string) pool.Pool) {
	s := NewServer(t)
	c := conformance{dial(t, s.Addr())}
	want := func(state protocol.State, op protocol.Op, value string) {
		t.Helper()
		if a := c.want(t, state, protocol.Request{Op: op, Name: "n", Value: value}); a.Resent {
			t.Errorf("%v: got Resent = true, want false", op)
		}
	}
	want(protocol.Yes, protocol.Acquire, "v")
	commands := map[string]int{"SET": 2, "EVALSHA": 1, "EVAL": 0}
	if c.hidesResends() { // a check follows the failed SET
		want(protocol.Yes, protocol.Check, "v")
		commands["EVALSHA"]++
	}
	want(protocol.Yes, protocol.Release, "v")
	before := make(map[string]int)
	for name := range commands {
		before[name] = s.Count(name)
	}
	want(protocol.Yes, protocol.Acquire, "v")
	want(protocol.Other, protocol.Acquire, "w")
	want(protocol.Yes, protocol.Release, "v")
	const refusal = "QUARANTINE no lock is granted for another 5 ms"
	asString, asError := fmt.Sprintf("$%d\r\n%s", len(refusal), refusal), "-"+refusal
	for _, reply := range []string{asString, asError} {
		s.Answer("EVALSHA", reply)
		req := protocol.Request{Op: protocol.Acquire, Name: "n", Value: "v", Expiry: expiry, Timeout: testTimeout, Guard: time.Second}
		if a, err := c.pool.Ask(context.Background(), req); !errors.Is(err, pool.ErrQuarantined) {
			t.Errorf("with a restart guard that replies %q: got %+v, %v, want ErrQuarantined", reply, a, err)
		}
		commands["EVALSHA"]++
	}
	for name, want := range commands {
		if got := s.Count(name) - before[name]; got != want {
			t.Errorf("got %d %s commands, want %d", got, name, want)
		}
	}
}
