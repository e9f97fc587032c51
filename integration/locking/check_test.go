package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
	"github.com/redlatch/redlatch/pool/redigo"
)

func TestRegistrar(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		p := pools(t, nodes)[0].(pool.Registrar)
		pooltest.RunRegistrar(t, p)
		do(t, nodes[0], "FLUSHALL")
		pooltest.RunRegistrarKnown(t, p)
	})
}

// userPool creates a user with the given ACL rules on s, and returns a pool that connects as this user.
func userPool(t *testing.T, s *servers.Server, user string, rules ...any) pool.Pool {
	t.Helper()
	setUser(t, s, user, append([]any{"reset", "on", "nopass", "~*", "&*"}, rules...)...)
	return redigo.NewPool(closing(t, &redis.Pool{
		MaxIdle: 10,
		Dial: func() (redis.Conn, error) {
			return redis.Dial("tcp", s.Addr(), redis.DialUsername(user), redis.DialPassword("any"))
		},
	}))
}

// wantFindings checks that the report contains the wanted findings. Each string in want consists of a severity, a
// space, and a part of the finding's text.
func wantFindings(t *testing.T, r check.Report, want ...string) {
	t.Helper()
	for _, w := range want {
		severity, words, _ := strings.Cut(w, " ")
		found := false
		for _, f := range r.Findings {
			found = found || string(f.Severity) == severity && strings.Contains(f.Text, words)
		}
		if !found {
			t.Errorf("the report has no %s that contains %q", severity, words)
		}
	}
	if t.Failed() {
		t.Logf("the report:\n%v", r)
	}
}

// Check reports the state of healthy servers. Check changes no data on the servers, even while one client holds a lock
// and another client waits for it.
func TestCheck(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := locker(t, nodes)
		m, next := l.NewMutex("lock", longTimeout, redlatch.WithFence()), l.NewMutex("lock", longTimeout)
		lock(t, m)
		held(t, nodes, "lock", m.Value())
		done := lockInBackground(t, next)
		waitForQueue(t, nodes, 1, true)
		before := dump(t, nodes)

		r := l.With(longTimeout).Check(context.Background(), "lock", "lock*", "other")
		if after := dump(t, nodes); after != before {
			t.Errorf("the check has changed\n%s\nto\n%s", before, after)
		}
		if err := r.Err(); err != nil {
			t.Error(err)
		}
		for i, n := range r.Nodes {
			serverInfo := info(t, nodes[i], "server")
			version := serverInfo["redis_version"]
			if v := serverInfo["valkey_version"]; v != "" {
				version = v
			}
			for what, ok := range map[string]bool{
				"run id": n.RunID == serverInfo["run_id"], "version": n.Version == version && n.Server != "", "role": n.Role == "master", "mode": n.Mode == "standalone",
				"log": n.Persistence.Log == "no", "snapshots": n.Persistence.Snapshots == "no",
				"memory": n.Memory.Max == 0 && n.Memory.Used > 0 && n.Memory.Policy == "noeviction", "replicas": n.Replicas == 0,
				"clock": n.Clock != nil && n.Clock.Offset.Abs() < testTimeout, "round trip": n.RoundTrip > 0, "uptime": n.Uptime >= 0,
				"abilities": workingFeatures(n) == "locks, queue, notifications, fences, guard, registrations",
			} {
				if !ok {
					t.Errorf("node #%d: unexpected %s: %+v", i, what, n)
				}
			}
		}
		wantFindings(t, r, "warning stores nothing on disk")
		text, err := json.Marshal(r)
		var decoded check.Report
		if err == nil {
			err = json.Unmarshal(text, &decoded)
		}
		if err != nil || decoded.String() != r.String() {
			t.Errorf("the JSON form of the report cannot be read back: %s, %v", text, err)
		}
		unlock(t, m)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		unlock(t, next)
	})
}

// dump describes the keys that keysOf finds on the servers. This excludes the keys in which clients register their
// configurations, because clients can change those keys at any time.
func dump(t *testing.T, nodes []*servers.Server) string {
	t.Helper()
	var all []string
	for i, s := range nodes {
		names, err := keysOf(s)
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(names)
		for _, name := range names {
			all = append(all, fmt.Sprintf("#%d %s %x", i, name, do(t, s, "DUMP", name)))
		}
		all = append(all, fmt.Sprintf("#%d the record of the guard: %v", i, do(t, s, "GET", "{redlatch}:guard")))
	}
	return strings.Join(all, "\n")
}

// workingFeatures lists the features that work on a node.
func workingFeatures(n check.NodeReport) string {
	var all []string
	for _, a := range []struct {
		name string
		check.Ability
	}{{"locks", n.Locks}, {"queue", n.Queue}, {"notifications", n.Notifications}, {"fences", n.Fences}, {"guard", n.Guard}, {"registrations", n.Registrations}} {
		if a.State == check.AbilityYes {
			all = append(all, a.name)
		}
	}
	return strings.Join(all, ", ")
}

// If a Redis user has limited permissions, Check reports which features this user can use for the given locks.
func TestCheckOfLimitedUsers(t *testing.T) {
	limited := []any{"resetkeys", "~app:*", "~{redlatch}:*", "+@string", "+@sortedset", "+@pubsub", "+eval", "+evalsha", "+del", "+pexpire", "+pttl"}
	recommended := append(slices.Clip(limited), "+time", "+info")
	tests := []struct {
		name     string
		rules    []any
		locks    []string
		features string
		want     []string
	}{
		{"all permissions for a prefix", recommended, []string{"app:*", "app:x"}, "locks, queue, notifications, fences, guard, registrations", nil},
		{"a lock outside the prefix", recommended, []string{"app:*", "other"}, "notifications, guard, registrations",
			[]string{`error clients cannot use the lock "other": NOPERM`}},
		{"no lock is named", recommended, nil, "notifications, guard, registrations", []string{"warning this user may not use every name (NOPERM"}},
		{"no INFO and TIME", limited, []string{"app:*"}, "locks, notifications",
			[]string{"note cannot read the server's INFO", "note issues no fencing tokens", "note no wait queue", "note does not list the configurations"}},
		{"no channels", append(slices.Clip(recommended), "resetchannels"), []string{"app:*"}, "locks, queue, fences, guard, registrations",
			[]string{"note cannot notify waiting clients: NOPERM"}},
		{"no scripts", []any{"+@all", "-eval", "-evalsha"}, []string{"app:*"}, "notifications", []string{`error clients cannot use locks named "app:*": NOPERM`}},
		{"no DEL", []any{"+@all", "-del"}, []string{"app:*"}, "notifications, registrations", []string{"error may not run DEL"}},
	}
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		for _, test := range tests {
			if !enforces(nodes[0], test.rules) {
				continue
			}
			l := redlatch.New(userPool(t, nodes[0], "limited", test.rules...))
			r := l.With(longTimeout).Check(context.Background(), test.locks...)
			fails := slices.ContainsFunc(test.want, func(w string) bool { return strings.HasPrefix(w, "error") })
			if got := workingFeatures(r.Nodes[0]); got != test.features || (r.Err() != nil) != fails {
				t.Errorf("%s: got the working features %s, want %s:\n%v", test.name, got, test.features, r)
			}
			wantFindings(t, r, test.want...)
		}
	})
}

// A client without Redis Cluster support can use only locks whose keys are on the server it connects to.
func TestCheckOfPlainClientOfCluster(t *testing.T) {
	skipIfShort(t)
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		a := g.Cluster(t, 2)[0]
		const here, there = "b", "a" // the hash slots of these names are 3300 and 15495
		l := locker(t, []*servers.Server{a}).With(longTimeout)
		for _, names := range [][]string{nil, {"app:*"}, {here, there}} {
			r := l.Check(context.Background(), names...)
			wantFindings(t, r, "error use a cluster client")
			if !strings.HasPrefix(r.Conclusion, "Clients cannot acquire") {
				t.Errorf("%q: got the conclusion %s, want that clients cannot acquire locks", names, r.Conclusion)
			}
		}
		r := l.Check(context.Background(), here)
		wantFindings(t, r, "warning only until the Redis Cluster moves it")
		if r.Err() != nil {
			t.Error(r.Err())
		}
	})
}

// Check reports a server that the configuration lists twice, with two different addresses. It also reports servers that
// are down.
func TestCheckOfInvalidConfigurations(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		localhost := strings.Replace(nodes[1].Addr(), "127.0.0.1", "localhost", 1)
		duplicate := redigo.NewPool(closing(t, &redis.Pool{Dial: func() (redis.Conn, error) { return redis.Dial("tcp", localhost) }}))
		p := pools(t, nodes)
		r := redlatch.New(p[0], p[1], duplicate).With(longTimeout).Check(context.Background())
		wantFindings(t, r, "error same server as #1")
		if r.Err() == nil {
			t.Error("got no error for a server that is listed twice")
		}

		all(t, nodes[2:], killed.begin)
		r = redlatch.New(p...).With(longTimeout).Check(context.Background())
		wantFindings(t, r, "warning does not answer")
		if !strings.Contains(r.Conclusion, "2 of 3") || r.Err() != nil {
			t.Errorf("with one of three servers down, want no error, and 2 of 3 in the conclusion:\n%v", r)
		}
		all(t, nodes[1:2], killed.begin)
		r = redlatch.New(p...).With(longTimeout).Check(context.Background())
		wantFindings(t, r, "error does not answer")
		t.Logf("\n%v", r)
	})
}

// Check reports a problem for each of these servers: a replica whose master is also in the configuration, a server of a
// Redis Cluster, and a server that hangs.
func TestCheckOfDependentServers(t *testing.T) {
	skipIfShort(t)
	onImages(t, images[len(images)-1:], func(t *testing.T, g *servers.Group) {
		nodes := append(g.Spare(t, 3), g.Cluster(t, 1)...)
		must(t, nodes[1].Follow(nodes[0]))
		l := locker(t, nodes)
		must(t, nodes[2].Pause())
		r := l.With(shortTimeout, redlatch.WithRestartGuard(time.Minute)).Check(context.Background())
		t.Logf("\n%v", r)
		wantFindings(t, r, "error a master and its replica", "error this server is a replica", "error no answer within", "error requires the hash tag {redlatch}", "warning this is a Redis Cluster")
		// Even the healthy master does not count, because the restart guard does not let it grant locks yet.
		if !strings.Contains(r.Conclusion, "0 of 4 servers can vote, which is not a quorum") {
			t.Error(r.Conclusion)
		}
	})
}

// Check reads the settings for failovers if the user may read them. Its warning about a single replica comes true, except
// that Redis 6.0 lets scripts write without replicas.
func TestCheckOfMasterWithOneReplica(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 2)
		must(t, s[1].Follow(s[0]))
		all(t, s, command("CONFIG", "SET", "min-replicas-max-lag", 100))
		all(t, s, command("CONFIG", "SET", "min-replicas-to-write", 1))
		eventually(t, "the master accepts writes", func() bool { return command("DEL", "lock")(s[0]) == nil })
		setUserInGuide(t, s[0])
		report := func(l *redlatch.Locker) check.Report {
			return closingLocker(t, l).With(longTimeout, redlatch.WithRestartGuard(2*time.Minute)).Check(t.Context(), "nightly-*")
		}
		if s[0].Redis60() {
			wantFindings(t, report(locker(t, s[:1])), "warning scripts can ignore min-replicas-to-write")
			must(t, s[1].Promote())
			lock(t, locker(t, s[1:]).NewMutex("lock", longTimeout, redlatch.WithFence()))
			return
		}
		wantFindings(t, report(locker(t, s[:1])), "warning use WithStartDelay(2m42s)", "warning WithRestartGuard(1m39s) or longer after you set min-replicas-max-lag to 37", "warning all locking stops")
		wantFindings(t, report(userLocker(t, s[0], "locks")), "warning cannot read min-replicas-to-write", "note cannot read whether it saves snapshots")

		must(t, s[1].Promote())
		wantFindings(t, report(locker(t, s[1:])), "error connect the replicas that min-replicas-to-write requires")
	})
}
