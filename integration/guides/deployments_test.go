package guides

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	goredis8 "github.com/go-redis/redis/v8"
	goredis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
)

// The table "Tested deployments" in docs/operating.md is true for each client library, and for the user on that
// page. The test does not run twemproxy.
func TestDeployments(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s, cluster := g.Spare(t, 2), g.Cluster(t, 2)
		admin.SetUserInGuide(t, append(cluster, s...)...)
		sentinel := g.Sentinel(t, s[1], s[0])
		wantRow(t, "One server", app.PoolsOfUser(t, []string{s[0].Addr()}, ""))
		wantRow(t, "Sentinel", app.PoolsOfUser(t, []string{sentinel}, "mymaster"))
		wantRow(t, "TCP proxy", app.PoolsOfUser(t, []string{protocoltest.NewProxy(t, s[0].Addr()).Addr()}, ""))

		shards := map[string]string{"a": s[0].Addr(), "b": s[1].Addr()}
		ring9 := goredis9.NewRing(&goredis9.RingOptions{Addrs: shards, Username: "locks", Password: "password"})
		app.CloseAfter(t, ring9)
		ring8 := goredis8.NewRing(&goredis8.RingOptions{Addrs: shards, Username: "locks", Password: "password"})
		app.CloseAfter(t, ring8)
		rings := map[string]pool.Pool{"go-redis 9": goredis.NewPool(ring9), "go-redis 8": app.NodeOf(dropingoredis8.NewPool(ring8))}
		clusters := app.PoolsOfUser(t, []string{cluster[0].Addr(), cluster[1].Addr()}, "")
		if !s[0].Redis60() { // go-redis 8 cannot find the server of a key from the replies of newer servers
			delete(rings, "go-redis 8")
			delete(clusters, "go-redis 8")
		}
		wantRow(t, "Redis Cluster", clusters)
		wantRow(t, "`redis.Ring`", rings)

		admin.SetUser(t, s[1], "locks", "-info")
		wantRow(t, "Scripts without `INFO`", app.PoolsOfUser(t, []string{s[1].Addr()}, ""))
		admin.SetUser(t, s[1], "locks", "+info", "-time")
		wantRow(t, "Scripts without `TIME`", app.PoolsOfUser(t, []string{s[1].Addr()}, ""))
	})
}

// A deploymentRow contains the first word of each answer in a row of docs/operating.md, such as "yes".
type deploymentRow struct{ lock, notifications, tokens, pause, guard, delay check.AbilityState }

// rowInGuide returns the row whose title begins with the given text. The row applies to names without a hash tag. The
// second result is the answer for the restart guard with the hash tag {redlatch}.
func rowInGuide(t *testing.T, title string) (deploymentRow, check.AbilityState) {
	text, err := os.ReadFile("../../docs/operating.md")
	suite.Must(t, err)
	_, section, _ := strings.Cut(string(text), "\n### Tested deployments\n")
	section, _, _ = strings.Cut(section, "\n#")
	_, row, found := strings.Cut(section, "\n| "+title)
	if !found {
		t.Fatalf("docs/operating.md has no row %s among the tested deployments", title)
	}
	cells := strings.Split(row, "|")
	answer := func(i int) check.AbilityState {
		return check.AbilityState(strings.Trim(strings.Fields(cells[i])[0], "*,"))
	}
	untagged := deploymentRow{answer(1), answer(2), answer(3), answer(4), answer(5), answer(6)}
	if strings.Contains(cells[5], "{redlatch}") {
		untagged.guard = check.AbilityNo
	}
	return untagged, answer(5)
}

// wantRow compares a row of the guide with the report of Check and with the results of lock calls.
func wantRow(t *testing.T, title string, pools map[string]pool.Pool) {
	for driver, p := range pools {
		t.Run(title+"/"+driver, func(t *testing.T) {
			want, taggedGuard := rowInGuide(t, title)
			if driver == "go-redis 8" {
				want.notifications = check.AbilityNo
			}
			l := app.ClosingLocker(t, redlatch.New(p)).With(app.LongTimeout)
			r := l.Check(t.Context(), "nightly-*")
			n := r.Nodes[0]
			got := deploymentRow{n.Locks.State, n.Notifications.State, n.Fences.State, pauseIn(n), n.Guard.State, tryStartDelay(t, l)}
			if r.Err() != nil && got.lock == check.AbilityYes {
				got.lock = "unsafe"
			}
			if got != want {
				t.Errorf("got %+v, want %+v:\n%v", got, want, r)
			}
			wantHandoff(t, l, "nightly-{a}") // in a Redis Cluster, the two names are on different servers
			wantHandoff(t, l, "nightly-{b}")
			wantOption(t, l.With(redlatch.WithFence()), want.tokens, nil)
			wantOption(t, l.With(redlatch.WithRestartGuard(time.Hour)), want.guard, pool.ErrQuarantined)
			tagged := l.With(redlatch.WithPrefix("nightly-{redlatch}:"), redlatch.WithRestartGuard(time.Hour))
			wantOption(t, tagged, taggedGuard, pool.ErrQuarantined)
		})
	}
}

// pauseIn reports whether a check has found the default pause on a node.
func pauseIn(n check.NodeReport) check.AbilityState {
	switch n.Protection.Kind {
	case check.ProtectionPause:
		return check.AbilityYes
	case check.ProtectionNone:
		return check.AbilityNo
	}
	return check.AbilityUnknown
}

// tryStartDelay reports whether a call acquires its lock and begins the start delay, or returns ErrConfig.
func tryStartDelay(t *testing.T, l *redlatch.Locker) check.AbilityState {
	t.Helper()
	ctx, cancel := context.WithCancel(suite.Context(t))
	defer cancel()
	cancelDelay := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if e.Kind == redlatch.Delaying {
			cancel()
		}
	})
	err := l.Do(ctx, "nightly-delayed", app.NoWork, redlatch.WithStartDelay(time.Hour), cancelDelay)
	switch {
	case errors.Is(err, context.Canceled):
		return check.AbilityYes
	case errors.Is(err, redlatch.ErrConfig):
		return check.AbilityNo
	}
	t.Errorf("Do with a start delay: got %v, want the delay or ErrConfig", err)
	return check.AbilityUnknown
}

// wantHandoff checks that a second client waits for a lock, and acquires the lock after its release.
func wantHandoff(t *testing.T, l *redlatch.Locker, name string) {
	t.Helper()
	hook, waits := app.WaitingHook()
	first, second := l.NewMutex(name), l.NewMutex(name, hook)
	app.Lock(t, first)
	done := app.LockInBackground(t, second)
	select {
	case <-waits:
	case err := <-done:
		t.Fatalf("Lock of a held lock: got %v, want it to wait", err)
	}
	app.Extend(t, first)
	app.Unlock(t, first)
	suite.Must(t, <-done)
	app.Unlock(t, second)
}

// wantOption checks that Check and TryLock both return ErrConfig if the options of l do not work. If the options work,
// TryLock must return want.
func wantOption(t *testing.T, l *redlatch.Locker, works check.AbilityState, want error) {
	t.Helper()
	if works == check.AbilityNo {
		want = redlatch.ErrConfig
	}
	if err := l.Check(t.Context(), "nightly-*").Err(); errors.Is(err, redlatch.ErrConfig) != (works == check.AbilityNo) {
		t.Errorf("Check: got %v for an option that works: %s", err, works)
	}
	m := l.NewMutex("nightly-report")
	err := m.TryLock(suite.Context(t))
	if !errors.Is(err, want) {
		t.Errorf("TryLock: got %v, want %v", err, want)
	}
	if err == nil {
		app.Unlock(t, m)
	}
}
