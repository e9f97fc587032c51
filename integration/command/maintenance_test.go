package command

import (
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

// A service follows docs/redlock.md from a, b and c to a, b and d. Only a and c have a minimum hold. No two clients hold a
// lock at the same time, no holder loses its lock, and the fencing tokens rise.
func TestReplacementInGuide(t *testing.T) {
	for _, state := range suite.UnlessShort([]string{"dead", "healthy"}, "dead") {
		t.Run(state, func(t *testing.T) {
			suite.OnNodesOf(t, suite.OldestAndNewest[1:], []int{4}, func(t *testing.T, nodes []*servers.Server) {
				move := moveInGuide(t, "Replacing a server", "if c is "+state, nodes)
				old, b, c := nodes[:3], nodes[1], nodes[2]
				s := newMovingService(t, nodes)
				s.rollOut(settingOf(old))
				s.retain(old)
				admin.Do(t, b, "DEL", retainedLock)
				if state == "dead" {
					s.kill(c, old)
					s.nodes = slices.Delete(slices.Clone(nodes), 2, 3)
				}

				s.repeatUntil(move.lastCheck, 1, "first roll out a,b,c,d") // the operator tries to skip the middle stage
				s.follow(move)

				s.stop()
				s.reports.verify(t)
				s.leaders.verify(t)
			})
		})
	}
}

// settingOf returns the setting of LOCK_SERVERS for the given servers.
func settingOf(nodes []*servers.Server) string {
	var urls []string
	for _, node := range nodes {
		urls = append(urls, "redis://"+node.Addr())
	}
	return "LOCK_SERVERS=" + strings.Join(urls, ",")
}

// An operator follows docs/redlock.md, and restarts each server without its data. A guarded lock stays held throughout, and
// the service keeps working.
func TestRestartsInGuide(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnNodesOf(t, suite.OldestAndNewest[1:], []int{3}, func(t *testing.T, nodes []*servers.Server) {
		// An hour never passes by itself, so the test decides when the guard ends, and when the holder renews.
		steps := commandsInGuide(t, "Restarting the servers", "", nodes)
		if len(steps) != 2 || !strings.Contains(steps[0], "--expiry 30 --restart-guard 30 ") || steps[1] != "sleep 30" {
			t.Fatalf("got the steps %q, want a check and a wait of one expiry", steps)
		}
		check := strings.ReplaceAll(steps[0], " 30 ", " 3600 ")
		guarded := app.Locker(t, nodes).With(app.LongTimeout, redlatch.WithExpiry(time.Hour), redlatch.WithRestartGuard(time.Hour))
		s := newMovingService(t, nodes)
		s.rollOut(settingOf(nodes))
		for _, server := range nodes {
			endGuardPause(t, server)
		}
		holder := guarded.NewMutex("app:import")
		app.LockOnAll(t, holder, nodes)

		for _, server := range nodes {
			s.repeatUntil(check, 0, "3 of 3 servers can vote")
			for range 3 { // the renewals of one expiry
				app.Extend(t, holder)
			}
			expect.Held(t, nodes, holder.Name(), holder.Value())

			s.kill(server, nodes)
			app.Extend(t, holder)
			suite.Must(t, server.Start())

			s.repeatUntil(check, 0, "2 of 3 servers can vote")
			app.Extend(t, holder)
			expect.ErrorIs(t, "a second client", guarded.NewMutex(holder.Name()).TryLock(suite.Context(t)), redlatch.ErrTaken)
			endGuardPause(t, server)
		}

		app.Unlock(t, holder)
		s.stop()
		s.reports.verify(t)
		s.leaders.verify(t)
	})
}

// endGuardPause starts the restart guard of a server, and makes it believe that the server has always kept its data.
func endGuardPause(t *testing.T, server *servers.Server) {
	app.Locker(t, []*servers.Server{server}).With(app.LongTimeout, redlatch.WithRestartGuard(time.Hour)).Check(suite.Context(t))
	const backdate = "redis.call('SET', KEYS[1], (string.gsub(redis.call('GET', KEYS[1]), '%d+$', '0')))"
	admin.Do(t, server, "EVAL", backdate, 1, admin.GuardKey)
}
