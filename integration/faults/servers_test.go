package faults

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// Each test gets servers without the keys, scripts, users and settings of earlier tests.
func TestServersAreReset(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		admin.Do(t, s, "SET", "lock", "value")
		script := admin.Do(t, s, "SCRIPT", "LOAD", "return 1")
		admin.Do(t, s, "ACL", "SETUSER", "app", "on", "nopass", "~*")
		admin.Do(t, s, "CONFIG", "SET", "lua-time-limit", "10")
		s.Do("AUTH", "app2", "wrong") // adds an entry to the ACL log
		s = g.Nodes(t, 1)[0]
		for _, test := range []struct {
			command []any
			want    any
		}{
			{[]any{"DBSIZE"}, int64(0)},
			{[]any{"SCRIPT", "EXISTS", script}, []any{int64(0)}},
			{[]any{"ACL", "LOG"}, []any{}},
			{[]any{"ACL", "USERS"}, []any{[]byte("default")}},
			{[]any{"CONFIG", "GET", "lua-time-limit"}, []any{[]byte("lua-time-limit"), []byte("5000")}},
		} {
			if got := admin.Do(t, s, test.command[0].(string), test.command[1:]...); !reflect.DeepEqual(got, test.want) {
				t.Errorf("%s: got %q, want %q", test.command, got, test.want)
			}
		}
	})
}

// Requests can reach a server long after an outage, so the next test gets a server with another address.
func TestServersAreReplacedAfterAnOutage(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		if first := g.Nodes(t, 1)[0]; g.Nodes(t, 1)[0] != first {
			t.Error("a server without an outage was replaced")
		}
		faults := map[string]admin.Fault{"paused": admin.Paused, "killed": admin.Killed, "disconnected": admin.Disconnected}
		for _, name := range suite.UnlessShort(slices.Sorted(maps.Keys(faults)), "paused") {
			f := faults[name]
			for _, ended := range suite.UnlessShort([]bool{false, true}, true) {
				before := g.Nodes(t, 1)[0]
				suite.Must(t, f.Begin(before))
				if ended {
					suite.Must(t, f.End(before))
				}
				if g.Nodes(t, 1)[0].Addr() == before.Addr() {
					t.Errorf("a server that was %s was not replaced (outage ended: %v)", name, ended)
				}
			}
		}
	})
}
