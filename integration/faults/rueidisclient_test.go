package faults

import (
	"testing"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// Tests reuse servers, so a client must not work after its test, even if the server was down when the test ended.
func TestRueidisClientsEndWithTheirTest(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest[1:], []int{1}, func(t *testing.T, nodes []*servers.Server) {
		pools := make(map[string]pool.Pool)
		wantNoAnswer := func(t *testing.T) {
			t.Helper()
			for name, p := range pools {
				for range 50 { // many more than a client has connections
					if _, err := p.Ask(t.Context(), protocol.Request{Op: protocol.Check, Name: "lock", Value: "value", Timeout: suite.Timeout}); err == nil {
						t.Errorf("%s: the server has answered", name)
						break
					}
				}
			}
		}
		t.Run("ends with a killed server", func(t *testing.T) {
			for _, name := range []string{"rueidis", "valkey-go"} {
				pools[name] = app.Drivers[name](t, nodes[0].Addr())
			}
			suite.Must(t, nodes[0].Kill())
			wantNoAnswer(t)
		})
		suite.Must(t, nodes[0].Start())
		wantNoAnswer(t)
	})
}
