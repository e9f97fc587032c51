package faults

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// A beforeCommand is a hook that calls a function before each single command.
type beforeCommand func(redis.Cmder)

func (beforeCommand) DialHook(next redis.DialHook) redis.DialHook { return next }

func (beforeCommand) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (f beforeCommand) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		f(cmd)
		return next(ctx, cmd)
	}
}

// changingRing returns a Ring that replaces its server just after it has chosen that server for the first command
// that matches.
func changingRing(t *testing.T, matches func(redis.Cmder) bool) *redis.Ring {
	old, successor := miniredis.RunT(t), miniredis.RunT(t)
	ring := redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"old": old.Addr()}})
	app.CloseAfter(t, ring)
	replace := sync.OnceFunc(func() { ring.SetAddrs(map[string]string{"new": successor.Addr()}) })
	suite.Must(t, ring.ForEachShard(t.Context(), func(_ context.Context, shard *redis.Client) error {
		shard.AddHook(beforeCommand(func(cmd redis.Cmder) {
			if matches(cmd) {
				replace()
			}
		}))
		return nil
	}))
	return ring
}

func TestLockSurvivesAChangeOfARing(t *testing.T) {
	ring := changingRing(t, acquires)
	m := redlatch.New(goredis.NewPool(ring)).NewMutex("job", app.LongTimeout)
	app.Lock(t, m)
	app.Unlock(t, m)
}

func TestListBlamesNoClosedClientForAChangeOfARing(t *testing.T) {
	ring := changingRing(t, func(cmd redis.Cmder) bool { // only the script that scans a server has no keys
		return cmd.Name() == "evalsha" && cmd.Args()[2] == 0
	})
	l := redlatch.New(goredis.NewPool(ring)).With(app.LongTimeout)
	var err error
	for _, err = range l.List(suite.Context(t), "") {
	}
	if !errors.Is(err, redis.ErrClosed) || errors.Is(err, redlatch.ErrConfig) {
		t.Errorf("got %v, want redis.ErrClosed without ErrConfig", err)
	}
}

// Each of these clients reports the first call after Close, although the driver checks the error.
func TestClosedClientsOfGoRedis(t *testing.T) {
	addr := protocoltest.NewServer(t).Addr()
	single := redis.NewClient(&redis.Options{Addr: addr})
	app.CloseAfter(t, single)
	pipeliner, err := single.AutoPipeline()
	suite.Must(t, err)
	for name, client := range map[string]redis.UniversalClient{
		"pipeliner of an open client": pipeliner,
		"ring":                        redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"a": addr}}),
		"cluster":                     oneServerCluster(addr),
		"failover":                    redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{addr}}),
	} {
		suite.Must(t, client.Close())
		err := redlatch.New(goredis.NewPool(client)).With(app.LongTimeout).NewMutex("job").Lock(suite.Context(t))
		if !errors.Is(err, redlatch.ErrConfig) || !errors.Is(err, pool.ErrClientClosed) {
			t.Errorf("%s: got %v, want ErrConfig and ErrClientClosed", name, err)
		}
	}
}

// oneServerCluster returns a cluster client that assigns all slots to one server.
func oneServerCluster(addr string) *redis.ClusterClient {
	return redis.NewClusterClient(&redis.ClusterOptions{ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
		return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: addr}}}}, nil
	}})
}
