package locking

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// On a Redis Cluster, Check and the calls agree on the names that can use the restart guard. The report describes the
// master of the guard's record.
func TestCheckOfGuardOnCluster(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OneIfShort(t, suite.OldestAndNewest), func(t *testing.T, g *servers.Group) {
		cluster := g.Cluster(t, 3)
		admin.SetUserInGuide(t, cluster...)
		var addrs []string
		var master *servers.Server
		for _, s := range cluster {
			admin.SetUser(t, s, "locks", "~*", "+config")
			addrs = append(addrs, s.Addr())
			if _, err := s.Do("GET", "{redlatch}:guard"); err == nil {
				master = s
			}
		}
		admin.Do(t, master, "CONFIG", "SET", "cluster-node-timeout", 44000)

		pools := app.PoolsOfUser(t, addrs, "")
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
	return app.ClosingLocker(t, redlatch.New(p)).With(app.LongTimeout, redlatch.WithRestartGuard(time.Hour))
}

// wantGuardByTag checks a pool whose client adds the given prefix to keys.
func wantGuardByTag(t *testing.T, p pool.Pool, master *servers.Server, added string) {
	l, record := guardedLocker(t, p), added+"{redlatch}:guard"
	admin.Do(t, master, "DEL", record)
	for pattern, name := range map[string]string{"job": "job", "app:*": "app:job", "app:{redlatch*": "app:{redlatch2}", "{app}{redlatch}": "{app}{redlatch}"} {
		wantCheckAgrees(t, l, pattern, name, redlatch.ErrConfig)
	}
	if admin.Do(t, master, "EXISTS", record) != int64(0) {
		t.Error("names without the tag have started the waiting period")
	}

	tagged := l.With(redlatch.WithPrefix("app:{redlatch}:"))
	reports := []check.Report{tagged.Check(t.Context()), l.Check(t.Context(), "job", "job{redlatch}")}
	if admin.Do(t, master, "EXISTS", record) != int64(1) {
		t.Error("Check has not started the waiting period")
	}
	for _, r := range reports {
		wantFindings(t, r, "error grants no locks yet")
		if n := r.Nodes[0]; n.RunID != admin.Info(t, master, "server")["run_id"] || n.ClusterTimeout != 44*time.Second {
			t.Errorf("got a report of another master, with the node timeout %v:\n%v", n.ClusterTimeout, r)
		}
	}
	wantCheckAgrees(t, tagged, "*", "job", pool.ErrQuarantined)
	wantCheckAgrees(t, l, "job{redlatch}", "job{redlatch}", pool.ErrQuarantined)

	admin.Do(t, master, "SET", record, agedRecord(fmt.Sprintf("%s", admin.Do(t, master, "GET", record))))
	wantCheckAgrees(t, tagged, "job", "job", nil)
	wantCheckAgrees(t, l, "job", "job", redlatch.ErrConfig) // although the guard has worked for this client
}

// agedRecord returns a record of the guard whose waiting period began long ago.
func agedRecord(record string) string { return record[:strings.LastIndex(record, " ")] + " 1" }

// wantCheckAgrees checks that a call with the name returns want, and that the check of the pattern predicts that.
func wantCheckAgrees(t *testing.T, l *redlatch.Locker, pattern, name string, want error) {
	t.Helper()
	checked := l.Check(t.Context(), pattern).Err()
	called := l.Do(suite.Context(t), name, func(context.Context) error { return nil }, redlatch.WithNoWait())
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
