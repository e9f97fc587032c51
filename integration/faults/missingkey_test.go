package integration

import (
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/servers"
)

// A program exits with a lock that the last server has missed. After Close, the lock outlasts one server's loss of data.
func TestCloseSetsTheMissingKey(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		last := nodes[2]
		do(t, last, "SET", "lock", "a key of an earlier holder")
		rs, clients := dropinOn(t, nodes, allReplaced)
		m := rs.NewMutex("lock", longTimeoutDropin)
		must(t, m.Lock())
		eventually(t, "the last server to refuse the lock", func() bool {
			statistics, err := last.Info("commandstats")
			return err == nil && !strings.HasPrefix(statistics["cmdstat_set"], "calls=1,")
		})
		do(t, last, "DEL", "lock")

		must(t, rs.Redlatch().Close(testContext(t)))
		for _, client := range clients {
			client.Close()
		}
		if got, err := redis.String(last.Do("GET", "lock")); got != m.Value() {
			t.Errorf("the last server: got %q, %v, want %q", got, err, m.Value())
		}
		do(t, nodes[0], "FLUSHALL")
		err := locker(t, nodes).NewMutex("lock", longTimeout).TryLock(testContext(t))
		wantTaken(t, "TryLock", err, len(nodes))
	})
}
