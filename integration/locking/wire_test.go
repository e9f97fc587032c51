package locking

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/redigo"
)

// counts maps each command to how often a server has run it, including calls from scripts.
type counts map[string]int

// warmLocker returns a Locker for one server. The Locker has already opened a connection, and the server has loaded the
// scripts.
func warmLocker(t *testing.T, g *servers.Group) (*redlatch.Locker, *servers.Server) {
	t.Helper()
	nodes := g.Nodes(t, 1)
	l := app.Locker(t, nodes)
	m := l.NewMutex("lock", app.LongTimeout)
	app.Lock(t, m)
	app.Unlock(t, m)
	suite.Must(t, m.TryLock(suite.Context(t)))
	app.Extend(t, m)
	suite.Must(t, locktest.Valid(m))
	app.Unlock(t, m)
	admin.Do(t, nodes[0], "CONFIG", "RESETSTAT")
	return l, nodes[0]
}

// wantCounts checks how often the server has run each command since its statistics were reset. It then resets the
// statistics again.
func wantCounts(t *testing.T, s *servers.Server, call string, want counts) {
	t.Helper()
	if got := admin.Commands(t, s); !maps.Equal(got, want) {
		t.Errorf("%s: got the commands %v, want %v", call, got, want)
	}
	admin.Do(t, s, "CONFIG", "RESETSTAT")
}

func TestLockAndUnlockAreTwoCommands(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		l, s := warmLocker(t, g)
		for range 3 {
			m := l.NewMutex("lock", app.LongTimeout)
			app.Lock(t, m)
			wantCounts(t, s, "Lock", counts{"evalsha": 1, "set": 1})
			app.Unlock(t, m)
			wantCounts(t, s, "Unlock", counts{"evalsha": 1, "get": 1, "zrange": 1, "del": 1})
		}
	})
}

func TestLockWithoutRestartGuardIsPlainSet(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		l, s := warmLocker(t, g)
		app.Lock(t, l.NewMutex("lock", app.LongTimeout, redlatch.WithRestartGuard(0)))
		wantCounts(t, s, "Lock", counts{"set": 1})
	})
}

// If a program uses only one server, it sends only the commands that its locks need, and leaves no key on the server.
func TestOneServerStoresOnlyTheLock(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		for _, script := range protocol.Scripts() {
			admin.Do(t, s, "SCRIPT", "LOAD", script.Text)
		}
		l := app.Locker(t, []*servers.Server{s}) // the Locker opens its first connection when it acquires a lock
		admin.Do(t, s, "CONFIG", "RESETSTAT")
		pair := func(now machineAt) {
			t.Helper()
			m := l.NewMutex("lock", app.LongTimeout, locktest.OnMachine(now))
			app.Lock(t, m)
			app.Unlock(t, m)
		}
		pair(0)
		if err := l.Close(suite.Context(t)); err != nil {
			t.Fatal(err)
		}
		got := admin.Commands(t, s)
		if want := (counts{"set": 1, "eval": 1, "evalsha": 1, "get": 1, "zrange": 1, "del": 1}); !maps.Equal(got, want) { // a first try sends its whole script
			t.Errorf("got the commands %v, want %v", got, want)
		}

		l = app.Locker(t, []*servers.Server{s})
		for minute := range 4 {
			pair(machineAt(time.Duration(minute) * time.Minute))
		}
		if err := l.Close(suite.Context(t)); err != nil { // waits in case l is registering its configuration
			t.Fatal(err)
		}
		if keys := admin.Do(t, s, "DBSIZE"); keys != int64(0) {
			t.Errorf("got %v keys, want none: %q", keys, admin.Do(t, s, "KEYS", "*"))
		}
	})
}

// machineAt is a machine whose clocks are ahead by the given duration.
type machineAt time.Duration

func (a machineAt) Now() time.Time { return machine.Real{}.Now().Add(time.Duration(a)) }

func (a machineAt) Left(t time.Time) time.Duration {
	return machine.Real{}.Left(t.Add(-time.Duration(a)))
}

func (a machineAt) N(n time.Duration) time.Duration { return machine.Real{}.N(n) }

func (a machineAt) Bytes() owner.Bytes { return owner.NewBytes() }

func TestExtendIsOneCommand(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		l, s := warmLocker(t, g)
		m := l.NewMutex("lock", app.LongTimeout)
		app.Lock(t, m)
		wantCounts(t, s, "Lock", counts{"evalsha": 1, "set": 1})
		app.Extend(t, m)
		wantCounts(t, s, "Extend", counts{"evalsha": 1, "get": 1, "pexpire": 1})
	})
}

// TryLock runs one script. If another client has the lock, the script returns the holder's value.
func TestTryLockIsOneCommand(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		l, s := warmLocker(t, g)
		suite.Must(t, l.NewMutex("lock", app.LongTimeout).TryLock(t.Context()))
		wantCounts(t, s, "TryLock", counts{"evalsha": 1, "set": 1})
		for range 3 {
			expect.Taken(t, "TryLock", l.NewMutex("lock", app.LongTimeout).TryLock(t.Context()), 1)
			wantCounts(t, s, "TryLock of a taken lock", counts{"evalsha": 1, "set": 1, "get": 1, "pttl": 1})
		}
	})
}

// If Lock has to wait, it sends one command for each attempt, and one more command to leave the wait queue.
func TestLockOfTakenLockIsOneCommandPerTry(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		l, s := warmLocker(t, g)
		admin.Do(t, s, "SET", "lock", owner.NewSource("another").Next()) // beside other values, the drop-in would not join the queue
		tries := func(n int) error {
			// With a shorter retry delay, a busy machine could miss the time at which an attempt is due. Lock would
			// count the missed attempt but send no command for it, so the counts below would be wrong.
			return l.NewMutex("lock", app.LongTimeout, locktest.WithTries(n), locktest.WithRetryDelay(100*time.Millisecond)).Lock(t.Context())
		}
		expect.Eventually(t, "a request has tested the subscription", func() bool {
			expect.Taken(t, "Lock", tries(2), 1) // also makes the server load the scripts
			return admin.Commands(t, s)["publish"] > 0
		})
		left := func() bool { return admin.Do(t, s, "EXISTS", queueKey) == int64(0) }
		expect.Eventually(t, "the client has left the wait queue", left)
		admin.Do(t, s, "CONFIG", "RESETSTAT")
		expect.Taken(t, "Lock", tries(5), 1)
		// The first attempt does not run ZRANGE, because the client has just joined the queue.
		want := counts{"evalsha": 5, "get": 5, "set": 5, "pubsub|numsub": 5, "pttl": 5, "time": 5, "zadd": 5, "pexpire": 5, "zrange": 4}
		for name, n := range (counts{"evalsha": 1, "get": 1, "zrange": 2, "zrem": 1, "set": 1}) { // a replica would refuse the SET
			want[name] += n
		}
		expect.Eventually(t, "the client has left the wait queue", left)
		want["exists"] = admin.Commands(t, s)["exists"] // sent by this test
		wantCounts(t, s, "Lock", want)
	})
}

func TestScriptsUnknownToTheServer(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		l, s := warmLocker(t, g)
		m := l.NewMutex("lock", app.LongTimeout)
		app.Lock(t, m)
		admin.Do(t, s, "SCRIPT", "FLUSH")
		app.Extend(t, m)
		admin.Do(t, s, "SCRIPT", "FLUSH")
		if err := locktest.Valid(m); err != nil {
			t.Errorf("Valid: %v", err)
		}
		admin.Do(t, s, "SCRIPT", "FLUSH")
		app.Unlock(t, m)
		admin.Do(t, s, "SCRIPT", "FLUSH")
		admin.Do(t, s, "SET", "lock", "another's", "EX", 3600)
		expect.Taken(t, "Lock", l.NewMutex("lock", app.LongTimeout, redlatch.WithMaxWait(100*time.Millisecond)).Lock(t.Context()), 1)
	})
}

// A Redis user that has only the permissions that redsync needs can use all methods of a Mutex.
func TestMutexWithFewPermissions(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		admin.Do(t, s, "ACL", "SETUSER", "few", "on", "nopass", "~*", "+set", "+get", "+del", "+pexpire", "+eval", "+evalsha")
		l := redlatch.New(redigo.NewPool(app.Closing(t, &redis.Pool{
			MaxIdle: 10,
			Dial: func() (redis.Conn, error) {
				return redis.Dial("tcp", s.Addr(), redis.DialUsername("few"), redis.DialPassword("any"))
			},
		})))
		m := l.NewMutex("lock", app.LongTimeout)
		app.Lock(t, m)
		if err := locktest.Valid(m); err != nil {
			t.Errorf("Valid: %v", err)
		}
		app.Extend(t, m)
		expect.Taken(t, "Lock", l.NewMutex("lock", app.LongTimeout, redlatch.WithMaxWait(100*time.Millisecond)).Lock(t.Context()), 1)
		app.Unlock(t, m)
		expect.NothingLeft(t, []*servers.Server{s})
	})
}

// Only the last poll reads the holder, for the error.
func TestPollIsOneCommand(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		l, s := warmLocker(t, g)
		app.Lock(t, l.NewMutex("lock", app.LongTimeout, redlatch.WithExpiry(time.Hour)))
		wantCounts(t, s, "Lock", counts{"evalsha": 1, "set": 1})
		m := l.NewMutex("lock", app.LongTimeout, redlatch.WithPolling(time.Millisecond), locktest.WithTries(10))
		if err := m.Lock(suite.Context(t)); !errors.Is(err, redlatch.ErrTaken) {
			t.Fatalf("got %v, want ErrTaken", err)
		}
		wantCounts(t, s, "10 polls", counts{"set": 10, "evalsha": 10, "get": 1, "pttl": 1})
	})
}
