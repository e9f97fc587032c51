package faults

import (
	"testing"

	"github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	rueidispool "github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
)

// With ForceSingleClient, a program starts while a server is down, and uses that server later, as docs/redlock.md says.
func TestStartWhileAServerIsDown(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest[1:], []int{3}, func(t *testing.T, nodes []*servers.Server) {
		proxy := protocoltest.NewProxy(t, nodes[2].Addr())
		proxy.Refuse()
		address := []string{proxy.Addr()}
		r, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: address, ForceSingleClient: true})
		if r == nil || err == nil {
			t.Fatalf("rueidis: got %v, %v, want a client and an error", r, err)
		}
		defer r.Close()
		v, err := valkey.NewClient(valkey.ClientOption{InitAddress: address, ForceSingleClient: true})
		if v == nil || err == nil {
			t.Fatalf("valkey-go: got %v, %v, want a client and an error", v, err)
		}
		defer v.Close()

		late := map[string]pool.Pool{"rueidis": rueidispool.NewPool(r), "valkey-go": valkeygo.NewPool(v)}
		for name, p := range late {
			m := redlatch.New(append(app.Pools(t, nodes[:2]), p)...).NewMutex(name+":down", app.LongTimeout)
			app.Lock(t, m)
			app.Unlock(t, m)
		}
		proxy.Accept(t)
		for name, p := range late {
			m := redlatch.New(p).NewMutex(name+":up", app.LongTimeout)
			app.Lock(t, m)
			app.Unlock(t, m)
		}
	})
}
