package integration

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	goredis8 "github.com/go-redis/redis/v8"
	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/pooltest"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
)

// The table "Deployments that were run" in docs/operating.md is true for each client library, and for the user on that
// page. The test does not run twemproxy.
func TestDeployments(t *testing.T) {
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		s, cluster := g.Spare(t, 2), g.Cluster(t, 2)
		setUserInGuide(t, append(cluster, s...)...)
		sentinel, err := s[1].Sentinel(s[0])
		must(t, err)
		wantRow(t, "One server", poolsOfUser(t, []string{s[0].Addr()}, ""))
		wantRow(t, "Sentinel", poolsOfUser(t, []string{sentinel}, "mymaster"))
		wantRow(t, "TCP proxy", poolsOfUser(t, []string{pooltest.NewProxy(t, s[0].Addr()).Addr()}, ""))

		shards := map[string]string{"a": s[0].Addr(), "b": s[1].Addr()}
		ring9 := goredis9.NewRing(&goredis9.RingOptions{Addrs: shards, Username: "locks", Password: "password"})
		closeAfter(t, ring9)
		ring8 := goredis8.NewRing(&goredis8.RingOptions{Addrs: shards, Username: "locks", Password: "password"})
		closeAfter(t, ring8)
		rings := map[string]pool.Pool{"go-redis 9": goredis.NewPool(ring9), "go-redis 8": nodeOf(dropingoredis8.NewPool(ring8))}
		clusters := poolsOfUser(t, []string{cluster[0].Addr(), cluster[1].Addr()}, "")
		if !s[0].Redis60() { // go-redis 8 cannot find the server of a key from the replies of newer servers
			delete(rings, "go-redis 8")
			delete(clusters, "go-redis 8")
		}
		wantRow(t, "Redis Cluster", clusters)
		wantRow(t, "`redis.Ring`", rings)

		setUser(t, s[1], "locks", "-info")
		wantRow(t, "Scripts without `INFO`", poolsOfUser(t, []string{s[1].Addr()}, ""))
		setUser(t, s[1], "locks", "+info", "-time")
		wantRow(t, "Scripts without `TIME`", poolsOfUser(t, []string{s[1].Addr()}, ""))
	})
}

// poolsOfUser returns a pool of the user "locks" for each client library. Several addresses are a Redis Cluster. If
// master is not empty, the address is that of a Sentinel.
func poolsOfUser(t *testing.T, addrs []string, master string) map[string]pool.Pool {
	t.Helper()
	const user, password = "locks", "password"
	v9 := goredis9.NewUniversalClient(&goredis9.UniversalOptions{Addrs: addrs, MasterName: master, Username: user, Password: password, ReadTimeout: testTimeout})
	closeAfter(t, v9)
	v8 := goredis8.NewUniversalClient(&goredis8.UniversalOptions{Addrs: addrs, MasterName: master, Username: user, Password: password, ReadTimeout: testTimeout})
	closeAfter(t, v8)
	r := newRueidis(t, rueidisclient.ClientOption{InitAddress: addrs, Sentinel: rueidisclient.SentinelOption{MasterSet: master}, Username: user, Password: password})
	v := newValkey(t, valkey.ClientOption{InitAddress: addrs, Sentinel: valkey.SentinelOption{MasterSet: master}, Username: user, Password: password})
	pools := map[string]pool.Pool{
		"go-redis 9": goredis.NewPool(v9), "go-redis 8": nodeOf(dropingoredis8.NewPool(v8)),
		"rueidis": rueidis.NewPool(r), "valkey-go": valkeygo.NewPool(v),
	}
	if len(addrs) > 1 {
		return pools // redigo has no cluster client
	}
	addr := addrs[0]
	if master != "" { // redigo leaves it to the program to ask the Sentinel
		sentinel := goredis9.NewSentinelClient(&goredis9.Options{Addr: addr})
		defer sentinel.Close()
		found, err := sentinel.GetMasterAddrByName(t.Context(), master).Result()
		must(t, err)
		addr = net.JoinHostPort(found[0], found[1])
	}
	pools["redigo"] = redigo.NewPool(closing(t, &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) {
		return redis.Dial("tcp", addr, redis.DialUsername(user), redis.DialPassword(password))
	}}))
	return pools
}

// A deploymentRow contains the first word of each answer in a row of docs/operating.md, such as "yes".
type deploymentRow struct{ lock, notifications, tokens, guard, delay check.AbilityState }

// rowInGuide returns the row whose title begins with the given text. The row applies to names without a hash tag. The
// second result is the answer for the restart guard with the hash tag {redlatch}.
func rowInGuide(t *testing.T, title string) (deploymentRow, check.AbilityState) {
	text, err := os.ReadFile("../docs/operating.md")
	must(t, err)
	_, section, _ := strings.Cut(string(text), "\n### Deployments that were run\n")
	section, _, _ = strings.Cut(section, "\n#")
	_, row, found := strings.Cut(section, "\n| "+title)
	if !found {
		t.Fatalf("docs/operating.md has no row %s among the deployments that were run", title)
	}
	cells := strings.Split(row, "|")
	answer := func(i int) check.AbilityState {
		return check.AbilityState(strings.Trim(strings.Fields(cells[i])[0], "*,"))
	}
	untagged := deploymentRow{answer(1), answer(2), answer(3), answer(4), answer(5)}
	if strings.Contains(cells[4], "{redlatch}") {
		untagged.guard = check.AbilityNo
	}
	return untagged, answer(4)
}

// wantRow compares a row of the guide with the report of Check and with the results of lock calls.
func wantRow(t *testing.T, title string, pools map[string]pool.Pool) {
	for driver, p := range pools {
		t.Run(title+"/"+driver, func(t *testing.T) {
			want, taggedGuard := rowInGuide(t, title)
			if driver == "go-redis 8" {
				want.notifications = check.AbilityNo
			}
			l := closingLocker(t, redlatch.New(p)).With(longTimeout)
			r := l.Check(t.Context(), "nightly-*")
			got := deploymentRow{r.Nodes[0].Locks.State, r.Nodes[0].Notifications.State, r.Nodes[0].Fences.State, r.Nodes[0].Guard.State, tryStartDelay(t, l)}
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

// tryStartDelay reports whether a call acquires its lock and begins the start delay, or returns ErrConfig.
func tryStartDelay(t *testing.T, l *redlatch.Locker) check.AbilityState {
	t.Helper()
	ctx, cancel := context.WithCancel(testContext(t))
	defer cancel()
	cancelDelay := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if e.Kind == redlatch.Delaying {
			cancel()
		}
	})
	err := l.Do(ctx, "nightly-delayed", noWork, redlatch.WithStartDelay(time.Hour), cancelDelay)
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
	hook, waits := waitingHook()
	first, second := l.NewMutex(name), l.NewMutex(name, hook)
	lock(t, first)
	done := lockInBackground(t, second)
	select {
	case <-waits:
	case err := <-done:
		t.Fatalf("Lock of a held lock: got %v, want it to wait", err)
	}
	extend(t, first)
	unlock(t, first)
	must(t, <-done)
	unlock(t, second)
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
	err := m.TryLock(testContext(t))
	if !errors.Is(err, want) {
		t.Errorf("TryLock: got %v, want %v", err, want)
	}
	if err == nil {
		unlock(t, m)
	}
}
