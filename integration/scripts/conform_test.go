package scripts

import (
	"testing"
	"testing/synctest"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// The Lua scripts on miniredis must pass the same conformance tests as the drivers do on real servers.
func TestConformance(t *testing.T) {
	t.Run("node", func(t *testing.T) { protocoltest.Run(t, NewServer(t).Node(t)) })
	t.Run("fencing tokens and the restart guard", func(t *testing.T) { protocoltest.RunFences(t, NewServer(t).Node(t)) })
	t.Run("wait queue", func(t *testing.T) { // in virtual time, because a reservation lasts a second at most
		synctest.Test(t, func(t *testing.T) { protocoltest.RunQueue(t, NewServer(t).Node(t)) })
	})
	t.Run("registrations", func(t *testing.T) { protocoltest.RunRegistrar(t, NewServer(t).Node(t)) })
	t.Run("registrations on a server that has lost its name", func(t *testing.T) { protocoltest.RunRegistrarKnown(t, NewServer(t).Node(t)) })
}
