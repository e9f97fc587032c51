package driver_test

import (
	"testing"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/role"
	"github.com/redlatch/redlatch/internal/protocol"
)

func TestEachScriptHasItsRole(t *testing.T) {
	scripts := protocol.Scripts()
	for want, names := range map[role.Role][]string{
		role.Acquires: {
			"acquire", "wait", "claim", "join+wait", "vote+acquire", "vote+wait", "counterttl+vote+acquire", "counterttl+vote+wait",
			"look+set", "look+acquire", "look+wait", "look+claim",
		},
		role.Releases: {"release", "handover", "pass", "retain", "depart+handover", "depart+release"},
		role.Repeatable: {
			"extend", "raise+extend", "counterttl+raise+extend", "stay", "check", "beat+stay", "beat+check", "permit", "register",
			"inspect", "inspectlock", "inspectmemory", "record", "forcerelease", "read", "peek", "scan",
		},
	} {
		for _, name := range names {
			for command, script := range map[string]string{"EVALSHA": scripts[name].Hash, "EVAL": scripts[name].Text} {
				if got := driver.RoleOf([]any{command, script, int64(1), "name", "value"}); got != want {
					t.Errorf("%s %s: got the role %d, want %d", command, name, got, want)
				}
			}
			delete(scripts, name)
		}
	}
	for name := range scripts {
		t.Errorf("this test lacks the script %s", name)
	}
}

func TestUndeclaredCommandIsNotRepeatable(t *testing.T) {
	for _, args := range [][]any{
		{"EVAL", "return redis.call('INCRBY', KEYS[1], ARGV[1])", int64(1), "name", "1"},
		{"INCR", "name"},
	} {
		if got := driver.RoleOf(args); got != role.Unknown {
			t.Errorf("%v: got the role %d, want Unknown", args, got)
		}
	}
}
