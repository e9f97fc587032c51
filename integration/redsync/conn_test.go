package redsync

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	goredis8 "github.com/go-redis/redis/v8"
	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncgoredis8 "github.com/go-redsync/redsync/v4/redis/goredis/v8"
	redsyncgoredis9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	redsyncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	goredis9 "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// pairs contains a function for each client library. The function returns two pools for the same server: a pool of
// redsync, and a pool of the drop-in replacement.
var pairs = map[string]func(t *testing.T, s *servers.Server) (theirs, ours redsyncredis.Pool){
	"redigo": func(t *testing.T, s *servers.Server) (theirs, ours redsyncredis.Pool) {
		p := app.RedigoPool(t, s)
		return redsyncredigo.NewPool(p), dropinredigo.NewPool(p)
	},
	"go-redis 8": func(t *testing.T, s *servers.Server) (theirs, ours redsyncredis.Pool) {
		c := goredis8.NewClient(&goredis8.Options{Addr: s.Addr()})
		app.CloseAfter(t, c)
		return redsyncgoredis8.NewPool(c), dropingoredis8.NewPool(c)
	},
	"go-redis 9": func(t *testing.T, s *servers.Server) (theirs, ours redsyncredis.Pool) {
		c := goredis9.NewClient(&goredis9.Options{Addr: s.Addr()})
		app.CloseAfter(t, c)
		return redsyncgoredis9.NewPool(c), dropingoredis9.NewPool(c)
	},
	"rueidis": func(t *testing.T, s *servers.Server) (theirs, ours redsyncredis.Pool) {
		c := rueidiscompat.NewAdapter(app.RueidisOf(t, s.Addr()))
		return redsyncrueidis.NewPool(c), dropinrueidis.NewPool(c)
	},
}

// redsyncPools returns a constructor of redsync pools for each client library.
func redsyncPools() map[string]func(t *testing.T, s *servers.Server) redsyncredis.Pool {
	pools := maps.Clone(oldPools)
	for library, pair := range pairs {
		pools[library] = func(t *testing.T, s *servers.Server) redsyncredis.Pool {
			theirs, _ := pair(t, s)
			return theirs
		}
	}
	return pools
}

// connDifferences lists, for each client library, the connection calls whose results differ between redsync and the
// drop-in replacement. In the drop-in replacement, SetNX rejects an expiry of less than a millisecond. In redsync,
// ScriptLoad panics on a redigo connection.
var connDifferences = map[string][]string{
	"redigo":     {"ScriptLoad", "ScriptLoad, its hash"},
	"go-redis 8": {"SetNX, no expiry", "SetNX, less than a millisecond"},
	"go-redis 9": {"SetNX, no expiry", "SetNX, less than a millisecond"},
	"rueidis":    {"SetNX, no expiry", "SetNX, less than a millisecond"},
}

// Connections of the drop-in replacement return the same results as connections of redsync, except for the calls in
// connDifferences. With redigo, the drop-in replacement returns some strings where redsync returns byte slices. The
// test ignores this difference.
func TestConnectionsMatchRedsync(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		for _, library := range slices.Sorted(maps.Keys(pairs)) {
			t.Run(library, func(t *testing.T) {
				s := g.Nodes(t, 1)[0]
				theirs, ours := pairs[library](t, s)
				want := useConn(t, s, theirs)
				admin.Do(t, s, "FLUSHALL")
				admin.Do(t, s, "SCRIPT", "FLUSH")
				got := useConn(t, s, ours)
				for call := range want {
					if differ := want[call] != got[call]; differ != slices.Contains(connDifferences[library], call) {
						t.Errorf("%s: redsync returns %s, the drop-in %s: different: %v, but connDifferences says the opposite", call, want[call], got[call], differ)
					}
				}
			})
		}
	})
}

// useConn calls the methods of a connection with various arguments, and returns the results.
func useConn(t *testing.T, s *servers.Server, p redsyncredis.Pool) map[string]string {
	t.Helper()
	results := make(map[string]string)
	record := func(call string, result any, err error) {
		if err != nil {
			result = err
		}
		results[call] = fmt.Sprintf("%T %[1]v", plain(result))
	}
	conn, err := p.Get(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	admin.Do(t, s, "RPUSH", "list", "x")
	get := func(call, name string) { v, err := conn.Get(name); record(call, v, err) }
	setNX := func(call, name string, expiry time.Duration) {
		ok, err := conn.SetNX(name, "v", expiry)
		record(call, ok, err)
	}
	pttl := func(call, name string) {
		d, err := conn.PTTL(name)
		if d > time.Second {
			d = d.Round(time.Minute)
		}
		record(call, d, err)
	}
	eval := func(call string, keys int, text string, args ...any) {
		// The server has no script with this hash, so the connection has to send the text of the script.
		v, err := conn.Eval(redsyncredis.NewScript(keys, text, "0000000000000000000000000000000000000000"), args...)
		record(call, v, err)
	}
	get("Get, absent", "a")
	setNX("SetNX", "a", time.Minute)
	setNX("SetNX, taken", "a", time.Minute)
	get("Get", "a")
	pttl("PTTL", "a")
	setNX("SetNX, odd", "odd", time.Minute+1500*time.Microsecond)
	pttl("PTTL, odd", "odd")
	setNX("SetNX, less than a millisecond", "less", 500*time.Microsecond)
	setNX("SetNX, no expiry", "no expiry", 0)
	ok, err := conn.Set("a", "w")
	record("Set", ok, err)
	pttl("PTTL, without expiry", "a")
	pttl("PTTL, absent", "b")
	get("Get, wrong type", "list")
	setNX("SetNX, wrong type", "list", time.Minute)
	eval("Eval, number", 1, "return 7", "k")
	eval("Eval, text", 1, "return 'text'", "k")
	eval("Eval, nothing", 1, "return false", "k")
	eval("Eval, list", 1, "return {1, 'text', false}", "k")
	eval("Eval, error", 1, "return redis.call('GET', KEYS[1])", "list")
	eval("Eval, no key", 0, "return #KEYS .. '/' .. #ARGV", "a", "b")
	eval("Eval, two keys", 2, "return #KEYS .. '/' .. #ARGV", "{a}", "{a}b", "c")
	for _, arg := range []any{"s", 1, int64(2), []byte("bytes"), true, false, 1.5} {
		eval(fmt.Sprintf("Eval, %T %v", arg, arg), 1, "return ARGV[1]", "k", arg)
	}
	script := redsyncredis.NewScript(1, "return 'loaded'", "")
	record("ScriptLoad", "", noPanic(func() error { return conn.ScriptLoad(script) }))
	record("ScriptLoad, its hash", script.Hash, nil)
	record("ScriptLoad, bad", "", conn.ScriptLoad(redsyncredis.NewScript(1, "return (", "")))
	record("Close", "", conn.Close())
	return results
}

// plain converts the byte slices in a reply to strings.
func plain(reply any) any {
	switch reply := reply.(type) {
	case []byte:
		return string(reply)
	case []any:
		for i := range reply {
			reply[i] = plain(reply[i])
		}
	}
	return reply
}

// noPanic returns the error of f. If f panics, noPanic returns the panic as an error.
func noPanic(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	return f()
}

// A customPool imitates a mock pool that a user of redsync might write. It stores one key and records all calls.
type customPool struct{ calls, value string }

func (p *customPool) Get(context.Context) (redsyncredis.Conn, error) { return &customConn{p}, nil }

type customConn struct{ *customPool }

func (c *customConn) record(call string, args ...any) {
	c.calls += call + "("
	for _, arg := range args {
		c.calls += fmt.Sprintf(" %T", arg)
	}
	c.calls += " ) "
}

func (c *customConn) Get(name string) (string, error) {
	c.record("Get", name)
	return c.value, nil
}

func (c *customConn) SetNX(name, value string, expiry time.Duration) (bool, error) {
	c.record("SetNX", name, value, expiry)
	c.value = value
	return true, nil
}

func (c *customConn) Eval(script *redsyncredis.Script, keysAndArgs ...any) (any, error) {
	c.record(fmt.Sprintf("Eval, %d key,", script.KeyCount), keysAndArgs...)
	return int64(1), nil
}

func (c *customConn) PTTL(string) (time.Duration, error) { c.record("PTTL"); return time.Second, nil }

func (c *customConn) Set(string, string) (bool, error) { c.record("Set"); return true, nil }

func (c *customConn) ScriptLoad(*redsyncredis.Script) error { c.record("ScriptLoad"); return nil }

func (c *customConn) Close() error { c.record("Close"); return nil }

// If a program implements its own pool, the drop-in replacement must call that pool with the same arguments as redsync
// does. The pool might rely on the types of the arguments.
func TestCustomPoolReceivesSameCalls(t *testing.T) {
	var theirs, ours customPool
	use := func(mutex interface {
		Lock() error
		Extend() (bool, error)
		Unlock() (bool, error)
	}) {
		t.Helper()
		if err := mutex.Lock(); err != nil {
			t.Fatal(err)
		}
		for _, call := range []func() (bool, error){mutex.Extend, mutex.Unlock} {
			if ok, err := call(); !ok || err != nil {
				t.Fatalf("got %v, %v, want true", ok, err)
			}
		}
	}
	use(redsync.New(&theirs).NewMutex("the lock"))
	use(dropin.New(&ours).NewMutex("the lock"))
	if ours.calls != theirs.calls {
		t.Errorf("the drop-in calls\n%s\nand redsync calls\n%s", ours.calls, theirs.calls)
	}
}
