package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// On a Redis Cluster, Check and the calls agree on the names that can use the restart guard. The report describes the
// master of the guard's record.
func TestCheckOfGuardOnCluster(t *testing.T) {
	skipIfShort(t)
	onImages(t, oneIfShort(t, oldestAndNewest), func(t *testing.T, g *servers.Group) {
		cluster := g.Cluster(t, 3)
		setUserInGuide(t, cluster...)
		var addrs []string
		var master *servers.Server
		for _, s := range cluster {
			setUser(t, s, "locks", "~*", "+config")
			addrs = append(addrs, s.Addr())
			if _, err := s.Do("GET", "{redlatch}:guard"); err == nil {
				master = s
			}
		}
		do(t, master, "CONFIG", "SET", "cluster-node-timeout", 44000)

		pools := poolsOfUser(t, addrs, "")
		if !master.Redis60() { // go-redis 8 cannot find the server of a key from the replies of newer servers
			delete(pools, "go-redis 8")
		}
		for driver, p := range pools {
			t.Run(driver, func(t *testing.T) { wantGuardByTag(t, p, master, "") })
		}
		for driver, p := range prefixHook(func(context.Context) string { return "tenant:" }).pools(t, addrs) {
			t.Run(driver+" with a prefix", func(t *testing.T) { wantGuardByTag(t, p, master, "tenant:") })
		}
		for driver, p := range prefixHook(func(context.Context) string { return "{tenant}:" }).pools(t, addrs) {
			t.Run(driver+" with a tag", func(t *testing.T) { wantCheckAgrees(t, guardedLocker(t, p), "job", "job", pool.ErrQuarantined) })
		}
	})
}

func guardedLocker(t *testing.T, p pool.Pool) *redlatch.Locker {
	return closingLocker(t, redlatch.New(p)).With(longTimeout, redlatch.WithRestartGuard(time.Hour))
}

// wantGuardByTag checks a pool whose client adds the given prefix to keys.
func wantGuardByTag(t *testing.T, p pool.Pool, master *servers.Server, added string) {
	l, record := guardedLocker(t, p), added+"{redlatch}:guard"
	do(t, master, "DEL", record)
	for pattern, name := range map[string]string{"job": "job", "app:*": "app:job", "app:{redlatch*": "app:{redlatch2}", "{app}{redlatch}": "{app}{redlatch}"} {
		wantCheckAgrees(t, l, pattern, name, redlatch.ErrConfig)
	}
	if do(t, master, "EXISTS", record) != int64(0) {
		t.Error("names without the tag have started the waiting period")
	}

	tagged := l.With(redlatch.WithPrefix("app:{redlatch}:"))
	reports := []check.Report{tagged.Check(t.Context()), l.Check(t.Context(), "job", "job{redlatch}")}
	if do(t, master, "EXISTS", record) != int64(1) {
		t.Error("Check has not started the waiting period")
	}
	for _, r := range reports {
		wantFindings(t, r, "error grants no locks yet")
		if n := r.Nodes[0]; n.RunID != info(t, master, "server")["run_id"] || n.ClusterTimeout != 44*time.Second {
			t.Errorf("got a report of another master, with the node timeout %v:\n%v", n.ClusterTimeout, r)
		}
	}
	wantCheckAgrees(t, tagged, "*", "job", pool.ErrQuarantined)
	wantCheckAgrees(t, l, "job{redlatch}", "job{redlatch}", pool.ErrQuarantined)

	do(t, master, "SET", record, agedRecord(fmt.Sprintf("%s", do(t, master, "GET", record))))
	wantCheckAgrees(t, tagged, "job", "job", nil)
	wantCheckAgrees(t, l, "job", "job", redlatch.ErrConfig) // although the guard has worked for this client
}

// agedRecord returns a record of the guard whose waiting period began long ago.
func agedRecord(record string) string { return record[:strings.LastIndex(record, " ")] + " 1" }

// wantCheckAgrees checks that a call with the name returns want, and that the check of the pattern predicts that.
func wantCheckAgrees(t *testing.T, l *redlatch.Locker, pattern, name string, want error) {
	t.Helper()
	checked := l.Check(t.Context(), pattern).Err()
	called := l.Do(testContext(t), name, func(context.Context) error { return nil }, redlatch.WithNoWait())
	if !errors.Is(called, want) || (checked == nil) != (want == nil) {
		t.Errorf("%s: got %v from Do and %v from Check, want %v", pattern, called, checked, want)
	}
	for _, err := range []error{checked, called} {
		advises := strings.Contains(fmt.Sprint(err), "hash tag") && strings.Contains(fmt.Sprint(err), "WithStartDelay")
		if refused := want == redlatch.ErrConfig; errors.Is(err, redlatch.ErrConfig) != refused || advises != refused {
			t.Errorf("%s: got %v, want ErrConfig with advice: %v", pattern, err, refused)
		}
	}
}
