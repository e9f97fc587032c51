package faults

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/pool/goredis"
)

const (
	clusterNodeTimeout = 2 * time.Second
	clusterExpiry      = 8 * time.Second

	// clusterProtection is the duration of the start delay and of the restart guard. It exceeds the minimum, which is
	// the expiry plus half the node timeout, to allow for a busy machine.
	clusterProtection = 15 * time.Second

	// guardedPrefix puts locks in the slot of the guard's record.
	guardedPrefix = "app:{redlatch}:"
)

// A failover is a Redis Cluster whose middle master is about to fail. The clients are the user in docs/operating.md.
type failover struct {
	*testing.T
	*servers.FailoverCluster
}

// newFailover returns a cluster whose replica has the record of the restart guard, but misses all later writes.
func newFailover(t *testing.T, g *servers.Group) failover {
	f := failover{t, g.FailoverCluster(t)}
	for _, s := range append([]*servers.Server{f.Master, f.Replica}, f.Others...) {
		admin.SetUserInGuide(t, s)
		admin.SetUser(t, s, "locks", "~app:*")
	}
	suite.Must(t, app.AwaitVote(t, f.Master, guardedPrefix+"before", time.Millisecond))
	expect.Eventually(t, "the replica has all keys", func() bool {
		return admin.Do(t, f.Replica, "DBSIZE") == admin.Do(t, f.Master, "DBSIZE")
	})
	suite.Must(t, f.StopReplication())
	return f
}

// strandedLocker returns a Locker that can reach only the old master, and therefore never learns of the promotion.
func (f failover) strandedLocker() *redlatch.Locker {
	only := f.Master.Addr()
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != only {
			return nil, errors.New("the server is on the other side of the split")
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	client := goredis9.NewClusterClient(&goredis9.ClusterOptions{Addrs: []string{only}, Dialer: dial, Username: "locks", Password: "password"})
	app.CloseAfter(f, client)
	return abandoningLocker(f.T, redlatch.New(goredis.NewPool(client))).With(redlatch.WithPrefix(guardedPrefix))
}

// locker returns a Locker that can reach all servers.
func (f failover) locker(driver string) *redlatch.Locker {
	p := app.PoolsOfUser(f.T, []string{f.Others[0].Addr(), f.Others[1].Addr()}, "")[driver]
	return abandoningLocker(f.T, redlatch.New(p)).With(redlatch.WithPrefix(guardedPrefix))
}

// holdLocks acquires locks on the old master, and returns them by the driver of their second client.
func (f failover) holdLocks() map[string][]*rivalry {
	l := f.strandedLocker()
	rivalries := make(map[string][]*rivalry)
	for _, driver := range app.ClusterDrivers {
		rivalries[driver] = []*rivalry{
			unprotectedRivalry(f.T, l, "unprotected, "+driver),
			newRivalry(f.T, l, "delay, "+driver, clusterExpiry, redlatch.WithStartDelay(clusterProtection)),
			newRivalry(f.T, l, "guard, "+driver, clusterExpiry, redlatch.WithRestartGuard(clusterProtection)),
		}
	}
	return rivalries
}

// contend starts the second client of each lock, and returns a function that judges the results.
func (f failover) contend(rivalries map[string][]*rivalry) (judge func()) {
	var all []*rivalry
	for driver, ofDriver := range rivalries {
		l := f.locker(driver)
		for _, r := range ofDriver {
			r.contend(f.T, l)
		}
		all = slices.Concat(all, ofDriver)
	}
	return func() {
		for _, r := range all {
			r.judge(f.T)
		}
	}
}

// admin.FailOver causes the fault, and waits until the cluster has promoted the replica.
func (f failover) failOver(fault func() error) {
	f.Helper()
	suite.Must(f.T, f.SetNodeTimeout(clusterNodeTimeout))
	suite.Must(f.T, fault())
	suite.Must(f.T, f.AwaitPromotion())
}

// The holder stays with a master that is cut off, and other clients reach the promoted replica. The start delay and the
// restart guard each prevent a second holder.
func TestOneHolderOnASplitCluster(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		f := newFailover(t, g)
		rivalries := f.holdLocks()
		f.failOver(f.Split)
		judge := f.contend(rivalries) // only now, so that the clients do not use the old master
		judge()
	})
}

// A master crashes while clients wait for locks that its replica lacks. The start delay and the restart guard each
// prevent a second holder.
func TestOneHolderAfterACrashInACluster(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		f := newFailover(t, g)
		judge := f.contend(f.holdLocks())
		for _, driver := range app.ClusterDrivers {
			expect.Eventually(t, driver+" waits on the old master", func() bool {
				return admin.Do(t, f.Master, "EXISTS", guardedPrefix+"unprotected, "+driver+":redlatch:queue") == int64(1)
			})
		}
		f.failOver(f.Master.Kill)
		judge()
	})
}

// After a failover in a Redis Cluster, an idle Locker begins the waiting period of the restart guard on the new master.
// Each driver needs its own cluster, because all clients share the guard's record.
func TestRestartGuardOfAnIdleClusterClient(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		for i, driver := range app.ClusterDrivers {
			if g.Image() != suite.OldestAndNewest[i%2] {
				continue
			}
			t.Run(driver, func(t *testing.T) {
				t.Parallel()
				f := newFailover(t, g)
				l := f.locker(driver).With(shortGuard)
				suite.Must(t, l.Lead(suite.Context(t), "job", app.NoWork))
				info, err := f.Replica.Info("server")
				suite.Must(t, err)
				f.failOver(f.Master.Kill)
				expect.Eventually(t, "the guard's record has the run id of the new master", func() bool {
					record, err := redis.String(f.Replica.Do("GET", admin.GuardKey))
					return err == nil && strings.HasPrefix(record, info["run_id"])
				})
				suite.Must(t, l.Lead(suite.Context(t), "job", app.NoWork))
			})
		}
	})
}

// shortGuard sets a restart guard that is short enough for a test to wait for it.
func shortGuard(m private.Mutex) {
	redlatch.WithExpiry(2 * time.Second)(m)
	redlatch.WithRestartGuard(2 * time.Second)(m)
}
