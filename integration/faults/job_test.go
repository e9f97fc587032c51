package faults

import (
	"context"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/owner"
)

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
		for driver, open := range app.Drivers {
			runsJob(t, abandoningLocker(t, redlatch.New(open(t, nodes[0].Addr()))), driver)
		}
		restart(t, nodes...)
		late := abandoningLocker(t, app.Locker(t, nodes))
		for driver := range app.Drivers {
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
		for driver, open := range app.Drivers {
			l := abandoningLocker(t, redlatch.New(open(t, s.Addr())))
			for name, option := range map[string]redlatch.Option{"plain": redlatch.WithOwner("web"), "fenced": redlatch.WithFence()} {
				name += " on " + driver
				admin.Do(t, s, "SET", name, owner.NewSource("web").Retained("", owner.MaxTail), "EX", 60)
				if !runsJob(t, l, name, option, redlatch.WithNoWait()) {
					t.Errorf("%s: the tick was skipped", name)
				}
			}
		}
	})
}
