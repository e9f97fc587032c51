package guides

import (
	"strconv"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/recipes"
	"github.com/redlatch/redlatch/integration/servers"
)

// The pool of the README excludes another replica, and lets that replica subscribe to notifications.
func TestRedigoRecipe(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		newReplica := func() *redlatch.Locker {
			return app.ClosingLocker(t, recipes.SetUpRedigo(nodes[0].Addr()).With(app.LongTimeout))
		}
		first, second := newReplica().NewMutex("report"), newReplica().NewMutex("report")
		app.Lock(t, first)
		acquired := app.LockInBackground(t, second)
		expect.Eventually(t, "a subscription", func() bool {
			channels, _ := redis.Strings(nodes[0].Do("PUBSUB", "CHANNELS"))
			return len(channels) > 0
		})
		app.Unlock(t, first)
		suite.Must(t, <-acquired)
		app.Unlock(t, second)
	})
}

// A peak of calls waits for the connections of the pool. No call fails, and the pool opens no more than its limit.
func TestRedigoRecipeAtAPeak(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		connections := func() int {
			stats, err := nodes[0].Info("stats")
			suite.Must(t, err)
			n, err := strconv.Atoi(stats["total_connections_received"])
			suite.Must(t, err)
			return n
		}
		locker := app.ClosingLocker(t, recipes.SetUpRedigo(nodes[0].Addr()).With(app.LongTimeout))
		before := connections()
		suite.Must(t, suite.Concurrently(200, func(i int) error {
			return locker.Do(suite.Context(t), "order-"+strconv.Itoa(i), app.NoWork, redlatch.WithNoWait())
		}))
		const maxActive = 16
		if got := connections() - before; got > 2*maxActive { // the test's own commands connect too
			t.Errorf("got %d connections, want about %d at most", got, maxActive)
		}
	})
}
