package locking

import (
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// The name of a lock can contain any bytes. The key of the lock on the servers has the same name.
func TestOddNames(t *testing.T) {
	names := []struct{ what, name string }{
		{"empty", ""},
		{"spaces", "  two  spaces  "},
		{"braces", "{a}{b}} {c"},
		{"NUL", "a\x00b\x00"},
		{"newline", "a\r\n$3\r\nb\n"},
		{"not UTF-8", "\xff\xfe\x80"},
		{"Unicode", "Schloß 鍵 🔑"},
		{"a pattern", "*?[a]\\"},
		{"an option", "NX"},
		{"one megabyte", strings.Repeat("m", 1<<20)},
		{"an inline cmd", "FLUSHALL"},
	}
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		for _, n := range names {
			what, name := n.what, n.name
			m := l.NewMutex(name, app.LongTimeout)
			if m.Name() != name {
				t.Errorf("%s: got name %.40q", what, m.Name())
			}
			app.LockOnAll(t, m, nodes)
			if sum := admin.KeyCount(nodes...); sum != len(nodes) {
				t.Errorf("%s: got %d keys, want one on each node", what, sum)
			}
			expect.Taken(t, what, l.NewMutex(name, app.LongTimeout).TryLock(t.Context()), len(nodes))
			if err := locktest.Valid(m); err != nil {
				t.Errorf("%s: Valid: %v", what, err)
			}
			app.Extend(t, m)
			app.Unlock(t, m)
			expect.NothingLeft(t, nodes)
		}
	})
}

func TestNamesThatDifferInOneByte(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		one, other := l.NewMutex("a\x00", app.LongTimeout), l.NewMutex("a", app.LongTimeout)
		app.Lock(t, one)
		app.Lock(t, other)
		expect.Held(t, nodes, "a\x00", one.Value())
		expect.Held(t, nodes, "a", other.Value())
		app.Unlock(t, one)
		expect.Eventually(t, "one key on every node", func() bool { return admin.KeyCount(nodes...) == len(nodes) })
		for _, s := range nodes {
			if value, err := redis.String(s.Do("GET", "a")); err != nil || value != other.Value() {
				t.Errorf("got %q, %v, want the other lock's value", value, err)
			}
		}
		app.Unlock(t, other)
		expect.NothingLeft(t, nodes)
	})
}
