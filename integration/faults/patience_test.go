package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	goredis8 "github.com/go-redis/redis/v8"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncgoredis8 "github.com/go-redsync/redsync/v4/redis/goredis/v8"
	redsyncgoredis9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/recipes"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// Calls with the default timeouts get past the faults of a single server. The subtests run in parallel with each other,
// but not with other tests, whose load would use up the timeouts.
func TestPatience(t *testing.T) {
	t.Run("cron job after a stall", func(t *testing.T) { testCron(t, func(g *gateway) { g.stall(2 * time.Second) }) })
	t.Run("cron job after dropped connections", func(t *testing.T) { testCron(t, (*gateway).forget) })
	t.Run("holder with slow replies", testHolderWithSlowReplies)
	t.Run("holder with dropped connections", testHolderWithDroppedConnections)
	t.Run("drop-in during stalls", testDropinDuringStalls)
}

// dropinClients contains a function for several pools that the drop-in accepts. Some are pools of redsync itself.
var dropinClients = map[string]func(t testing.TB, addr string) redsyncredis.Pool{
	"redigo": func(t testing.TB, addr string) redsyncredis.Pool { return dropinredigo.NewPool(redigoAt(t, addr)) },
	"go-redis 9": func(t testing.TB, addr string) redsyncredis.Pool {
		return dropingoredis9.NewPool(goredis9At(t, addr))
	},
	"rueidis": func(t testing.TB, addr string) redsyncredis.Pool {
		return dropinrueidis.NewPool(rueidiscompat.NewAdapter(app.RueidisOf(t, addr)))
	},
	"redsync's redigo": func(t testing.TB, addr string) redsyncredis.Pool { return redsyncredigo.NewPool(redigoAt(t, addr)) },
	"redsync's go-redis 9": func(t testing.TB, addr string) redsyncredis.Pool {
		return redsyncgoredis9.NewPool(goredis9At(t, addr))
	},
	"redsync's go-redis 8": func(t testing.TB, addr string) redsyncredis.Pool {
		c := goredis8.NewClient(&goredis8.Options{Addr: addr})
		app.CloseAfter(t, c)
		return redsyncgoredis8.NewPool(c)
	},
}

func redigoAt(t testing.TB, addr string) *redis.Pool {
	return app.Closing(t, &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }})
}

func goredis9At(t testing.TB, addr string) *goredis9.Client {
	c := goredis9.NewClient(&goredis9.Options{Addr: addr})
	app.CloseAfter(t, c)
	return c
}

// A newLocker returns a Locker that has its own connections to the server at addr.
type newLocker func(t testing.TB, addr string) *redlatch.Locker

// allLockers returns a newLocker for each driver, and for each of the dropinClients. With -short, it returns only four.
func allLockers() map[string]newLocker {
	all := make(map[string]newLocker)
	for name, newPool := range app.Drivers {
		all[name] = func(t testing.TB, addr string) *redlatch.Locker { return redlatch.New(newPool(t, addr)) }
	}
	for name, newPool := range dropinClients {
		all["drop-in with "+name] = func(t testing.TB, addr string) *redlatch.Locker { return dropin.New(newPool(t, addr)).Redlatch() }
	}
	if testing.Short() {
		few := []string{"redigo", "go-redis 9", "rueidis", "drop-in with redsync's go-redis 9"}
		maps.DeleteFunc(all, func(name string, _ newLocker) bool { return !slices.Contains(few, name) })
	}
	return all
}

// runningCases limits the subtests of TestPatience that run at a time. With the race detector, more subtests would keep
// a small machine busy.
var runningCases = make(chan struct{}, 16)

// atOnce runs a subtest for each case on one server, and passes it a lock name of its own. The subtests mostly sleep, so
// several run at the same time. The error of a subtest is judged by unlessBusy.
func atOnce[C any](t *testing.T, cases map[string]C, test func(t *testing.T, s *servers.Server, c C, lock string) error) {
	t.Helper()
	suite.OnNodesOf(t, suite.OldestAndNewest[1:], []int{1}, func(t *testing.T, nodes []*servers.Server) {
		meter := newLagMeter(t, nodes[0])
		var group sync.WaitGroup
		for name, c := range cases {
			group.Go(func() {
				runningCases <- struct{}{}
				defer func() { <-runningCases }()
				t.Run(name, func(t *testing.T) {
					meter.unlessBusy(t, func(attempt int) error { return test(t, nodes[0], c, fmt.Sprint(name, ":", attempt)) })
				})
			})
		}
		group.Wait()
	})
}

// warmUp leaves each of the lockers with n idle connections through g, if its client has a connection for each command.
func warmUp(t *testing.T, g *gateway, lock string, n int, lockers ...*redlatch.Locker) error {
	g.stall(200 * time.Millisecond) // so that the calls overlap
	return suite.Concurrently(n*len(lockers), func(i int) error {
		return lockers[i%len(lockers)].Do(suite.Context(t), fmt.Sprint(lock, ":warm-up:", i), func(context.Context) error { return nil }, app.LongTimeout)
	})
}

// A cronJob is recipes.CleanUp, or a function like it.
type cronJob func(context.Context, *redlatch.Locker, func(context.Context) error) error

// runCron starts a replica for each newLocker, begins a fault, and runs the cron job in all replicas. It returns an error
// unless all replicas succeed, and one of them has done the work. A second run without an error fails the test at once.
func runCron(t *testing.T, s *servers.Server, replicas []newLocker, lock string, fault func(*gateway), job cronJob) error {
	g := newGateway(t, s)
	var lockers []*redlatch.Locker
	for _, open := range replicas {
		lockers = append(lockers, open(t, g.Addr()))
	}
	if err := warmUp(t, g, lock, 3, lockers...); err != nil {
		return err
	}
	fault(g)
	var runs atomic.Int32
	work := func(context.Context) error { runs.Add(1); return nil }
	err := suite.Concurrently(len(lockers), func(i int) error { return job(t.Context(), lockers[i], work) })
	if err == nil { // a late replica must find the lock retained
		err = job(t.Context(), app.Locker(t, []*servers.Server{s}), work)
	}
	switch n := runs.Load(); {
	case err == nil && n > 1:
		t.Fatalf("the job has run %d times, want once", n)
	case n != 1:
		return errors.Join(fmt.Errorf("the job has run %d times, want once", n), err)
	}
	return err
}

// testCron runs the cron recipe in replicas that use all drivers. Only one of them can run the job, so testCron also
// runs a job like the recipe for each driver, under another name.
func testCron(t *testing.T, fault func(*gateway)) {
	const mixed = "the recipe with all drivers"
	fleets := map[string][]newLocker{mixed: slices.Collect(maps.Values(allLockers()))}
	for name, open := range allLockers() {
		fleets[name] = []newLocker{open, open}
	}
	atOnce(t, fleets, func(t *testing.T, s *servers.Server, replicas []newLocker, lock string) error {
		if len(replicas) == len(fleets[mixed]) {
			if _, err := s.Do("DEL", "clean-up"); err != nil { // an earlier attempt may have retained the lock
				return err
			}
			return runCron(t, s, replicas, lock, fault, recipes.CleanUp)
		}
		return runCron(t, s, replicas, lock, fault, func(ctx context.Context, l *redlatch.Locker, work func(context.Context) error) error {
			err := l.Do(ctx, lock, work, redlatch.WithNoWait(), redlatch.WithMinHold(5*time.Minute))
			if errors.Is(err, redlatch.ErrTaken) {
				return nil
			}
			return err
		})
	})
}

// renewedExpiry is the expiry in tests of a holder. The node timeout is then 200 ms.
const renewedExpiry = 4 * time.Second

// holdThrough acquires a lock, begins a fault, and returns an error unless the lock outlasts its expiry and is released.
func holdThrough(t *testing.T, s *servers.Server, l *redlatch.Locker, lock string, fault func()) error {
	err := l.Do(t.Context(), lock, func(ctx context.Context) error {
		fault()
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(renewedExpiry + renewedExpiry/4): // only renewals can keep the lock for this long
		}
		if value, err := redis.String(s.Do("GET", lock)); value != redlatch.FromContext(ctx).Value() {
			return fmt.Errorf("the server has the value %q, %v, want that of the holder", value, err)
		}
		return nil
	}, redlatch.WithExpiry(renewedExpiry))
	if err != nil {
		return err
	}
	exists, err := redis.Bool(s.Do("EXISTS", lock))
	if exists {
		return errors.New("the key exists after the release") // Do does not report a release that has timed out
	}
	return err
}

func testHolderWithSlowReplies(t *testing.T) {
	atOnce(t, allLockers(), func(t *testing.T, s *servers.Server, open newLocker, lock string) error {
		addr, delay := newSlowLink(t, s)
		return holdThrough(t, s, open(t, addr), lock, func() { delay(500 * time.Millisecond) })
	})
}

func testHolderWithDroppedConnections(t *testing.T) {
	atOnce(t, allLockers(), func(t *testing.T, s *servers.Server, open newLocker, lock string) error {
		g := newGateway(t, s)
		l := open(t, g.Addr())
		// A holder that tried ten connections one at a time, with a node timeout for each, would lose its lock.
		if err := warmUp(t, g, lock, 10, l); err != nil {
			return err
		}
		return holdThrough(t, s, l, lock, g.forget)
	})
}

// Each call of the drop-in outlasts a stall that is longer than the node timeout, as it does with redsync.
func testDropinDuringStalls(t *testing.T) {
	atOnce(t, dropinClients, func(t *testing.T, s *servers.Server, newPool func(testing.TB, string) redsyncredis.Pool, lock string) error {
		g := newGateway(t, s)
		m := dropin.New(newPool(t, g.Addr())).NewMutex(lock)
		tryLock := func() (bool, error) { err := m.TryLock(); return err == nil, err }
		for i, call := range []func() (bool, error){tryLock, m.Extend, m.Unlock} {
			g.stall(700 * time.Millisecond)
			if ok, err := call(); !ok || err != nil {
				return fmt.Errorf("call %d: got %v, %v, want true", i+1, ok, err)
			}
		}
		return nil
	})
}
