package integration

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
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
)

// There are two ways in which a program can switch from redsync to the drop-in replacement.
const (
	rootReplaced = "root replaced" // the program replaces only redsync's root package and keeps redsync's pools
	allReplaced  = "all replaced"  // the program replaces both the root package and the pools
)

// dropinPools contains a function for rootReplaced and a function for allReplaced. Each function returns a pool that
// the drop-in replacement can use.
var dropinPools = map[string]func(*redis.Pool) redsyncredis.Pool{
	rootReplaced: func(p *redis.Pool) redsyncredis.Pool { return redsyncredigo.NewPool(p) },
	allReplaced:  func(p *redis.Pool) redsyncredis.Pool { return dropinredigo.NewPool(p) },
}

var replacements = []string{rootReplaced, allReplaced}

var _ mutex = (*dropin.Mutex)(nil)

// These options of the drop-in replacement have the same effect as longTimeout, mediumTimeout and shortTimeout.
var (
	longTimeoutDropin   = dropin.WithRedlatch(longTimeout)
	mediumTimeoutDropin = dropin.WithRedlatch(mediumTimeout)
	shortTimeoutDropin  = dropin.WithRedlatch(shortTimeout)
)

// dropinOn returns a Redsync of the drop-in replacement for the given nodes, and the redigo pools that it uses.
func dropinOn(t testing.TB, nodes []*servers.Server, replacement string) (*dropin.Redsync, []*redis.Pool) {
	var redigos []*redis.Pool
	var pools []redsyncredis.Pool
	for i, s := range nodes {
		redigos = append(redigos, redigoPool(t, s))
		pools = append(pools, dropinPools[replacement](redigos[i]))
	}
	return dropin.New(pools...), redigos
}

// onDropin runs the test on the oldest and the newest server version, for each of the given numbers of nodes, and for
// both rootReplaced and allReplaced.
func onDropin(t *testing.T, numbers []int, test func(t *testing.T, nodes []*servers.Server, replacement string)) {
	t.Helper()
	onDropinAs(t, replacements, numbers, test)
}

// onDropinAs is like onDropin, but runs the test only for the given replacements.
func onDropinAs(t *testing.T, replacements []string, numbers []int, test func(t *testing.T, nodes []*servers.Server, replacement string)) {
	t.Helper()
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		for _, n := range numbers {
			for _, replacement := range replacements {
				t.Run(caseName(n, replacement), func(t *testing.T) { test(t, g.Nodes(t, n), replacement) })
			}
		}
	})
}

// lockDropin locks m, and waits until every node has the key.
func lockDropin(t testing.TB, m *dropin.Mutex, nodes []*servers.Server) {
	t.Helper()
	mustDo(t, "Lock", locking(m))
	held(t, nodes, m.Name(), m.Value())
}

// mustDo calls the given function and stops the test unless the function returns true.
func mustDo(t testing.TB, name string, call func(context.Context) (bool, error)) {
	t.Helper()
	if ok, err := call(testContext(t)); !ok || err != nil {
		t.Fatalf("%s: got %v, %v, want true", name, ok, err)
	}
}

// Each call succeeds even though the server closes all idle connections before the call.
func TestDropinWithConnectionsClosedByTheServer(t *testing.T) {
	onDropin(t, oneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, redigos := dropinOn(t, nodes, replacement)
		closeIdle := func() { closeIdleConnections(t, nodes, redigos) }
		for range 3 {
			m := rs.NewMutex("lock", longTimeoutDropin)
			closeIdle()
			lockDropin(t, m, nodes)
			shortenOnAll(t, nodes, "lock")
			closeIdle()
			mustDo(t, "Extend", m.ExtendContext)
			extendedOnAll(t, nodes, "lock")
			closeIdle()
			mustDo(t, "Unlock", m.UnlockContext)
			nothingLeft(t, nodes)
		}
	})
}

// Calls do not wait for a node that hangs, although redsync's pool ignores contexts and dials without a timeout.
// Goroutines and connections do not accumulate. When the node works again, all keys on this node are deleted.
func TestDropinManyTimesWithOneNodePaused(t *testing.T) {
	for _, replacement := range unlessShort(replacements, rootReplaced) {
		t.Run(replacement, func(t *testing.T) {
			onNodesSequentially(t, []int{3}, func(t *testing.T, nodes []*servers.Server) {
				rs, _ := dropinOn(t, nodes, replacement)
				testDropinManyTimes(t, nodes, rs, func() *dropin.Mutex { return rs.NewMutex("lock", mediumTimeoutDropin) })
			})
		})
		t.Run(replacement+", one mutex", func(t *testing.T) {
			onNodesSequentially(t, []int{3}, func(t *testing.T, nodes []*servers.Server) {
				rs, _ := dropinOn(t, nodes, replacement)
				m := rs.NewMutex("lock", mediumTimeoutDropin)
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
	nothingLeft(t, nodes)
	connections := maxConnections(t, nodes)
	goroutines := runtime.NumGoroutine()
	all(t, nodes[last:], paused.begin)
	cycleOf(rs.NewMutex("long timeout", longTimeoutDropin)) // fails if a call waits for the paused node
	// At first, calls still send requests to the paused node, and goroutines wait for the replies. Once redlatch has
	// marked the node as slow, no new goroutines wait for it. A busy machine reaches that point later, so the limit is
	// generous: the number of waiting goroutines must stay far below the number of cycles. In the second batch of
	// cycles, the number must stay almost constant.
	for range cycles {
		cycle()
	}
	runtime.GC() // a collection in progress would make ended goroutines count again
	duringFault := runtime.NumGoroutine()
	if duringFault > goroutines+cycles/2 {
		t.Errorf("got %d goroutines after %d cycles, want not many more than the %d before", duringFault, cycles, goroutines)
	}
	for range cycles {
		cycle()
		wantNoGoroutineLeak(t, duringFault)
	}
	wantNoConnectionLeak(t, nodes[:last], connections)
	all(t, nodes[last:], paused.end)
	nothingLeftForGood(t, nodes)
	wantNoConnectionLeak(t, nodes, connections)

	eventually(t, "a lock on the node that works again", func() bool {
		m := next()
		mustDo(t, "Lock", locking(m))
		defer mustDo(t, "Unlock", m.UnlockContext)
		mustDo(t, "Extend", m.ExtendContext)
		return keys(nodes[last]) == 1
	})
	nothingLeftForGood(t, nodes)
	eventually(t, "few goroutines", func() bool { return runtime.NumGoroutine() <= goroutines+maxGrowth })
}

// locking returns a function that calls m.LockContext and reports whether the call has succeeded.
func locking(m *dropin.Mutex) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		err := m.LockContext(ctx)
		return err == nil, err
	}
}

func TestDropinLockContextOnOneNodePaused(t *testing.T) {
	onDropinAs(t, oneIfShort(t, replacements), []int{1}, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := dropinOn(t, nodes, replacement)
		for _, connections := range []string{"new", "open"} { // the first Lock has to open a connection
			whilePaused(t, nodes[0], func() {
				err := rs.NewMutex("lock", mediumTimeoutDropin).LockContext(shortContext(t))
				wantErrorIs(t, connections, err, context.DeadlineExceeded, dropin.ErrFailed)
				if err != dropin.ErrFailed {
					t.Errorf("%s: got %v, want an error that is equal to ErrFailed", connections, err)
				}
			})
			nothingLeftForGood(t, nodes)
			m := rs.NewMutex("lock", mediumTimeoutDropin)
			lockDropin(t, m, nodes)
			mustDo(t, "Unlock", m.UnlockContext)
			nothingLeft(t, nodes)
		}
	})
}

// The context of LockContext is cancelled before enough nodes have answered to decide the attempt. One node has granted
// the lock, another client has the lock on the second node, and the third node hangs.
func TestDropinLockCancelledWithOneNodePaused(t *testing.T) {
	onDropinAs(t, oneIfShort(t, replacements), []int{3}, func(t *testing.T, nodes []*servers.Server, replacement string) {
		free, taken, hung := nodes[:1], nodes[1:2], nodes[2:]
		all(t, taken, command("SET", "lock", "another's"))
		all(t, hung, paused.begin)
		rs, _ := dropinOn(t, nodes, replacement)
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- rs.NewMutex("lock", longTimeoutDropin).LockContext(ctx) }()
		eventually(t, "the key on the node where the lock was free", func() bool { return keys(free...) == 1 })
		cancel()
		wantErrorIs(t, "Lock", <-done, context.Canceled, dropin.ErrFailed)
		nothingLeftForGood(t, free)

		all(t, hung, paused.end)
		nothingLeftForGood(t, []*servers.Server{free[0], hung[0]})
		held(t, taken, "lock", "another's")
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
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		for _, test := range tests {
			t.Run(test.name, func(t *testing.T) {
				nodes := g.Nodes(t, 2) // resets the statistics that wantNothingSent checks
				rs := dropin.New(test.pools(redigoPool(t, nodes[0]), redigoPool(t, nodes[1]))...)
				for name, first := range firstCalls {
					err := first(rs.NewMutex("lock", longTimeoutDropin))
					wantErrorIs(t, name, err, redlatch.ErrConfig)
					if name == "Lock" || name == "TryLock" {
						wantErrorIs(t, name, err, dropin.ErrFailed)
					}
					if err != nil && !strings.Contains(err.Error(), test.want) {
						t.Errorf("%s: got %q, want an error that contains %q", name, err, test.want)
					}
				}
				wantNothingSent(t, nodes)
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
	onDropin(t, oneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := dropinOn(t, nodes, replacement)
		m := rs.NewMutex("lock", longTimeoutDropin)
		lockDropin(t, m, nodes)
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if ok, err := m.UnlockContext(ctx); !ok { // the call can succeed if a quorum answers before it checks ctx
			wantErrorIs(t, "Unlock", err, context.Canceled)
		}
		nothingLeftForGood(t, nodes)
	})
}

// A mutex uses the same value for all attempts to acquire the lock. The first attempt times out, so the client later
// sends a release in case that attempt set the key. This release must not delete the key that a later, successful
// attempt has set.
func TestDropinOneValueAndFirstTryHangs(t *testing.T) {
	onDropinWithOneValue(t, func(t *testing.T, rs *dropin.Redsync, resume func()) *dropin.Mutex {
		tried := make(chan int, 10_000) // so large that sending never blocks
		m := rs.NewMutex("lock", shortTimeoutDropin, oneValue, dropin.WithTries(10_000),
			dropin.WithRetryDelayFunc(func(tries int) time.Duration {
				tried <- tries
				return 10 * time.Millisecond
			}))
		done := make(chan error, 1)
		go func() { done <- m.LockContext(testContext(t)) }()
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
		err := rs.NewMutex("lock", shortTimeoutDropin, oneValue, dropin.WithExpiry(time.Second)).TryLock()
		var failure *dropin.RedisError
		if !errors.As(err, &failure) || failure.Node != 0 {
			t.Fatalf("TryLock: got %v, want an error because node #0 has not answered", err)
		}
		resume()
		m := rs.NewMutex("lock", shortTimeoutDropin, oneValue, dropin.WithTries(10_000), dropin.WithRetryDelay(time.Millisecond))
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
	onDropinAs(t, oneIfShort(t, replacements), []int{1}, func(t *testing.T, nodes []*servers.Server, replacement string) {
		for _, taken := range []bool{false, true} {
			rs, _ := dropinOn(t, nodes, replacement)
			if taken {
				all(t, nodes, command("SET", "lock", "another's"))
			}
			all(t, nodes, paused.begin)
			m := test(t, rs, func() {
				all(t, nodes, paused.end)
				if taken {
					all(t, nodes, command("DEL", "lock"))
				}
			})
			wantKept(t, nodes, m)
		}
	})
}

// wantKept checks that the keys of a lock stay on all nodes for a second. With shortTimeout, all releases of earlier
// attempts arrive within this time. Afterwards, wantKept extends and unlocks the lock.
func wantKept(t *testing.T, nodes []*servers.Server, m *dropin.Mutex) {
	t.Helper()
	for start := time.Now(); time.Since(start) < time.Second; {
		if n := keys(nodes...); n != len(nodes) {
			t.Fatalf("got %d keys %v after Lock, want %d", n, time.Since(start), len(nodes))
		}
		time.Sleep(10 * time.Millisecond) // gives a delayed release time to arrive before the next check
	}
	held(t, nodes, m.Name(), m.Value())
	longTimeoutDropin.Apply(m) // a busy machine can exceed the short timeout, and no retry would follow the release
	for _, call := range []func(context.Context) (bool, error){m.ExtendContext, m.UnlockContext} {
		if ok, err := call(testContext(t)); !ok || err != nil {
			t.Fatalf("Extend, then Unlock: got %v, %v, want true", ok, err)
		}
	}
	nothingLeftForGood(t, nodes)
}

// In the drop-in replacement, a Mutex has a method Redlatch, which returns a redlatch.Mutex. Both mutexes represent the
// same lock: if one mutex acquires it, the other mutex can extend and unlock it.
func TestDropinAndItsRedlatchAreOneLock(t *testing.T) {
	onDropin(t, oneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := dropinOn(t, nodes, replacement)
		m := rs.NewMutex("lock", longTimeoutDropin, dropin.WithTries(1))
		for _, c := range []struct {
			name     string
			one, two mutex
		}{
			{"the drop-in locks", m, mutexAdapter{m.Redlatch()}},
			{"redlatch locks", mutexAdapter{m.Redlatch()}, m},
		} {
			mustLock(t, c.one)
			wantSame(t, c.name, m)
			held(t, nodes, "lock", c.two.Value())
			if err := c.two.TryLock(); !isDropinTaken(err) && !isTaken(err) {
				t.Errorf("%s: TryLock by the other: got %v, want an error because the lock is taken", c.name, err)
			}
			shortenOnAll(t, nodes, "lock")
			until := c.two.Until()
			if ok, err := c.two.Extend(); !ok || err != nil {
				t.Fatalf("%s: Extend by the other: got %v, %v, want true", c.name, ok, err)
			}
			extendedOnAll(t, nodes, "lock")
			wantSame(t, c.name, m)
			if !c.one.Until().After(until) {
				t.Errorf("%s: got until %v, want one after %v", c.name, c.one.Until(), until)
			}
			if ok, err := c.two.Unlock(); !ok || err != nil {
				t.Fatalf("%s: Unlock by the other: got %v, %v, want true", c.name, ok, err)
			}
			nothingLeft(t, nodes)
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
	onDropin(t, oneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := dropinOn(t, nodes, replacement)
		m := rs.NewMutex("lock", longTimeoutDropin)
		lockDropin(t, m, nodes)
		r := rs.Redlatch().NewMutex("lock", longTimeout)
		wantTaken(t, "TryLock", r.TryLock(t.Context()), len(nodes))
		mustDo(t, "Unlock", m.UnlockContext)
		nothingLeft(t, nodes)
		lockOnAll(t, r, nodes)
		if err := m.TryLock(); !isDropinTaken(err) {
			t.Errorf("TryLock: got %v, want ErrTaken", err)
		}
		unlock(t, r)
		nothingLeft(t, nodes)
	})
}

func TestDropinWithRedlatchsExpiry(t *testing.T) {
	onDropin(t, oneAndThree, func(t *testing.T, nodes []*servers.Server, replacement string) {
		rs, _ := dropinOn(t, nodes, replacement)
		m := rs.NewMutex("lock", dropin.WithExpiry(time.Hour), dropin.WithRedlatch(redlatch.WithExpiry(time.Minute)))
		before := time.Now()
		lockDropin(t, m, nodes)
		for _, s := range nodes {
			if ttl := timeToLive(t, s, "lock"); ttl > time.Minute || ttl < 30*time.Second {
				t.Errorf("got time to live %v, want almost a minute", ttl)
			}
		}
		if valid := m.Until().Sub(before); valid > time.Minute || valid < 30*time.Second {
			t.Errorf("got until %v after Lock began, want almost a minute", valid)
		}
		mustDo(t, "Unlock", m.UnlockContext)
		nothingLeft(t, nodes)
	})
}

// If the drop-in replacement has no driver for a program's client library, the program can keep redsync's pools. A lock
// that is held through such a pool still excludes clients that use redlatch's drivers.
func TestDropinOnPoolsOfOldClients(t *testing.T) {
	onNodesOf(t, oldestAndNewest, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		for library, open := range oldPools {
			var pools []redsyncredis.Pool
			for _, s := range nodes {
				pools = append(pools, open(t, s))
			}
			rs := dropin.New(pools...)
			m := rs.NewMutex("lock", longTimeoutDropin)
			lockDropin(t, m, nodes)
			wantTaken(t, library+": TryLock of another client", locker(t, nodes).NewMutex("lock", longTimeout).TryLock(t.Context()), len(nodes))
			shortenOnAll(t, nodes, "lock")
			mustDo(t, library+": Extend", m.ExtendContext)
			extendedOnAll(t, nodes, "lock")
			mustDo(t, library+": Unlock", m.UnlockContext)
			nothingLeft(t, nodes)

			err := rs.NewMutex("lock", longTimeoutDropin, dropin.WithRedlatch(redlatch.WithFence())).TryLock()
			if err == nil || !strings.Contains(err.Error(), "use a pool of the packages below redlatch/redsync/redis") {
				t.Errorf("%s: a lock with a fencing token: got %v, want advice to use another pool", library, err)
			}
		}
	})
}
