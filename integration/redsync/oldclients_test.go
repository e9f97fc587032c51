package redsync

import (
	"errors"
	"strings"
	"testing"
	"time"

	goredis6 "github.com/go-redis/redis"
	goredis7 "github.com/go-redis/redis/v7"
	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncgoredis6 "github.com/go-redsync/redsync/v4/redis/goredis"
	redsyncgoredis7 "github.com/go-redsync/redsync/v4/redis/goredis/v7"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis/goredistest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	dropin "github.com/redlatch/redlatch/redsync"
)

// oldPools contains a function for each old client library that the drop-in replacement has no driver for. The function
// returns a pool of redsync for a server.
var oldPools = map[string]func(t *testing.T, s *servers.Server) redsyncredis.Pool{
	"go-redis 6": func(t *testing.T, s *servers.Server) redsyncredis.Pool {
		c := goredis6.NewClient(&goredis6.Options{Addr: s.Addr()})
		app.CloseAfter(t, c)
		return redsyncgoredis6.NewPool(c)
	},
	"go-redis 7": func(t *testing.T, s *servers.Server) redsyncredis.Pool {
		c := goredis7.NewClient(&goredis7.Options{Addr: s.Addr()})
		app.CloseAfter(t, c)
		return redsyncgoredis7.NewPool(c)
	},
}

// If the drop-in replacement has no driver for a program's client library, the program can keep redsync's pools, as
// docs/from-redsync.md advises.
func TestDropinOnPoolsOfOldClients(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		for library, open := range oldPools {
			t.Run(library, func(t *testing.T) {
				connect := func() []redsyncredis.Pool {
					pools := make([]redsyncredis.Pool, len(nodes))
					for i, s := range nodes {
						pools[i] = open(t, s)
					}
					return pools
				}
				rs := dropin.New(connect()...)
				lockExtendAndUnlock(t, nodes, rs)
				waitForHolder(t, nodes, rs, dropin.New(connect()...))
				takeTurnsWithRedsync(t, nodes, rs, redsync.New(connect()...))

				err := rs.NewMutex("lock", app.LongTimeoutDropin, dropin.WithRedlatch(redlatch.WithFence())).TryLock()
				if err == nil || !strings.Contains(err.Error(), "use a pool of the packages below redlatch/redsync/redis") {
					t.Errorf("a lock with a fencing token: got %v, want advice to use another pool", err)
				}
			})
		}
	})
}

// lockExtendAndUnlock also checks that the lock excludes a client with one of redlatch's drivers.
func lockExtendAndUnlock(t *testing.T, nodes []*servers.Server, rs *dropin.Redsync) {
	m := rs.NewMutex("lock", app.LongTimeoutDropin)
	lockDropin(t, m, nodes)
	expect.Taken(t, "TryLock of another client", app.Locker(t, nodes).NewMutex("lock", app.LongTimeout).TryLock(t.Context()), len(nodes))
	admin.ShortenOnAll(t, nodes, "lock")
	mustDo(t, "Extend", m.ExtendContext)
	expect.ExtendedOnAll(t, nodes, "lock")
	mustDo(t, "Unlock", m.UnlockContext)
	expect.NothingLeft(t, nodes)
}

// waitForHolder checks that a client of second waits in the queue until a client of first has released the lock.
func waitForHolder(t *testing.T, nodes []*servers.Server, first, second *dropin.Redsync) {
	holder := first.NewMutex("lock", app.LongTimeoutDropin)
	waiter := second.NewMutex("lock", app.LongTimeoutDropin, dropin.WithTries(1000))
	lockDropin(t, holder, nodes)
	if err := waiter.TryLock(); !errors.As(err, new(*dropin.ErrTaken)) {
		t.Fatalf("TryLock of a held lock: got %v, want ErrTaken", err)
	}
	ctx, observer := suite.Context(t), app.Locker(t, nodes).With(app.LongTimeout)
	locked := make(chan error, 1) // the goroutine also ends if the test fails
	go func() { locked <- waiter.LockContext(ctx) }()
	expect.Eventually(t, "a client in the wait queue", func() bool {
		status, err := observer.Status(ctx, "lock")
		return err == nil && status.Waiting == 1
	})
	expect.Held(t, nodes, "lock", holder.Value())
	mustDo(t, "Unlock of the holder", holder.UnlockContext)
	if err := <-locked; err != nil {
		t.Fatalf("Lock of the waiting client: %v", err)
	}
	mustDo(t, "Unlock of the waiting client", waiter.UnlockContext)
	expect.NothingLeft(t, nodes)
}

// takeTurnsWithRedsync checks that the drop-in replacement and the original exclude each other.
func takeTurnsWithRedsync(t *testing.T, nodes []*servers.Server, rs *dropin.Redsync, original *redsync.Redsync) {
	ours := rs.NewMutex("lock", app.LongTimeoutDropin)
	theirs := original.NewMutex("lock", redsync.WithExpiry(time.Minute), redsync.WithTimeoutFactor(0.5))

	lockDropin(t, ours, nodes)
	if err := theirs.TryLock(); !errors.As(err, new(*redsync.ErrTaken)) {
		t.Fatalf("TryLock of redsync: got %v, want ErrTaken", err)
	}
	mustDo(t, "Unlock of the drop-in", ours.UnlockContext)
	expect.NothingLeft(t, nodes)

	if err := theirs.TryLock(); err != nil {
		t.Fatalf("TryLock of redsync: %v", err)
	}
	if err := ours.TryLock(); !errors.As(err, new(*dropin.ErrTaken)) {
		t.Fatalf("TryLock of the drop-in: got %v, want ErrTaken", err)
	}
	mustDo(t, "Unlock of redsync", theirs.UnlockContext)
	expect.NothingLeft(t, nodes)
}

// The drop-in replacement reads the clients in redsync's pools by reflection, because it imports neither library.
func TestAssumptionsAboutOldClients(t *testing.T) {
	const size = 7
	addr := protocoltest.NewServer(t).Addr()
	v6 := goredis6.NewClient(&goredis6.Options{Addr: addr, PoolSize: size})
	v7 := goredis7.NewClient(&goredis7.Options{Addr: addr, PoolSize: size})
	app.CloseAfter(t, v6)
	app.CloseAfter(t, v7)
	if err := errors.Join(v6.Ping().Err(), v7.Ping().Err()); err != nil {
		t.Fatal(err)
	}
	for _, client := range []any{v6, v7} {
		if gotSize, idle := driver.PoolSize(client), driver.Idle(client); gotSize != size || idle != 1 {
			t.Errorf("%T: got a pool of %d with %d idle connections, want %d and 1", client, gotSize, idle, size)
		}
	}
	goredistest.AssumeCopies(t, v6, v6.WithContext(t.Context()))
	goredistest.AssumeCopies(t, v7, v7.WithContext(t.Context()))

	cluster, ring := goredis7.NewClusterClient(&goredis7.ClusterOptions{}), goredis7.NewRing(&goredis7.RingOptions{})
	app.CloseAfter(t, cluster)
	app.CloseAfter(t, ring)
	goredistest.AssumeCopies(t, cluster, cluster.WithContext(t.Context()))
	goredistest.AssumeCopies(t, ring, ring.WithContext(t.Context()))
	var recovery driver.Recovery
	if recovery.Use(cluster); recovery.Reload == nil {
		t.Error("got no function that reloads the slots of a cluster client")
	}
}
