package redsync

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
)

var replacements = []string{app.RootReplaced, app.AllReplaced}

var _ mutex = (*dropin.Mutex)(nil)

// onDropin runs the test on the oldest and the newest server version, for each of the given numbers of nodes, and for
// both app.RootReplaced and app.AllReplaced.
func onDropin(t *testing.T, numbers []int, test func(t *testing.T, nodes []*servers.Server, replacement string)) {
	t.Helper()
	onDropinAs(t, replacements, numbers, test)
}

// onDropinAs is like onDropin, but runs the test only for the given replacements.
func onDropinAs(t *testing.T, replacements []string, numbers []int, test func(t *testing.T, nodes []*servers.Server, replacement string)) {
	t.Helper()
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		for _, n := range numbers {
			for _, replacement := range replacements {
				t.Run(suite.CaseName(n, replacement), func(t *testing.T) { test(t, g.Nodes(t, n), replacement) })
			}
		}
	})
}

// lockDropin locks m, and waits until every node has the key.
func lockDropin(t testing.TB, m *dropin.Mutex, nodes []*servers.Server) {
	t.Helper()
	mustDo(t, "Lock", locking(m))
	expect.Held(t, nodes, m.Name(), m.Value())
}

// mustDo calls the given function and stops the test unless the function returns true.
func mustDo(t testing.TB, name string, call func(context.Context) (bool, error)) {
	t.Helper()
	if ok, err := call(suite.Context(t)); !ok || err != nil {
		t.Fatalf("%s: got %v, %v, want true", name, ok, err)
	}
}

// Each call succeeds even though the server closes all idle connections before the call.
func TestDropinWithConnectionsClosedByTheServer(t *testing.T) {
	onDropin(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, redigos := app.DropinOn(t, nodes, replacement)
		closeIdle := func() { admin.CloseIdleConnections(t, nodes, redigos) }
		for range 3 {
			m := rs.NewMutex("lock", app.LongTimeoutDropin)
			closeIdle()
			lockDropin(t, m, nodes)
			admin.ShortenOnAll(t, nodes, "lock")
			closeIdle()
			mustDo(t, "Extend", m.ExtendContext)
			expect.ExtendedOnAll(t, nodes, "lock")
			closeIdle()
			mustDo(t, "Unlock", m.UnlockContext)
			expect.NothingLeft(t, nodes)
		}
	})
}

// Calls do not wait for a node that hangs, although redsync's pool ignores contexts and dials without a timeout.
// Goroutines and connections do not accumulate. When the node works again, all keys on this node are deleted.
func TestDropinManyTimesWithOneNodePaused(t *testing.T) {
	for _, replacement := range suite.UnlessShort(replacements, app.RootReplaced) {
		t.Run(replacement, func(t *testing.T) {
			suite.OnNodesSequentially(t, []int{3}, func(t *testing.T, nodes []*servers.Server) {
				rs, _ := app.DropinOn(t, nodes, replacement)
				testDropinManyTimes(t, nodes, rs, func() *dropin.Mutex { return rs.NewMutex("lock", app.MediumTimeoutDropin) })
			})
		})
		t.Run(replacement+", one mutex", func(t *testing.T) {
			suite.OnNodesSequentially(t, []int{3}, func(t *testing.T, nodes []*servers.Server) {
				rs, _ := app.DropinOn(t, nodes, replacement)
				m := rs.NewMutex("lock", app.MediumTimeoutDropin)
				testDropinManyTimes(t, nodes, rs, func() *dropin.Mutex { return m })
			})
		})
	}
}

func testDropinManyTimes(t *testing.T, nodes []*servers.Server, rs *dropin.Redsync, next func() *dropin.Mutex) {
	const last = 2
	cycleOf := func(m *dropin.Mutex) {
		mustDo(t, "Lock", locking(m))
		mustDo(t, "Extend", m.ExtendContext)
		mustDo(t, "Unlock", m.UnlockContext)
	}
	cycle := func() { cycleOf(next()) }
	cycle()
	expect.NothingLeft(t, nodes)
	connections := admin.MaxConnections(t, nodes)
	goroutines := runtime.NumGoroutine()
	admin.All(t, nodes[last:], admin.Paused.Begin)
	cycleOf(rs.NewMutex("long timeout", app.LongTimeoutDropin)) // fails if a call waits for the paused node
	// At first, calls still send requests to the paused node, and goroutines wait for the replies. Once redlatch has
	// marked the node as slow, no new goroutines wait for it. A busy machine reaches that point later, so the limit is
	// generous: the number of waiting goroutines must stay far below the number of cycles. In the second batch of
	// cycles, the number must stay almost constant.
	for range expect.Cycles {
		cycle()
	}
	runtime.GC() // a collection in progress would make ended goroutines count again
	duringFault := runtime.NumGoroutine()
	if duringFault > goroutines+expect.Cycles/2 {
		t.Errorf("got %d goroutines after %d cycles, want not many more than the %d before", duringFault, expect.Cycles, goroutines)
	}
	for range expect.Cycles {
		cycle()
		expect.NoGoroutineLeak(t, duringFault)
	}
	expect.NoConnectionLeak(t, nodes[:last], connections)
	admin.All(t, nodes[last:], admin.Paused.End)
	expect.NothingLeftForGood(t, nodes)
	expect.NoConnectionLeak(t, nodes, connections)

	expect.Eventually(t, "a lock on the node that works again", func() bool {
		m := next()
		mustDo(t, "Lock", locking(m))
		defer mustDo(t, "Unlock", m.UnlockContext)
		mustDo(t, "Extend", m.ExtendContext)
		return admin.KeyCount(nodes[last]) == 1
	})
	expect.NothingLeftForGood(t, nodes)
	expect.Eventually(t, "few goroutines", func() bool { return runtime.NumGoroutine() <= goroutines+expect.MaxGrowth })
}

// locking returns a function that calls m.LockContext and reports whether the call has succeeded.
func locking(m *dropin.Mutex) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		err := m.LockContext(ctx)
		return err == nil, err
	}
}

func TestDropinLockContextOnOneNodePaused(t *testing.T) {
	onDropinAs(t, suite.OneIfShort(t, replacements), []int{1}, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := app.DropinOn(t, nodes, replacement)
		for _, connections := range []string{"new", "open"} { // the first Lock has to open a connection
			admin.WhilePaused(t, nodes[0], func() {
				err := rs.NewMutex("lock", app.MediumTimeoutDropin).LockContext(suite.ShortContext(t))
				expect.ErrorIs(t, connections, err, context.DeadlineExceeded, dropin.ErrFailed)
				if err != dropin.ErrFailed {
					t.Errorf("%s: got %v, want an error that is equal to ErrFailed", connections, err)
				}
			})
			expect.NothingLeftForGood(t, nodes)
			m := rs.NewMutex("lock", app.MediumTimeoutDropin)
			lockDropin(t, m, nodes)
			mustDo(t, "Unlock", m.UnlockContext)
			expect.NothingLeft(t, nodes)
		}
	})
}

// The context of LockContext is cancelled before enough nodes have answered to decide the attempt. One node has granted
// the lock, another client has the lock on the second node, and the third node hangs.
func TestDropinLockCancelledWithOneNodePaused(t *testing.T) {
	onDropinAs(t, suite.OneIfShort(t, replacements), []int{3}, func(t *testing.T, nodes []*servers.Server, replacement string) {
		free, taken, hung := nodes[:1], nodes[1:2], nodes[2:]
		admin.All(t, taken, admin.Command("SET", "lock", "another's"))
		admin.All(t, hung, admin.Paused.Begin)
		rs, _ := app.DropinOn(t, nodes, replacement)
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- rs.NewMutex("lock", app.LongTimeoutDropin).LockContext(ctx) }()
		expect.Eventually(t, "the key on the node where the lock was free", func() bool { return admin.KeyCount(free...) == 1 })
		cancel()
		expect.ErrorIs(t, "Lock", <-done, context.Canceled, dropin.ErrFailed)
		expect.NothingLeftForGood(t, free)

		admin.All(t, hung, admin.Paused.End)
		expect.NothingLeftForGood(t, []*servers.Server{free[0], hung[0]})
		expect.Held(t, taken, "lock", "another's")
	})
}

// If a program passes invalid pools, every method of a new mutex returns an error and sends nothing to the servers.
func TestDropinWithInvalidPools(t *testing.T) {
	var noClient *redis.Pool
	var noPool *thirdPartyPool
	tests := []struct {
		name  string
		pools func(one, two *redis.Pool) []redsyncredis.Pool
		want  string // a part of the error's text
	}{
		{"none", func(_, _ *redis.Pool) []redsyncredis.Pool { return nil }, "at least one"},
		{"nil", func(one, _ *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{redsyncredigo.NewPool(one), nil}
		}, "pool #1 is nil"},
		{"a nil pointer", func(one, _ *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{redsyncredigo.NewPool(one), noPool}
		}, "pool #1 is nil"},
		{"the same pool twice", func(one, two *redis.Pool) []redsyncredis.Pool {
			p := redsyncredigo.NewPool(one)
			return []redsyncredis.Pool{p, redsyncredigo.NewPool(two), p}
		}, "pool #2 is the same as an earlier one"},
		{"the same third-party pool twice", func(one, two *redis.Pool) []redsyncredis.Pool {
			p := &thirdPartyPool{redsyncredigo.NewPool(one), "third party"}
			return []redsyncredis.Pool{p, redsyncredigo.NewPool(two), p}
		}, "pool #2 is the same as an earlier one"},
		{"an untyped nil client", func(one, _ *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{redsyncredigo.NewPool(one), redsyncredigo.NewPool(nil)}
		}, "pool #1 is nil"},
		{"a typed nil client", func(one, _ *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{redsyncredigo.NewPool(one), redsyncredigo.NewPool(noClient)}
		}, "pool #1 is nil"},
		{"two pools over one client", func(one, two *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{redsyncredigo.NewPool(one), redsyncredigo.NewPool(two), redsyncredigo.NewPool(one)}
		}, "pool #2 is the same as an earlier one"},
		{"redlatch's, the same pool twice", func(one, two *redis.Pool) []redsyncredis.Pool {
			p := dropinredigo.NewPool(one)
			return []redsyncredis.Pool{p, dropinredigo.NewPool(two), p}
		}, "pool #2 is the same as an earlier one"},
		{"redlatch's, two pools over one client", func(one, two *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{dropinredigo.NewPool(one), dropinredigo.NewPool(two), dropinredigo.NewPool(one)}
		}, "pool #2 is the same as an earlier one"},
		{"redlatch's, an untyped nil client", func(one, _ *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{dropinredigo.NewPool(one), dropinredigo.NewPool(nil)}
		}, "pool #1 is nil"},
		{"redlatch's, a typed nil client", func(one, _ *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{dropinredigo.NewPool(one), dropinredigo.NewPool(noClient)}
		}, "pool #1 is nil"},
		{"two pools over one wrapped client", func(one, two *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{redsyncredigo.NewPool(wrappedClient{one}), redsyncredigo.NewPool(wrappedClient{two}), redsyncredigo.NewPool(wrappedClient{one})}
		}, "pool #2 is the same as an earlier one"},
		{"redlatch's, two pools over one wrapped client", func(one, two *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{dropinredigo.NewPool(wrappedClient{one}), dropinredigo.NewPool(wrappedClient{two}), dropinredigo.NewPool(wrappedClient{one})}
		}, "pool #2 is the same as an earlier one"},
		{"redsync's and redlatch's over one client", func(one, two *redis.Pool) []redsyncredis.Pool {
			return []redsyncredis.Pool{redsyncredigo.NewPool(one), redsyncredigo.NewPool(two), dropinredigo.NewPool(one)}
		}, "pool #2 is the same as an earlier one"},
	}
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		for _, test := range tests {
			t.Run(test.name, func(t *testing.T) {
				nodes := g.Nodes(t, 2) // resets the statistics that expect.NothingSent checks
				rs := dropin.New(test.pools(app.RedigoPool(t, nodes[0]), app.RedigoPool(t, nodes[1]))...)
				for name, first := range firstCalls {
					err := first(rs.NewMutex("lock", app.LongTimeoutDropin))
					expect.ErrorIs(t, name, err, redlatch.ErrConfig)
					if name == "Lock" || name == "TryLock" {
						expect.ErrorIs(t, name, err, dropin.ErrFailed)
					}
					if err != nil && !strings.Contains(err.Error(), test.want) {
						t.Errorf("%s: got %q, want an error that contains %q", name, err, test.want)
					}
				}
				expect.NothingSent(t, nodes)
			})
		}
	})
}

// A thirdPartyPool is a pool that neither redsync nor redlatch provides.
type thirdPartyPool struct {
	redsyncredis.Pool
	name string
}

// A wrappedClient is a client that a program has wrapped in its own type.
type wrappedClient struct{ *redis.Pool }

// firstCalls contains the methods that a program can call first on a new mutex.
var firstCalls = map[string]func(mutex) error{
	"Lock":    mutex.Lock,
	"TryLock": mutex.TryLock,
	"Extend":  func(m mutex) error { _, err := m.Extend(); return err },
	"Unlock":  func(m mutex) error { _, err := m.Unlock(); return err },
	"Valid":   func(m mutex) error { _, err := m.Valid(); return err },
}

func TestDropinUnlockWithCancelledContext(t *testing.T) {
	onDropin(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := app.DropinOn(t, nodes, replacement)
		m := rs.NewMutex("lock", app.LongTimeoutDropin)
		lockDropin(t, m, nodes)
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if ok, err := m.UnlockContext(ctx); !ok { // the call can succeed if a quorum answers before it checks ctx
			expect.ErrorIs(t, "Unlock", err, context.Canceled)
		}
		expect.NothingLeftForGood(t, nodes)
	})
}

// A mutex uses the same value for all attempts to acquire the lock. The first attempt times out, so the client later
// sends a release in case that attempt set the key. This release must not delete the key that a later, successful
// attempt has set.
func TestDropinOneValueAndFirstTryHangs(t *testing.T) {
	onDropinWithOneValue(t, func(t *testing.T, rs *dropin.Redsync, resume func()) *dropin.Mutex {
		tried := make(chan int, 10_000) // so large that sending never blocks
		m := rs.NewMutex("lock", app.ShortTimeoutDropin, oneValue, dropin.WithTries(10_000),
			dropin.WithRetryDelayFunc(func(tries int) time.Duration {
				tried <- tries
				return 10 * time.Millisecond
			}))
		done := make(chan error, 1)
		go func() { done <- m.LockContext(suite.Context(t)) }()
		<-tried
		resume()
		if err := <-done; err != nil {
			t.Fatalf("Lock: %v", err)
		}
		return m
	})
}

// Two mutexes use the same value. The attempt of the first mutex times out, and its key stays until it expires. No
// release of that attempt must delete the key of the second mutex, which then acquires the lock.
func TestDropinOneValueAndOtherMutexHangs(t *testing.T) {
	onDropinWithOneValue(t, func(t *testing.T, rs *dropin.Redsync, resume func()) *dropin.Mutex {
		err := rs.NewMutex("lock", app.ShortTimeoutDropin, oneValue, dropin.WithExpiry(time.Second)).TryLock()
		var failure *dropin.RedisError
		if !errors.As(err, &failure) || failure.Node != 0 {
			t.Fatalf("TryLock: got %v, want an error because node #0 has not answered", err)
		}
		resume()
		m := rs.NewMutex("lock", app.ShortTimeoutDropin, oneValue, dropin.WithTries(10_000), dropin.WithRetryDelay(time.Millisecond))
		mustDo(t, "Lock", locking(m))
		return m
	})
}

var oneValue = dropin.WithGenValueFunc(func() (string, error) { return "the same value", nil })

// onDropinWithOneValue runs a callback while the only node is paused. The callback must resume the node, acquire the
// lock, and return the mutex. Then onDropinWithOneValue checks that the mutex keeps the lock.
//
// The callback runs twice: first with a free lock, and then with a lock that another client holds. In the second case,
// a release after the timed-out attempt finds nothing to delete.
func onDropinWithOneValue(t *testing.T, test func(t *testing.T, rs *dropin.Redsync, resume func()) *dropin.Mutex) {
	onDropinAs(t, suite.OneIfShort(t, replacements), []int{1}, func(t *testing.T, nodes []*servers.Server, replacement string) {
		for _, taken := range []bool{false, true} {
			rs, _ := app.DropinOn(t, nodes, replacement)
			if taken {
				admin.All(t, nodes, admin.Command("SET", "lock", "another's"))
			}
			admin.All(t, nodes, admin.Paused.Begin)
			m := test(t, rs, func() {
				admin.All(t, nodes, admin.Paused.End)
				if taken {
					admin.All(t, nodes, admin.Command("DEL", "lock"))
				}
			})
			wantKept(t, nodes, m)
		}
	})
}

// wantKept checks that the keys of a lock stay on all nodes for a second. With app.ShortTimeout, all releases of earlier
// attempts arrive within this time. Afterwards, wantKept extends and unlocks the lock.
func wantKept(t *testing.T, nodes []*servers.Server, m *dropin.Mutex) {
	t.Helper()
	for start := time.Now(); time.Since(start) < time.Second; {
		if n := admin.KeyCount(nodes...); n != len(nodes) {
			t.Fatalf("got %d keys %v after Lock, want %d", n, time.Since(start), len(nodes))
		}
		time.Sleep(10 * time.Millisecond) // gives a delayed release time to arrive before the next check
	}
	expect.Held(t, nodes, m.Name(), m.Value())
	app.LongTimeoutDropin.Apply(m) // a busy machine can exceed the short timeout, and no retry would follow the release
	for _, call := range []func(context.Context) (bool, error){m.ExtendContext, m.UnlockContext} {
		if ok, err := call(suite.Context(t)); !ok || err != nil {
			t.Fatalf("Extend, then Unlock: got %v, %v, want true", ok, err)
		}
	}
	expect.NothingLeftForGood(t, nodes)
}

// In the drop-in replacement, a Mutex has a method Redlatch, which returns a redlatch.Mutex. Both mutexes represent the
// same lock: if one mutex acquires it, the other mutex can extend and unlock it.
func TestDropinAndItsRedlatchAreOneLock(t *testing.T) {
	onDropin(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := app.DropinOn(t, nodes, replacement)
		m := rs.NewMutex("lock", app.LongTimeoutDropin, dropin.WithTries(1))
		for _, c := range []struct {
			name     string
			one, two mutex
		}{
			{"the drop-in locks", m, mutexAdapter{m.Redlatch()}},
			{"redlatch locks", mutexAdapter{m.Redlatch()}, m},
		} {
			mustLock(t, c.one)
			wantSame(t, c.name, m)
			expect.Held(t, nodes, "lock", c.two.Value())
			if err := c.two.TryLock(); !isDropinTaken(err) && !isTaken(err) {
				t.Errorf("%s: TryLock by the other: got %v, want an error because the lock is taken", c.name, err)
			}
			admin.ShortenOnAll(t, nodes, "lock")
			until := c.two.Until()
			if ok, err := c.two.Extend(); !ok || err != nil {
				t.Fatalf("%s: Extend by the other: got %v, %v, want true", c.name, ok, err)
			}
			expect.ExtendedOnAll(t, nodes, "lock")
			wantSame(t, c.name, m)
			if !c.one.Until().After(until) {
				t.Errorf("%s: got until %v, want one after %v", c.name, c.one.Until(), until)
			}
			if ok, err := c.two.Unlock(); !ok || err != nil {
				t.Fatalf("%s: Unlock by the other: got %v, %v, want true", c.name, ok, err)
			}
			expect.NothingLeft(t, nodes)
			if ok, err := c.one.Extend(); ok || !errors.Is(err, redlatch.ErrNotHeld) {
				t.Errorf("%s: Extend after Unlock by the other: got %v, %v, want ErrNotHeld", c.name, ok, err)
			}
		}
	})
}

// wantSame checks that m and the mutex that m.Redlatch returns have the same name, value and Until.
func wantSame(t *testing.T, what string, m *dropin.Mutex) {
	t.Helper()
	r := m.Redlatch()
	if m.Name() != r.Name() || m.Value() == "" || m.Value() != r.Value() {
		t.Errorf("%s: got the name %q and the value %q, and by Redlatch %q and %q", what, m.Name(), m.Value(), r.Name(), r.Value())
	}
	if m.Until().IsZero() || !m.Until().Equal(r.Until()) {
		t.Errorf("%s: got until %v, and by Redlatch %v", what, m.Until(), r.Until())
	}
}

// isDropinTaken reports whether err is an ErrTaken of the drop-in replacement.
func isDropinTaken(err error) bool {
	_, ok := err.(*dropin.ErrTaken)
	return ok
}

// In the drop-in replacement, a Redsync has a method Redlatch, which returns a redlatch.Locker. The mutexes of the
// Redsync and the mutexes of the Locker exclude each other.
func TestDropinAndItsLockerExcludeEachOther(t *testing.T) {
	onDropin(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := app.DropinOn(t, nodes, replacement)
		m := rs.NewMutex("lock", app.LongTimeoutDropin)
		lockDropin(t, m, nodes)
		r := rs.Redlatch().NewMutex("lock", app.LongTimeout)
		expect.Taken(t, "TryLock", r.TryLock(t.Context()), len(nodes))
		mustDo(t, "Unlock", m.UnlockContext)
		expect.NothingLeft(t, nodes)
		app.LockOnAll(t, r, nodes)
		if err := m.TryLock(); !isDropinTaken(err) {
			t.Errorf("TryLock: got %v, want ErrTaken", err)
		}
		app.Unlock(t, r)
		expect.NothingLeft(t, nodes)
	})
}

func TestDropinWithRedlatchsExpiry(t *testing.T) {
	onDropin(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := app.DropinOn(t, nodes, replacement)
		m := rs.NewMutex("lock", dropin.WithExpiry(time.Hour), dropin.WithRedlatch(redlatch.WithExpiry(time.Minute)))
		before := time.Now()
		lockDropin(t, m, nodes)
		for _, s := range nodes {
			if ttl := admin.TimeToLive(t, s, "lock"); ttl > time.Minute || ttl < 30*time.Second {
				t.Errorf("got time to live %v, want almost a minute", ttl)
			}
		}
		if valid := m.Until().Sub(before); valid > time.Minute || valid < 30*time.Second {
			t.Errorf("got until %v after Lock began, want almost a minute", valid)
		}
		mustDo(t, "Unlock", m.UnlockContext)
		expect.NothingLeft(t, nodes)
	})
}
