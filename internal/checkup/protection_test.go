package checkup_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/checkup"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// clusterServer returns a master of a Redis Cluster, which refuses the guard for locks in another slot than its record.
func clusterServer() *server {
	s := goodServer("c")
	s.facts.Mode = "cluster"
	s.refuse = refuses(refusal("CROSSSLOT no"), func(r protocol.Request) bool {
		return r.Guard > 0 && r.Name != "" && slot(r.Name) != slot("{redlatch}")
	})
	return s
}

func TestProtection(t *testing.T) {
	const s = time.Second
	changed := func(server *server, change func(*check.Inspection)) *server {
		change(&server.facts)
		return server
	}
	forgets := func(i *check.Inspection) { i.Persistence = check.Persistence{Log: "no", Snapshots: "no"} }
	hides := func(i *check.Inspection) { *i = check.Inspection{Replicas: -1} }
	replicated := func(toWrite int) *server {
		return changed(goodServer("a"), func(i *check.Inspection) {
			i.Replicas, i.MinReplicas = 2, &check.MinReplicas{ToWrite: toWrite, MaxLag: 10 * s}
		})
	}
	noGuard := func(server *server) *server {
		server.refuse = refuses(refusal("UNGUARDED no"), func(r protocol.Request) bool { return r.Guard > 0 })
		return server
	}
	volatile := changed(goodServer("a"), forgets)
	evicts := changed(goodServer("a"), func(i *check.Inspection) { i.Memory = check.Memory{Max: 100, Policy: "allkeys-lru"} })
	timesOut := func(d time.Duration) *server {
		return changed(clusterServer(), func(i *check.Inspection) { i.ClusterTimeout = d })
	}
	cluster, fastCluster, slowCluster := timesOut(15*s), timesOut(10*s), timesOut(time.Minute)
	const lowerLag = "use WithStartDelay(20s) or longer, or WithRestartGuard(13s) or longer after you set min-replicas-max-lag to 3"
	const lowerTimeout = "use WithStartDelay(16s) or longer, or WithRestartGuard(13s) or longer after you set cluster-node-timeout to 10000"
	const assumed = "cannot read cluster-node-timeout with CONFIG GET, and assumes 15s"
	const tagged = "app:{redlatch}:job"

	for _, test := range []struct {
		name         string
		pool         pool.Pool
		lock         string
		guard, delay time.Duration // the expiry is 8s
		warnings     []string      // a part of each warning
		note         string        // a part of one note
	}{
		{"no persistence", volatile, "job", 0, 0, []string{"use WithRestartGuard(8s)"}, "#choosing-a-protection"},
		{"no persistence, delay", volatile, "job", 0, 8 * s, nil, "the start delay prevents"},
		{"no persistence, no guard", noGuard(changed(goodServer("a"), forgets)), "job", 0, 0, []string{"use WithStartDelay(8s)"}, "#choosing-a-protection"},
		{"no INFO", noGuard(changed(goodServer("a"), hides)), "job", 0, 0, nil, "use WithStartDelay(20s) or longer if an old master stops within 12s"},
		{"no INFO, delay", noGuard(changed(goodServer("a"), hides)), "job", 0, 20 * s, nil, "the start delay prevents a second holder if"},
		{"eviction, guard", evicts, "job", time.Hour, 0, []string{"noeviction, and keep other data elsewhere; until then, use WithStartDelay(8s)"}, "#choosing-a-protection"},
		{"eviction, delay", evicts, "job", 0, 8 * s, nil, "the start delay prevents"},
		{"replicas, delay", replicated(1), "job", 0, 20 * s, nil, "the start delay prevents"},
		{"replicas, short delay", replicated(1), "job", 0, 19 * s, []string{"expire: use WithStartDelay(20s)"}, ""},
		{"replicas, short guard", replicated(1), "job", 8 * s, 0, []string{lowerLag}, ""},
		{"replicas, short guard and delay", replicated(1), "job", 8 * s, 20 * s, nil, "the start delay prevents"},
		{"replicas, no guard", noGuard(replicated(1)), "job", 0, 0, []string{"use WithStartDelay(20s)"}, ""},
		{"a cut-off master, delay", noGuard(replicated(0)), "job", 0, time.Hour, []string{"nor the start delay can prevent: set min-replicas-to-write 1"}, ""},
		{"cluster", cluster, "job", 0, 0, []string{lowerTimeout + ", with all locks on one shard: make {redlatch}"}, "#choosing-a-protection"},
		{"cluster, delay", cluster, "job", 0, 16 * s, nil, "the start delay prevents"},
		{"cluster without CONFIG, delay", timesOut(0), "job", 0, 16 * s, nil, assumed},
		{"cluster without CONFIG, short delay", timesOut(0), "job", 0, 15 * s, []string{"use WithStartDelay(16s) or longer if an old master stops within 7.5s"}, assumed},
		{"cluster, short delay", cluster, "job", 0, 15 * s, []string{"expire: use WithStartDelay(16s)"}, ""},
		{"cluster, long node timeout", slowCluster, "job", 0, 16 * s, []string{"cluster-node-timeout) and its locks to expire: use WithStartDelay(38s)"}, ""},
		{"cluster without INFO, no protection", changed(clusterServer(), hides), "job", 0, 0, []string{"use WithStartDelay(16s)"}, "lose locks, use WithStartDelay(16s)"},
		{"no INFO, delay without a margin", noGuard(changed(goodServer("a"), hides)), "job", 0, 8 * s, []string{"too short for an old master to stop"}, ""},
		{"no INFO, delay with a small margin", noGuard(changed(goodServer("a"), hides)), "job", 0, 19 * s, []string{"use WithStartDelay(20s)"}, ""},
		{"unknown replicas, guard", changed(goodServer("a"), func(i *check.Inspection) { i.Replicas = -1 }), "job", 20 * s, 0, []string{"min-replicas-max-lag to 3"}, ""},
		{"no INFO, delay with a margin", noGuard(changed(goodServer("a"), hides)), "job", 0, 20 * s, nil, "stops within 12s of the promotion"},
		{"replicas, a longer guard covers no more", replicated(1), "job", time.Minute, 0, []string{"stops within 5.3s: " + lowerLag}, ""},
		{"cluster without INFO", changed(clusterServer(), hides), "job", 0, 8 * s, []string{"expire: use WithStartDelay(16s)", "cannot read the server's INFO"}, assumed},
		{"cluster, tag", cluster, tagged, 0, 0, []string{lowerTimeout}, ""},
		{"cluster, tag, guard, default timeout", cluster, tagged, 16 * s, 0, []string{lowerTimeout}, ""},
		{"fast cluster, tag", fastCluster, tagged, 0, 0, []string{"locks; use WithRestartGuard(13s)"}, ""},
		{"fast cluster, tag, guard", fastCluster, tagged, 16 * s, 0, nil, "the restart guard prevents"},
		{"fast cluster, tag, short guard", fastCluster, tagged, 8 * s, 0, []string{"expire: use WithRestartGuard(13s)"}, ""},
		{"a known ring", knownRing{ring{volatile}}, "job", 0, 0, []string{"no option prevents"}, "the calls for its names fail"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := checkup.Run(t.Context(), checkup.Setup{
					Locks: []string{test.lock}, Pools: []pool.Pool{test.pool}, Rule: quorum.Majority(1), Names: make([][]string, 1),
					Expiry: 8 * s, Guard: test.guard, StartDelay: test.delay, NodeTimeout: s, Go: func(task func()) { go task() },
				})
				warnings := slices.DeleteFunc(findings(r), func(f string) bool { return !strings.HasPrefix(f, "warning") })
				noted := slices.ContainsFunc(findings(r), func(f string) bool { return strings.HasPrefix(f, "note") && strings.Contains(f, test.note) })
				if !slices.EqualFunc(warnings, test.warnings, strings.Contains) || !noted || r.Err() != nil {
					t.Errorf("got\n%v\nwant the warnings %q, the note %q and no error", r, test.warnings, test.note)
				}
			})
		})
	}
}

func TestGuardOnClusterDependsOnTheName(t *testing.T) {
	for _, test := range []struct {
		prefix  string
		names   []string
		refused []string // the locks that have an error
	}{
		{"", []string{"app:{redlatch}:job", "job{redlatch}", "app:{redlatch}*"}, nil},
		{"app:{redlatch}:", nil, nil},
		{"app:{redlatch}:", []string{"{user}", "a*"}, nil},
		{"", nil, []string{"locks"}},
		{"", []string{"a", "a{redlatch}", "b"}, []string{`the lock "a"`, `the lock "b"`}},
		{"", []string{"app:{redlatch*"}, []string{`locks named "app:{redlatch*"`}},
		{"{app}:", []string{"{redlatch}"}, []string{`the lock "{app}:{redlatch}"`}},
	} {
		synctest.Test(t, func(t *testing.T) {
			for _, p := range []pool.Pool{clusterServer(), wrapper{explaining{clusterServer()}}} {
				l := redlatch.New(p).With(redlatch.WithPrefix(test.prefix), redlatch.WithRestartGuard(time.Minute))
				defer l.Close(t.Context())
				r := l.Check(t.Context(), test.names...)
				failures := slices.DeleteFunc(findings(r), func(f string) bool { return !strings.HasPrefix(f, "error") })
				namesLock := func(f, lock string) bool { return strings.Contains(f, "does not work for "+lock+": ") }
				works := test.refused == nil
				if !slices.EqualFunc(failures, test.refused, namesLock) || errors.Is(r.Err(), redlatch.ErrConfig) == works || (r.Nodes[0].Guard.State == check.AbilityYes) != works {
					t.Errorf("%T, prefix %q, names %q: got\n%v\nwant errors for %q", p, test.prefix, test.names, r, test.refused)
				}
			}
		})
	}
}

// An explaining server words its refusals as a [protocol.Redis] does.
type explaining struct{ *server }

func (e explaining) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	a, err := e.server.Ask(ctx, req)
	if err != nil {
		return a, fmt.Errorf("%w: %w", protocol.ErrUnsupported, err)
	}
	return a, nil
}

// After a check, the Locker watches the guard of a Redis Cluster if at least one of the locks can use it.
func TestCheckOnClusterStartsTheWatcher(t *testing.T) {
	for names, want := range map[string]int32{"a{redlatch}": 4, "a{redlatch} b": 4, "b": 0} {
		synctest.Test(t, func(t *testing.T) {
			s := clusterServer()
			l := redlatch.New(s).With(redlatch.WithRestartGuard(time.Minute))
			defer l.Close(t.Context())
			var visits atomic.Int32
			refuse := s.refuse
			s.refuse = func(r protocol.Request) error {
				if r.Guard > 0 && r.Name == "" {
					visits.Add(1)
				}
				return refuse(r)
			}
			l.Check(t.Context(), strings.Fields(names)...)
			time.Sleep(2*time.Minute + time.Second)
			if got := visits.Load(); got != want {
				t.Errorf("%s: got %d visits, want %d", names, got, want)
			}
		})
	}
}
