package faults

import (
	"context"
	"testing"
	"time"

	redsyncgoredis9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	goredis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/owner"
	dropin "github.com/redlatch/redlatch/redsync"
)

// jobDrivers returns a function that opens a Locker for each driver, and for the pools of redsync, which tell less about a key.
func jobDrivers() map[string]func(*testing.T, *servers.Server) *redlatch.Locker {
	all := map[string]func(*testing.T, *servers.Server) *redlatch.Locker{
		"redsync's redigo": func(t *testing.T, s *servers.Server) *redlatch.Locker {
			return dropin.New(redsyncredigo.NewPool(app.RedigoPool(t, s))).Redlatch()
		},
		"redsync's go-redis": func(t *testing.T, s *servers.Server) *redlatch.Locker {
			client := goredis9.NewClient(&goredis9.Options{Addr: s.Addr()})
			app.CloseAfter(t, client)
			return dropin.New(redsyncgoredis9.NewPool(client)).Redlatch()
		},
	}
	for name, open := range app.Drivers {
		all[name] = func(t *testing.T, s *servers.Server) *redlatch.Locker { return redlatch.New(open(t, s.Addr())) }
	}
	return all
}

// runsJob calls Once for a job that succeeds at once, and reports whether that call has run it.
func runsJob(t *testing.T, l *redlatch.Locker, name string, options ...redlatch.Option) bool {
	t.Helper()
	options = append(options, withPause(longPause))
	ran, err := l.Once(suite.Context(t), name, time.Hour, func(context.Context) error { return nil }, options...)
	suite.Must(t, err)
	return ran
}

func TestFinishedJobOutlastsARestart(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.Nodes(t, 1)
		for driver, open := range jobDrivers() {
			runsJob(t, abandoningLocker(t, open(t, nodes[0])), driver)
		}
		restart(t, nodes...)
		late := abandoningLocker(t, app.Locker(t, nodes))
		for driver := range jobDrivers() {
			expect.Eventually(t, "the job of "+driver, func() bool { return admin.Do(t, nodes[0], "EXISTS", driver) == int64(1) })
			if runsJob(t, late, driver) {
				t.Errorf("%s: the job has run again", driver)
			}
		}
	})
}

// The key of the previous tick waits only for its standbys. It would expire later than the call's limit.
func TestNewTickReplacesTheRetainedKey(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		for driver, open := range jobDrivers() {
			l := abandoningLocker(t, open(t, s))
			for name, option := range map[string]redlatch.Option{"plain": redlatch.WithOwner("web"), "fenced": redlatch.WithFence()} {
				if name == "fenced" && app.Drivers[driver] == nil { // the pools of redsync issue no tokens
					continue
				}
				name += " on " + driver
				admin.Do(t, s, "SET", name, owner.NewSource("web").Retained("", owner.MaxTail), "EX", 60)
				if !runsJob(t, l, name, option, redlatch.WithNoWait()) {
					t.Errorf("%s: the tick was skipped", name)
				}
			}
		}
	})
}
