package redsync

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	inner "github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// mutex contains methods that a Mutex has both in redsync and in its drop-in replacement. A [mutexAdapter] adds these
// methods to a redlatch.Mutex.
type mutex interface {
	Lock() error
	TryLock() error
	Unlock() (bool, error)
	Extend() (bool, error)
	Valid() (bool, error)
	Name() string
	Value() string
	Until() time.Time
}

var _ mutex = (*redsync.Mutex)(nil)

// A mutexAdapter is a redlatch.Mutex with the methods of a redsync.Mutex.
type mutexAdapter struct{ *redlatch.Mutex }

func (a mutexAdapter) Lock() error { return a.Mutex.Lock(context.Background()) }

func (a mutexAdapter) TryLock() error { return a.Mutex.TryLock(context.Background()) }

func (a mutexAdapter) Unlock() (bool, error) { return confirmed(a.Mutex.Unlock(context.Background())) }

func (a mutexAdapter) Extend() (bool, error) { return confirmed(a.Mutex.Extend(context.Background())) }

func (a mutexAdapter) Valid() (bool, error) { return confirmed(locktest.Valid(a.Mutex)) }

func confirmed(err error) (bool, error) { return err == nil, err }

// A newMutexFunc returns a mutex with an expiry of a minute. If value is not empty, the mutex takes over the existing
// lock that has this value.
type newMutexFunc func(name, value string) mutex

// newMutexFuncs returns a newMutexFunc for each library. Each library uses its own connections.
func newMutexFuncs(t *testing.T, nodes []*servers.Server) map[string]newMutexFunc {
	var pools []redsyncredis.Pool
	for _, s := range nodes {
		pools = append(pools, redsyncredigo.NewPool(app.RedigoPool(t, s)))
	}
	rs, rl := redsync.New(pools...), app.Locker(t, nodes)
	return map[string]newMutexFunc{
		"redsync": func(name, value string) mutex {
			return rs.NewMutex(name, redsync.WithExpiry(time.Minute), redsync.WithTries(1), redsync.WithValue(value))
		},
		"redlatch": func(name, value string) mutex {
			return mutexAdapter{rl.NewMutex(name, app.LongTimeout, redlatch.WithNoWait(), redlatch.WithValue(value))}
		},
	}
}

// otherLibrary returns "redlatch" if library is "redsync", and "redsync" otherwise.
func otherLibrary(library string) string {
	if library == "redsync" {
		return "redlatch"
	}
	return "redsync"
}

// onBoth runs the test twice for each image and number of nodes. In the first run, the test's first newMutexFunc
// returns redsync mutexes and its second returns redlatch mutexes. The second run swaps the libraries.
func onBoth(t *testing.T, test func(t *testing.T, nodes []*servers.Server, one, two newMutexFunc)) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		for _, n := range suite.OneAndThree {
			for _, library := range []string{"redsync", "redlatch"} {
				t.Run(suite.CaseName(n, library), func(t *testing.T) {
					nodes := g.Nodes(t, n)
					makers := newMutexFuncs(t, nodes)
					test(t, nodes, makers[library], makers[otherLibrary(library)])
				})
			}
		}
	})
}

// redsync and redlatch store a lock in the same way. Both use a string key that is named after the lock and has a time
// to live.
func TestKeyMatchesRedsync(t *testing.T) {
	const name = "resource {1}"
	onBoth(t, func(t *testing.T, nodes []*servers.Server, one, _ newMutexFunc) {
		m := one(name, "")
		mustLock(t, m)
		expect.Held(t, nodes, name, m.Value())
		for _, s := range nodes {
			if all, err := admin.KeysOf(s); err != nil || len(all) != 1 || all[0] != name {
				t.Errorf("got keys %q, %v, want only that of the lock", all, err)
			}
			if kind := admin.Do(t, s, "TYPE", name); kind != "string" {
				t.Errorf("got a key of type %v, want string", kind)
			}
			if ttl := admin.TimeToLive(t, s, name); ttl > time.Minute || ttl < 40*time.Second {
				t.Errorf("got time to live %v, want almost a minute", ttl)
			}
		}
		if ok, err := m.Unlock(); !ok || err != nil {
			t.Errorf("Unlock: got %v, %v, want true", ok, err)
		}
		expect.NothingLeft(t, nodes)
	})
}

// If redsync and redlatch use the same value for a lock, the servers store the same bytes.
func TestDumpMatchesRedsync(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Nodes(t, 1)
		value := func() (string, error) { return "the same value", nil }
		rs := redsync.New(redsyncredigo.NewPool(app.RedigoPool(t, nodes[0]))).NewMutex("lock", redsync.WithGenValueFunc(value))
		rl := mutexAdapter{app.Locker(t, nodes).NewMutex("lock", locktest.WithGenValueFunc(value))}
		var dumps, encodings []string
		for _, m := range []mutex{rs, rl} {
			mustLock(t, m)
			dump, err := redis.String(nodes[0].Do("DUMP", "lock"))
			if err != nil {
				t.Fatal(err)
			}
			encoding, err := redis.String(nodes[0].Do("OBJECT", "ENCODING", "lock"))
			if err != nil {
				t.Fatal(err)
			}
			dumps, encodings = append(dumps, dump), append(encodings, encoding)
			if ok, err := m.Unlock(); !ok {
				t.Fatal(err)
			}
		}
		if dumps[0] != dumps[1] || encodings[0] != encodings[1] {
			t.Errorf("redsync's key: %q, %s; redlatch's: %q, %s", dumps[0], encodings[0], dumps[1], encodings[1])
		}
	})
}

// While a client of one library holds a lock, clients of the other library cannot acquire it.
func TestLibrariesExcludeEachOther(t *testing.T) {
	onBoth(t, func(t *testing.T, nodes []*servers.Server, one, two newMutexFunc) {
		holder, waiter := one("lock", ""), two("lock", "")
		mustLock(t, holder)
		expect.Held(t, nodes, "lock", holder.Value())
		for name, call := range map[string]func() error{"Lock": waiter.Lock, "TryLock": waiter.TryLock} {
			if err := call(); !isTaken(err) {
				t.Errorf("%s: got %v, want an error because the lock is taken", name, err)
			}
		}
		expect.Held(t, nodes, "lock", holder.Value())
		if ok, err := holder.Unlock(); !ok || err != nil {
			t.Errorf("Unlock: got %v, %v, want true", ok, err)
		}
		expect.NothingLeft(t, nodes)
		mustLock(t, waiter)
		if ok, err := waiter.Unlock(); !ok || err != nil {
			t.Errorf("Unlock: got %v, %v, want true", ok, err)
		}
		expect.NothingLeft(t, nodes)
	})
}

// A client of one library cannot extend or unlock a lock that a client of the other library holds.
func TestOtherLibraryCannotChangeLock(t *testing.T) {
	onBoth(t, func(t *testing.T, nodes []*servers.Server, one, two newMutexFunc) {
		holder, nonHolder := one("lock", ""), two("lock", "another value")
		mustLock(t, holder)
		expect.Held(t, nodes, "lock", holder.Value())
		for _, name := range []string{"Valid", "Extend", "Unlock"} {
			if err := firstCalls[name](nonHolder); !isTaken(err) {
				t.Errorf("%s: got %v, want an error because the lock is taken", name, err)
			}
		}
		expect.Held(t, nodes, "lock", holder.Value())
		if ok, err := holder.Unlock(); !ok || err != nil {
			t.Errorf("Unlock: got %v, %v, want true", ok, err)
		}
	})
}

// A client can check, extend and unlock a lock if it receives the lock's value from the holder. The two clients can use
// different libraries.
func TestOtherLibraryTakesOverValue(t *testing.T) {
	onBoth(t, func(t *testing.T, nodes []*servers.Server, one, two newMutexFunc) {
		first := one("lock", "")
		mustLock(t, first)
		expect.Held(t, nodes, "lock", first.Value())
		admin.ShortenOnAll(t, nodes, "lock")

		second := two("lock", first.Value())
		if ok, err := second.Valid(); !ok || err != nil {
			t.Errorf("Valid: got %v, %v, want true", ok, err)
		}
		if ok, err := second.Extend(); !ok || err != nil {
			t.Errorf("Extend: got %v, %v, want true", ok, err)
		}
		expect.ExtendedOnAll(t, nodes, "lock")
		admin.ShortenOnAll(t, nodes, "lock")
		if ok, err := first.Extend(); !ok || err != nil {
			t.Errorf("the first holder's Extend: got %v, %v, want true", ok, err)
		}
		// Wait for all nodes. If a request of Extend arrived after the Unlock below, the node would set the key again.
		expect.ExtendedOnAll(t, nodes, "lock")
		if ok, err := second.Unlock(); !ok || err != nil {
			t.Errorf("Unlock: got %v, %v, want true", ok, err)
		}
		expect.NothingLeft(t, nodes)
		ok, err := first.Unlock()
		if ok || !errors.Is(err, redsync.ErrLockAlreadyExpired) && !errors.Is(err, redlatch.ErrLost) {
			t.Errorf("the first holder's Unlock: got %v, %v, want an error because the lock has expired", ok, err)
		}
	})
}

func mustLock(t *testing.T, m mutex) {
	t.Helper()
	if err := m.Lock(); err != nil {
		t.Fatalf("Lock: %v", err)
	}
}

// isTaken reports whether err means that another client has the lock. The error can come from redsync or from redlatch.
func isTaken(err error) bool {
	var taken *redsync.ErrTaken
	return errors.As(err, &taken) || errors.Is(err, inner.ErrOther)
}
