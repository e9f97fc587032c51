package faults

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"
	rueidisclient "github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
)

// A hiddenRueidis is a wrapper in which the driver finds no client.
type hiddenRueidis struct {
	rueidisclient.Client // nil
	get                  func() rueidisclient.Client
}

func (h hiddenRueidis) B() rueidisclient.Builder { return h.get().B() }

func (h hiddenRueidis) Mode() rueidisclient.ClientMode { return h.get().Mode() }

func (h hiddenRueidis) Do(ctx context.Context, c rueidisclient.Completed) rueidisclient.RedisResult {
	return h.get().Do(ctx, c)
}

// When Sentinel replaces a hung master, rueidis and valkey-go fail the commands that wait for it with ErrClosing. The
// driver repeats these commands on the new master, and reports a closed client only after Close.
func TestSentinelReplacesAHungMaster(t *testing.T) {
	suite.NeedServers(t)
	master, sentinel := masterWithSentinel(t)
	addrs := []string{sentinel.Addr()}
	connect := func() rueidisclient.Client {
		return app.NewRueidis(t, rueidisclient.ClientOption{
			InitAddress: addrs, Sentinel: rueidisclient.SentinelOption{MasterSet: "mymaster"},
			PipelineMultiplex: -1, ConnWriteTimeout: suite.Timeout,
		})
	}
	plain, hidden := connect(), connect()
	fork := app.NewValkey(t, valkey.ClientOption{
		InitAddress: addrs, Sentinel: valkey.SentinelOption{MasterSet: "mymaster"},
		PipelineMultiplex: -1, ConnWriteTimeout: suite.Timeout,
	})
	pools := map[string]pool.Pool{
		"rueidis":   rueidis.NewPool(plain),
		"hidden":    rueidis.NewPool(&hiddenRueidis{get: func() rueidisclient.Client { return hidden }}),
		"valkey-go": valkeygo.NewPool(fork),
	}
	acquire := func(name string) (protocol.Answer, error) {
		return pools[name].Ask(suite.Context(t), protocol.Request{Op: protocol.Acquire, Name: name, Value: "v", Expiry: suite.Timeout})
	}

	suite.Must(t, master.Pause())
	var calls sync.WaitGroup
	defer calls.Wait()
	for name := range pools {
		calls.Go(func() {
			if a, err := acquire(name); err != nil || a.State != protocol.Yes {
				t.Errorf("%s: got %v, %v, want the lock", name, a.State, err)
			}
		})
	}
	admin.Do(t, sentinel, "SENTINEL", "FAILOVER", "mymaster")
	calls.Wait()

	plain.Close()
	hidden.Close()
	fork.Close()
	for name := range pools {
		if _, err := acquire(name); !errors.Is(err, pool.ErrClientClosed) {
			t.Errorf("%s after Close: got %v, want ErrClientClosed", name, err)
		}
	}
}

// masterWithSentinel starts a master, its replica, and a Sentinel that knows both.
func masterWithSentinel(t *testing.T) (master, sentinel *servers.Server) {
	g := suite.Engine.Lease(t, suite.OldestAndNewest[1])
	master = g.Local(t, servers.Local{})
	suite.Must(t, g.Local(t, servers.Local{}).Follow(master))
	sentinel = g.Local(t, servers.Local{Monitor: master})
	expect.Eventually(t, "the Sentinel lists the replica", func() bool {
		replicas, _ := redis.Values(sentinel.Do("SENTINEL", "REPLICAS", "mymaster"))
		if len(replicas) == 0 {
			return false
		}
		fields, _ := redis.StringMap(replicas[0], nil)
		return fields["master-link-status"] == "ok"
	})
	return master, sentinel
}
