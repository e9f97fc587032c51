package integration

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// stepLocker returns the Locker for a step of an upgrade. The step "3" uses the first three nodes. The step "1+3" is a
// joint configuration: a lock needs both the first node and a quorum of the first three nodes.
func stepLocker(step string, addresses []string, open func(address string) pool.Pool) *redlatch.Locker {
	pools := make([]pool.Pool, len(addresses))
	first := func(number string) []pool.Pool {
		n, err := strconv.Atoi(number)
		if err != nil {
			panic(err) // a mistake in the test
		}
		for i := range n {
			if pools[i] == nil {
				pools[i] = open(addresses[i])
			}
		}
		return slices.Clone(pools[:n])
	}
	if old, next, joint := strings.Cut(step, "+"); joint {
		return redlatch.NewJoint(first(old), first(next))
	}
	return redlatch.New(first(step)...)
}

// Clients contend for a lock during an upgrade, which follows docs/redlock.md. At first, all clients use redsync on one
// node. One after the other, they change to redlatch on this node, later to three nodes, and finally to five nodes.
// Between these steps, the clients use joint configurations. No two clients hold the lock at the same time, and each
// client acquires the lock. Each fencing token is greater than the previous token.
func TestUpgradeFromRedsyncOnOneToFive(t *testing.T) {
	onNodesOf(t, images[len(images)-1:], []int{5}, func(t *testing.T, nodes []*servers.Server) {
		f := newFleet(t, nodes)
		f.turns = 2
		var names []string
		for range 3 {
			names = append(names, f.join("redsync/1"))
		}
		f.round()
		for _, step := range []string{"1", "1+3", "3", "3+5", "5"} {
			if step == "3" { // from now on, all processes hold the lock for longer
				f.startMeasuring()
			}
			for i := range names {
				names[i] = f.replace(names[i], "upgrade/"+step)
			}
		}
		names[0] = f.replace(names[0], "upgrade/3+5") // one client returns to the previous step
		t.Logf("a client held the lock for %.0f %% of %v; turns: %v", 100*f.heldShare(), time.Since(f.measuringSince).Round(time.Millisecond), f.checker.turns)
		f.stop()
		if f.fence == 0 {
			t.Error("got no fencing token")
		}
		eventually(t, "no lock on any node", func() bool {
			return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
				names, err := keysOf(s)
				return err != nil || slices.Contains(names, "lock")
			})
		})
	})
}

// Hooks and Check report a conflict if one client is two upgrade steps ahead of another. They report no conflict if the
// clients are only one step apart.
func TestConflictingConfigurationIsReported(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		var addresses []string
		for _, s := range nodes {
			addresses = append(addresses, s.Addr())
		}
		p := pools(t, nodes)
		open := func(address string) pool.Pool { return p[slices.Index(addresses, address)] }
		var mu sync.Mutex
		conflicts := make(map[string][]string) // reported conflicts, by step; guarded by mu
		lockTwice := func(step string) *redlatch.Locker {
			t.Helper()
			l := stepLocker(step, addresses, open)
			hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				mu.Lock()
				defer mu.Unlock()
				if e.Kind == redlatch.ConfigurationConflict {
					conflicts[step] = append(conflicts[step], e.Err.Error())
				}
			})
			for minute := range 2 { // lock twice: a client with one server skips the conflict check the first time
				m := l.NewMutex("lock of "+step, longTimeout, hook, locktest.OnMachine(machineAt(time.Duration(minute)*time.Minute)))
				lock(t, m)
				unlock(t, m)
			}
			if err := l.Close(testContext(t)); err != nil { // waits until l has finished registering its configuration
				t.Fatal(err)
			}
			return l
		}
		wantRelations := func(l *redlatch.Locker, want ...check.Relation) check.Report {
			t.Helper()
			r := l.With(longTimeout).Check(context.Background())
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
		wantRelations(stepLocker("1", addresses, open), check.RelationConflicting, check.RelationCompatible, check.RelationSame)
	})
}
