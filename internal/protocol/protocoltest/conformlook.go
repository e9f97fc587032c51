package protocoltest

import (
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
)

// look tests [protocol.Request.Look] and Identifies. A node may ignore these fields, but must then serve the Acquire.
func (c conformance) look(t *testing.T) {
	name := c.name(t, "first")
	release := protocol.Request{Op: protocol.Release, Name: name, Value: "first"}
	for _, acquire := range []protocol.Request{{}, {Explain: true}, {Wait: true}} {
		acquire.Op, acquire.Name, acquire.Value, acquire.Look = protocol.Acquire, name, "first", protocol.AnyServer
		met := c.want(t, protocol.Yes, acquire)
		c.want(t, protocol.Yes, release)
		if met.Server == "" {
			continue
		}
		if met.Origin == nil || met.Origin.Run == "" {
			t.Fatalf("got the origin %+v of a server that is not listed, want one with a run", met.Origin)
		}

		acquire.Look = "- another"
		if a := c.want(t, 0, acquire); a.Server != met.Server || a.Origin == nil {
			t.Errorf("with another server in the list: got %+v, want the server %q and its origin", a, met.Server)
		}
		c.want(t, protocol.Absent, release)

		acquire.Look = "- another " + met.Server
		if a := c.want(t, protocol.Yes, acquire); a.Server != met.Server || a.Origin != nil {
			t.Errorf("with the server in the list: got %+v, want the server %q without an origin", a, met.Server)
		}
		rival := protocol.Request{Op: protocol.Acquire, Name: name, Value: "second", Look: acquire.Look}
		if a := c.want(t, protocol.Other, rival); a.Server != met.Server {
			t.Errorf("for a taken lock: got the server %q, want %q", a.Server, met.Server)
		}

		beat := protocol.Request{Op: protocol.Check, Name: name, Value: "first", Identifies: true}
		held := c.want(t, protocol.Yes, beat)
		c.want(t, protocol.Yes, release)
		if free := c.want(t, protocol.Absent, beat); held.Server != met.Server || free.Server != met.Server {
			t.Errorf("with Identifies: got the servers %q and %q, want %q", held.Server, free.Server, met.Server)
		}
	}
}
