package locking

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	inner "github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

const batchingDriver = "go-redis 9 with batches"

// A setup describes servers and clients on which permits, DoAll, Detach, readers and WithPrefix must work. All clients
// are the user in docs/operating.md.
type setup struct {
	nodes   []*servers.Server // the running servers
	killed  bool              // one of three servers is dead
	cluster bool              // the servers are the masters of one Redis Cluster
	hook    prefixHook        // nil if the clients do not change keys
	tenants []string          // the tenants in the contexts of the calls; one tenant "" if nil
	tagged  bool              // all names have one hash tag
	polls   bool              // the user may not use channels
}

type tenantKey struct{}

// A setupUser represents two processes of one tenant that use the same driver. WithPrefix separates the drivers.
type setupUser struct {
	*testing.T
	*setup
	ctx    context.Context
	a, b   *redlatch.Locker
	prefix string // the text before a lock's name in its key

	readers [2]*redlatch.Locker // a and b with WithShared, and without fencing tokens
}

func goredisOfUser(t *testing.T, addrs []string) goredis9.UniversalClient {
	c := goredis9.NewUniversalClient(&goredis9.UniversalOptions{Addrs: addrs, Username: "locks", Password: "password", ReadTimeout: suite.Timeout})
	app.CloseAfter(t, c)
	return c
}

// lockers returns a Locker with new connections for each driver.
func (s *setup) lockers(t *testing.T) map[string]*redlatch.Locker {
	var addrs []string
	for _, node := range s.nodes {
		addrs = append(addrs, node.Addr())
	}
	size := 1
	if s.cluster {
		size = len(addrs)
	}
	pools := make(map[string][]pool.Pool)
	for addrs := range slices.Chunk(addrs, size) {
		var ofNode map[string]pool.Pool
		if s.hook != nil {
			ofNode = s.hook.pools(t, addrs)
		} else {
			ofNode = app.PoolsOfUser(t, addrs, "")
			ofNode[batchingDriver] = goredis.NewBatchingPool(goredisOfUser(t, addrs))
		}
		for driver, p := range ofNode {
			pools[driver] = append(pools[driver], p)
		}
	}
	delete(pools, "go-redis 8") // its driver is that of the drop-in
	if s.tenants != nil {
		delete(pools, batchingDriver) // a batch has the context of only one call
	}
	lockers := make(map[string]*redlatch.Locker)
	for driver, pools := range pools {
		l := redlatch.New(pools...)
		t.Cleanup(func() {
			if s.killed { // the dead server cannot confirm its pending releases
				ctx, _ := suite.CancelledContext()
				l.Close(ctx)
			} else if err := l.Close(suite.Context(t)); err != nil {
				t.Errorf("%s: Close: %v", driver, err)
			}
		})
		lockers[driver] = l.With(app.LongTimeout, redlatch.WithPrefix(s.prefixOf(driver)))
	}
	return lockers
}

func (s *setup) prefixOf(driver string) string {
	if s.tagged {
		driver = "{" + driver + "}"
	}
	return "nightly-" + driver + ":"
}

// hasHelperKeys reports whether the locks have wait queues and fencing tokens.
func (s *setup) hasHelperKeys() bool { return !s.cluster || s.hook == nil || s.tagged }

// each runs the test for all drivers and tenants at the same time. The tenants share the Lockers.
func (s *setup) each(t *testing.T, a, b map[string]*redlatch.Locker, test func(u setupUser)) {
	tenants := s.tenants
	if tenants == nil {
		tenants = []string{""}
	}
	var users sync.WaitGroup
	for _, driver := range slices.Sorted(maps.Keys(a)) {
		for _, tenant := range tenants {
			users.Go(func() {
				t.Run(driver+tenant, func(t *testing.T) {
					ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), tenantKey{}, tenant), suite.ContentionTimeout)
					defer cancel()
					u := setupUser{T: t, setup: s, ctx: ctx, a: a[driver], b: b[driver], prefix: s.prefixOf(driver)}
					u.readers = [2]*redlatch.Locker{u.a.With(redlatch.WithShared()), u.b.With(redlatch.WithShared())}
					if s.hook != nil {
						u.prefix = s.hook(ctx) + u.prefix
					}
					if s.hasHelperKeys() {
						u.a, u.b = u.a.With(redlatch.WithFence()), u.b.With(redlatch.WithFence())
					}
					test(u)
				})
			})
		}
	}
	users.Wait()
}

func (s *setup) run(t *testing.T) {
	for _, node := range s.nodes {
		admin.Do(t, node, "ACL", "LOG", "RESET") // the subtests of a Redis Cluster share its servers
	}
	a, b := s.lockers(t), s.lockers(t)
	s.each(t, a, b, setupUser.useAll)
	s.listReaders(t, a, b)
	for _, node := range s.nodes {
		if denied := fmt.Sprintf("%s", admin.Do(t, node, "ACL", "LOG", 128)); !s.polls && strings.Contains(denied, "reason command context lua") {
			t.Errorf("the server has denied a command of a script: %s", denied)
		}
	}
}

func (u setupUser) useAll() {
	u.usePermits()
	u.wantKeys()
	u.useSeveralNames()
	u.wantKeys()
	u.handOver()
	u.wantKeys()
	u.useReaders()
	u.wantKeys()
}

// keys returns the user's keys on each server, without their prefix and without the counters of fencing tokens.
func (u setupUser) keys() (found [][]string) {
	for _, node := range u.nodes {
		names, err := redis.Strings(node.Do("KEYS", u.prefix+"*"))
		suite.Must(u.T, err)
		names = slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ":fence") })
		for i, name := range names {
			names[i] = strings.TrimPrefix(name, u.prefix)
		}
		found = append(found, names)
	}
	return found
}

// wantKeys waits until the user has exactly the given keys: on each server, or in the whole Redis Cluster.
func (u setupUser) wantKeys(want ...string) {
	u.Helper()
	var found [][]string
	defer func() {
		if u.Failed() {
			u.Logf("the servers have the keys %q", found)
		}
	}()
	want = slices.Sorted(slices.Values(want))
	expect.Eventually(u, fmt.Sprintf("the keys %q", want), func() bool {
		if found = u.keys(); u.cluster {
			found = [][]string{slices.Concat(found...)}
		}
		return !slices.ContainsFunc(found, func(keys []string) bool { return !slices.Equal(slices.Sorted(slices.Values(keys)), want) })
	})
}

// expect.Taken checks that a call has failed because of another holder. If a server is dead, the first refusal decides the
// vote, and the call may return before the last server has answered.
func (u setupUser) wantTaken(call string, err error) {
	u.Helper()
	taken := errors.Is(err, redlatch.ErrTaken)
	for _, node := range expect.NodeErrors(err) {
		taken = taken || u.killed && errors.Is(node, inner.ErrOther)
	}
	if !taken {
		u.Errorf("%s: got %v, want ErrTaken", call, err)
	}
}

// wantGreaterToken checks that fencing tokens rise, if the setup has them.
func (u setupUser) wantGreaterToken(got, previous uint64) {
	u.Helper()
	if u.hasHelperKeys() && got <= previous {
		u.Errorf("got the fencing token %d, want one greater than %d", got, previous)
	}
}

// crowd makes the given number of goroutines, half of them in each process, run f three times each.
func (u setupUser) crowd(goroutines int, f func(i int, l *redlatch.Locker) error) {
	u.Helper()
	suite.Must(u.T, suite.Concurrently(goroutines, func(i int) (err error) {
		for n := 0; n < 3 && err == nil; n++ {
			err = f(i, []*redlatch.Locker{u.a, u.b}[i%2])
		}
		return err
	}))
}

func fixedPrefix(context.Context) string { return "nightly-app:" }

func tenantPrefix(ctx context.Context) string { return fmt.Sprint("nightly-", ctx.Value(tenantKey{})) }

func TestFeaturesOnOneServer(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		for name, s := range map[string]setup{
			"plain":            {},
			"without channels": {polls: true},
			"key prefix":       {hook: fixedPrefix},
			"tenants":          {hook: tenantPrefix, tenants: []string{"(1)", "(2)"}},
		} {
			if name != "plain" && !slices.Contains(suite.OldestAndNewest, g.Image()) {
				continue
			}
			t.Run(name, func(t *testing.T) {
				s.nodes = g.Nodes(t, 1)
				admin.SetUserInGuide(t, s.nodes...)
				if s.polls && !s.nodes[0].Redis60() {
					admin.SetUser(t, s.nodes[0], "locks", "resetchannels")
				} else if s.polls {
					admin.SetUser(t, s.nodes[0], "locks", "-subscribe", "-publish")
				}
				s.run(t)
			})
		}
	})
}

func TestFeaturesOnACluster(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.Cluster(t, 2)
		admin.SetUserInGuide(t, nodes...)
		for name, s := range map[string]setup{
			"plain":                   {},
			"key prefix":              {hook: fixedPrefix},
			"tenants with a hash tag": {hook: tenantPrefix, tenants: []string{"(1)", "(2)"}, tagged: true},
		} {
			s.nodes, s.cluster = nodes, true
			t.Run(name, s.run)
		}
	})
}

// Locks that were acquired on three servers survive the death of one server, and new calls still work.
func TestFeaturesOnThreeServers(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := &setup{nodes: g.Nodes(t, 3)}
		admin.SetUserInGuide(t, s.nodes...)
		a, b := s.lockers(t), s.lockers(t)
		s.each(t, a, b, setupUser.useAll)
		s.listReaders(t, a, b)
		var survivors sync.Map // a function for each prefix, which ends its locks
		s.each(t, a, b, func(u setupUser) {
			permit, err := u.a.Hold(u.ctx, "export", redlatch.WithPermits(2))
			suite.Must(u.T, err)
			several, err := u.a.HoldAll(u.ctx, []string{"a", "b"})
			suite.Must(u.T, err)
			single, err := u.a.Hold(u.ctx, "job")
			suite.Must(u.T, err)
			u.wantKeys(u.permitKey(redlatch.Permit(permit.Context())), "a", "b", "job")
			reader := u.read(0)
			u.wantReaders(1)
			survivors.Store(u.prefix, func(u setupUser) {
				u.extendReader(reader)
				suite.Must(u.T, reader.Release())
				suite.Must(u.T, permit.Release())
				suite.Must(u.T, several.Release())
				value, err := single.Detach()
				suite.Must(u.T, err)
				suite.Must(u.T, u.b.Do(u.ctx, "job", app.NoWork, redlatch.WithValue(value)))
			})
		})
		if t.Failed() {
			return
		}
		suite.Must(t, s.nodes[0].Kill())
		s.nodes, s.killed = s.nodes[1:], true
		s.each(t, a, b, func(u setupUser) {
			end, _ := survivors.Load(u.prefix)
			end.(func(setupUser))(u)
			u.wantKeys()
			u.useAll()
		})
	})
}
