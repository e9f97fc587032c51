package faults

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// Each client library sends 10,000 calls to a server of its own, which hangs. When the servers answer again, no key and
// no goroutine of redlatch is left, and the clients keep only the connections of their pools.
func TestManyCallsOnAHungServer(t *testing.T) {
	const (
		calls   = 10_000
		callers = 200
		patient = 20 // these callers wait until redlatch gives up, and the other callers have a short context
	)
	suite.NeedServers(t)
	suite.Engine.Lease(t, suite.OldestAndNewest[1]).NeedContainerIPs(t)
	libraries := suite.UnlessShort(app.SubscribingDrivers, "redigo", "go-redis 9")
	suite.OnNodesSequentially(t, []int{len(libraries)}, func(t *testing.T, nodes []*servers.Server) {
		var lockers []*redlatch.Locker
		for i, name := range libraries {
			// The clients avoid Docker's proxy, which would keep thousands of connections. The proxy could then run out of
			// file descriptors, or deliver requests long after the server has resumed.
			host, port, err := nodes[i].PeerAddr()
			suite.Must(t, err)
			// The keys outlast the test, unless they are released.
			l := redlatch.New(app.Drivers[name](t, net.JoinHostPort(host, port))).With(redlatch.WithExpiry(10 * time.Minute))
			first := l.NewMutex("first", app.LongTimeout)
			if err := first.TryLock(suite.Context(t)); err != nil { // loads the script, so that late acquires take effect
				t.Fatal(err)
			}
			app.Unlock(t, first)
			admin.Do(t, nodes[i], "CONFIG", "RESETSTAT")
			lockers = append(lockers, l)
		}
		goroutines, own := runtime.NumGoroutine(), len(ownGoroutines())
		admin.All(t, nodes, admin.Paused.Begin)
		err := suite.Concurrently(len(lockers)*(patient+callers), func(i int) error {
			l, caller := lockers[i%len(lockers)], i/len(lockers)
			n, limit := calls/callers, 50*time.Millisecond
			if caller < patient {
				n, limit = 1, suite.Timeout
			}
			for call := range n {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				err := l.NewMutex(fmt.Sprint("lock:", caller, ":", call)).TryLock(ctx)
				outlasted := caller < patient && ctx.Err() != nil
				if cancel(); err == nil || outlasted {
					return fmt.Errorf("%s: got %v, want an error of redlatch", libraries[i%len(lockers)], err)
				}
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
		admin.All(t, nodes, admin.Paused.End)

		defer func() {
			if t.Failed() {
				t.Log(strings.Join(ownGoroutines(), "\n\n"))
			}
		}()
		expect.Eventually(t, "no goroutine of redlatch", func() bool { return len(ownGoroutines()) <= own })
		expect.Eventually(t, "few goroutines", func() bool { return runtime.NumGoroutine() <= goroutines+expect.MaxGrowth })
		expect.NothingLeftForGood(t, nodes)
		if !slices.ContainsFunc(nodes, func(s *servers.Server) bool { return admin.Commands(t, s)["del"] > 0 }) {
			t.Error("no late acquire has set a key, so there was nothing to release")
		}
		for i, s := range nodes {
			most := map[string]int{"redigo": 10, "go-redis 9": 10 * runtime.GOMAXPROCS(0), "rueidis": 4, "valkey-go": 4}[libraries[i]]
			expect.Eventually(t, fmt.Sprintf("at most %d connections of %s", most, libraries[i]), func() bool {
				return admin.Connections(t, s)-1 <= most // one connection asks for the number
			})
			if err := lockers[i].Do(suite.Context(t), "last", func(context.Context) error { return nil }, app.LongTimeout); err != nil {
				t.Errorf("%s: %v", libraries[i], err)
			}
		}
	})
}

var ownFrame = regexp.MustCompile(`(?m)^github\.com/redlatch/redlatch(\.|/internal/|/pool[./])`)

// ownGoroutines returns the stacks of the goroutines that run code of redlatch.
func ownGoroutines() (stacks []string) {
	var profile strings.Builder
	pprof.Lookup("goroutine").WriteTo(&profile, 2)
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if ownFrame.MatchString(stack) {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}
