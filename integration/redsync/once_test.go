package redsync

import (
	"context"
	"maps"
	"testing"
	"time"

	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
)

// A failed try through a pool of redsync may not name the holder. A standby must still find the retained key.
func TestOnceOnPoolsOfRedsync(t *testing.T) {
	libraries := maps.Clone(oldPools)
	libraries["redigo"] = func(t *testing.T, s *servers.Server) redsyncredis.Pool {
		dial := func() (redis.Conn, error) { return redis.Dial("tcp", s.Addr()) }
		return redsyncredigo.NewPool(app.Closing(t, &redis.Pool{Dial: dial}))
	}
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		for library, open := range libraries {
			wantOnce := func(situation string, want bool) {
				t.Helper()
				pools := make([]redsyncredis.Pool, len(nodes))
				for i, s := range nodes {
					pools[i] = open(t, s)
				}
				locker := app.ClosingLocker(t, dropin.New(pools...).Redlatch()).With(app.LongTimeout)
				job := func(context.Context) error { return nil }
				ran, err := locker.Once(suite.Context(t), library, time.Hour, job, redlatch.WithNoWait())
				if ran != want || err != nil {
					t.Errorf("%s, %s: got %t and %v, want %t and nil", library, situation, ran, err, want)
				}
			}
			wantOnce("the first replica", true)
			wantOnce("a later replica", false)
			admin.All(t, nodes, admin.Command("CONFIG", "SET", "maxmemory", "1"))
			wantOnce("a replica beside full servers", false)
			admin.All(t, nodes, admin.Command("CONFIG", "SET", "maxmemory", "0"))
		}
	})
}
