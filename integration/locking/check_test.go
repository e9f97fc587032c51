package locking

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

func TestRegistrar(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		p := app.Pools(t, nodes)[0].(protocol.Registrar)
		protocoltest.RunRegistrar(t, p)
		admin.Do(t, nodes[0], "FLUSHALL")
		protocoltest.RunRegistrarKnown(t, p)
	})
}

// userPool creates a user with the given ACL rules on s, and returns a pool that connects as this user.
func userPool(t *testing.T, s *servers.Server, user string, rules ...any) pool.Pool {
	t.Helper()
	admin.SetUser(t, s, user, append([]any{"reset", "on", "nopass", "~*", "&*"}, rules...)...)
	return redigo.NewPool(app.Closing(t, &redis.Pool{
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
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		m, next := l.NewMutex("lock", app.LongTimeout, redlatch.WithFence()), l.NewMutex("lock", app.LongTimeout)
		app.Lock(t, m)
		expect.Held(t, nodes, "lock", m.Value())
		done := app.LockInBackground(t, next)
		waitForQueue(t, nodes, 1, true)
		before := dump(t, nodes)

		r := l.With(app.LongTimeout).Check(context.Background(), "lock", "lock*", "other")
		if after := dump(t, nodes); after != before {
			t.Errorf("the check has changed\n%s\nto\n%s", before, after)
		}
		if err := r.Err(); err != nil {
			t.Error(err)
		}
		for i, n := range r.Nodes {
			serverInfo := admin.Info(t, nodes[i], "server")
			version := serverInfo["redis_version"]
			if v := serverInfo["valkey_version"]; v != "" {
				version = v
			}
			for what, ok := range map[string]bool{
				"run id": n.RunID == serverInfo["run_id"], "version": n.Version == version && n.Server != "", "role": n.Role == "master", "mode": n.Mode == "standalone",
				"log": n.Persistence.Log == "no", "snapshots": n.Persistence.Snapshots == "no",
				"memory": n.Memory.Max == 0 && n.Memory.Used > 0 && n.Memory.Policy == "noeviction", "replicas": n.Replicas == 0,
				"clock": n.Clock != nil && n.Clock.Offset.Abs() < suite.Timeout, "round trip": n.RoundTrip > 0, "uptime": n.Uptime >= 0,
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
		app.Unlock(t, m)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		app.Unlock(t, next)
	})
}

// dump describes the keys that admin.KeysOf finds on the servers. This excludes the keys in which clients register their
// configurations, because clients can change those keys at any time.
func dump(t *testing.T, nodes []*servers.Server) string {
	t.Helper()
	var all []string
	for i, s := range nodes {
		names, err := admin.KeysOf(s)
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(names)
		for _, name := range names {
			all = append(all, fmt.Sprintf("#%d %s %x", i, name, admin.Do(t, s, "DUMP", name)))
		}
		all = append(all, fmt.Sprintf("#%d the record of the guard: %v", i, admin.Do(t, s, "GET", "{redlatch}:guard")))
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
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		for _, test := range tests {
			if !admin.Enforces(nodes[0], test.rules) {
				continue
			}
			l := redlatch.New(userPool(t, nodes[0], "limited", test.rules...))
			r := l.With(app.LongTimeout).Check(context.Background(), test.locks...)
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
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		a := g.Cluster(t, 2)[0]
		const here, there = "b", "a" // the hash slots of these names are 3300 and 15495
		l := app.Locker(t, []*servers.Server{a}).With(app.LongTimeout)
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
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		localhost := strings.Replace(nodes[1].Addr(), "127.0.0.1", "localhost", 1)
		duplicate := redigo.NewPool(app.Closing(t, &redis.Pool{Dial: func() (redis.Conn, error) { return redis.Dial("tcp", localhost) }}))
		p := app.Pools(t, nodes)
		r := redlatch.New(p[0], p[1], duplicate).With(app.LongTimeout).Check(context.Background())
		wantFindings(t, r, "error same server as #1")
		if r.Err() == nil {
			t.Error("got no error for a server that is listed twice")
		}

		admin.All(t, nodes[2:], admin.Killed.Begin)
		r = redlatch.New(p...).With(app.LongTimeout).Check(context.Background())
		wantFindings(t, r, "warning does not answer")
		if !strings.Contains(r.Conclusion, "2 of 3") || r.Err() != nil {
			t.Errorf("with one of three servers down, want no error, and 2 of 3 in the conclusion:\n%v", r)
		}
		admin.All(t, nodes[1:2], admin.Killed.Begin)
		r = redlatch.New(p...).With(app.LongTimeout).Check(context.Background())
		wantFindings(t, r, "error does not answer")
		t.Logf("\n%v", r)
	})
}

// Check reports a problem for each of these servers: a replica whose master is also in the configuration, a server of a
// Redis Cluster, and a server that hangs.
func TestCheckOfDependentServers(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.Images[len(suite.Images)-1:], func(t *testing.T, g *servers.Group) {
		nodes := append(g.Spare(t, 3), g.Cluster(t, 1)...)
		suite.Must(t, nodes[1].Follow(nodes[0]))
		l := app.Locker(t, nodes)
		suite.Must(t, nodes[2].Pause())
		r := l.With(app.ShortTimeout, redlatch.WithRestartGuard(time.Minute)).Check(context.Background())
		t.Logf("\n%v", r)
		wantFindings(t, r, "error a master and its replica", "error this server is a replica", "error no answer within", "error requires the hash tag {redlatch}", "warning this is a Redis Cluster")
		// Even the healthy master does not count, because the restart guard does not let it grant locks yet.
		if !strings.Contains(r.Conclusion, "0 of 4 servers can vote, which is not a quorum") {
			t.Error(r.Conclusion)
		}
	})
}

// Check reads the settings for failovers if the user may read them. Its warning about a single replica comes true, even
// on Redis 6.0, which lets scripts write without replicas.
func TestCheckOfMasterWithOneReplica(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 2)
		suite.Must(t, s[1].Follow(s[0]))
		admin.All(t, s, admin.Command("CONFIG", "SET", "min-replicas-max-lag", 100))
		admin.All(t, s, admin.Command("CONFIG", "SET", "min-replicas-to-write", 1))
		expect.Eventually(t, "the master accepts writes", func() bool { return admin.Command("DEL", "lock")(s[0]) == nil })
		admin.SetUserInGuide(t, s[0])
		report := func(l *redlatch.Locker) check.Report {
			return app.ClosingLocker(t, l).With(app.LongTimeout, redlatch.WithRestartGuard(2*time.Minute)).Check(t.Context(), "nightly-*")
		}
		if s[0].Redis60() {
			wantFindings(t, report(app.Locker(t, s[:1])), "warning scripts can ignore min-replicas-to-write")
			suite.Must(t, s[1].Promote())
			err := app.Locker(t, s[1:]).NewMutex("lock", app.LongTimeout, redlatch.WithFence()).TryLock(suite.Context(t))
			if !errors.Is(err, redlatch.ErrNoQuorum) || !strings.Contains(err.Error(), "NOREPLICAS") {
				t.Errorf("TryLock: got %v, want ErrNoQuorum because of NOREPLICAS", err)
			}
			return
		}
		wantFindings(t, report(app.Locker(t, s[:1])), "warning use WithStartDelay(2m42s)", "warning WithRestartGuard(1m39s) or longer after you set min-replicas-max-lag to 37", "warning all locking stops")
		wantFindings(t, report(app.UserLocker(t, s[0], "locks")), "warning cannot read min-replicas-to-write", "note cannot read whether it saves snapshots")

		suite.Must(t, s[1].Promote())
		wantFindings(t, report(app.Locker(t, s[1:])), "error connect the replicas that min-replicas-to-write requires")
	})
}

// Hooks and Check report a conflict if one client is two upgrade steps ahead of another. They report no conflict if the
// clients are only one step apart.
func TestConflictingConfigurationIsReported(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		var addresses []string
		for _, s := range nodes {
			addresses = append(addresses, s.Addr())
		}
		p := app.Pools(t, nodes)
		open := func(address string) pool.Pool { return p[slices.Index(addresses, address)] }
		var mu sync.Mutex
		conflicts := make(map[string][]string) // reported conflicts, by step; guarded by mu
		lockTwice := func(step string) *redlatch.Locker {
			t.Helper()
			l := app.StepLocker(step, addresses, open)
			hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				mu.Lock()
				defer mu.Unlock()
				if e.Kind == redlatch.ConfigurationConflict {
					conflicts[step] = append(conflicts[step], e.Err.Error())
				}
			})
			for minute := range 2 { // lock twice: a client with one server skips the conflict check the first time
				m := l.NewMutex("lock of "+step, app.LongTimeout, hook, locktest.OnMachine(machineAt(time.Duration(minute)*time.Minute)))
				app.Lock(t, m)
				app.Unlock(t, m)
			}
			if err := l.Close(suite.Context(t)); err != nil { // waits until l has finished registering its configuration
				t.Fatal(err)
			}
			return l
		}
		wantRelations := func(l *redlatch.Locker, want ...check.Relation) check.Report {
			t.Helper()
			r := l.With(app.LongTimeout).Check(context.Background())
			var got []check.Relation
			for _, c := range r.Others {
				got = append(got, c.Is)
			}
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("got configurations that are %v, want %v:\n%v", got, want, r)
			}
			return r
		}
		joint := lockTwice("1+3")
		lockTwice("1") // this client finds "1+3" registered on the server, so it registers its own configuration, too
		mu.Lock()
		if len(conflicts) != 0 {
			t.Errorf("with neighbouring steps only: got conflicts %q, want none", conflicts)
		}
		mu.Unlock()
		if r := wantRelations(joint, check.RelationCompatible, check.RelationSame); r.Err() != nil {
			t.Error(r.Err())
		}

		next := lockTwice("3")
		mu.Lock()
		if len(conflicts["3"]) != 1 || len(conflicts["1"])+len(conflicts["1+3"]) != 0 || !strings.Contains(conflicts["3"][0], "majority(#0), which does not exclude majority(#0,#1,#2)") {
			t.Errorf("got conflicts %q, want one, for step 3", conflicts)
		}
		mu.Unlock()
		r := wantRelations(next, check.RelationConflicting, check.RelationCompatible, check.RelationSame)
		wantFindings(t, r, "error clients use majority(#0)")
		if r.Err() == nil {
			t.Error("got no error for a conflicting configuration")
		}
		t.Logf("\n%v", r)
		wantRelations(app.StepLocker("1", addresses, open), check.RelationConflicting, check.RelationCompatible, check.RelationSame)
	})
}
