package faults

import (
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// firstTopUp is how soon after Lock the holder can look at a server that lacks its key.
const firstTopUp = 100 * time.Millisecond

// A program exits with a lock that the last server has missed. After Close, the lock outlasts one server's loss of data.
func TestCloseSetsTheMissingKey(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		last := nodes[2]
		admin.Do(t, last, "SET", "lock", "a key of an earlier holder")
		rs, clients := app.DropinOn(t, nodes, app.AllReplaced)
		m := rs.NewMutex("lock", app.LongTimeoutDropin)
		start := time.Now()
		suite.Must(t, m.Lock())
		expect.Eventually(t, "the last server to refuse the lock", func() bool {
			statistics, err := last.Info("commandstats")
			return err == nil && !strings.HasPrefix(statistics["cmdstat_set"], "calls=1,")
		})
		admin.Do(t, last, "DEL", "lock")
		if time.Since(start) >= firstTopUp { // Close would not repeat an attempt that is under way, and has found the other key
			t.Log("the machine is so busy that the key may arrive before Close")
			expect.Held(t, nodes, "lock", m.Value())
		}

		suite.Must(t, rs.Redlatch().Close(suite.Context(t)))
		for _, client := range clients {
			client.Close()
		}
		if got, err := redis.String(last.Do("GET", "lock")); got != m.Value() {
			t.Errorf("the last server: got %q, %v, want %q", got, err, m.Value())
		}
		admin.Do(t, nodes[0], "FLUSHALL")
		err := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout).TryLock(suite.Context(t))
		expect.Taken(t, "TryLock", err, len(nodes))
	})
}
