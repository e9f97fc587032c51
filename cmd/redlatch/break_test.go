//go:build unix

package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
)

// oldValue has the stored format of the command of release 0.1.0.
const oldValue = "web-1/4711/4KSUEMWQ2ABCDEFGHIJKLMNOPQ"

// reservedNames are names that only the drop-in can lock.
var reservedNames = []string{"a:redlatch:{a}:fence", "{a}:redlatch:queue", "{redlatch}:job"}

func TestRunRejectsReservedNames(t *testing.T) {
	server := useServer(t)
	for _, name := range slices.Concat(reservedNames, sharedKeys) {
		for _, flag := range []string{"--nonblock", "--no-fence", "--shared", "--permits=2"} {
			if got := outputOf(t, statusUsage, "run", flag, name, "true"); !strings.Contains(got, "this name is reserved") {
				t.Errorf("%s %s: got %q, want the reason", flag, name, got)
			}
		}
	}
	if got := server.TotalConnectionCount(); got != 0 {
		t.Errorf("got %d connections, want none", got)
	}
}

func TestBreakReleasesALockWithAReservedName(t *testing.T) {
	server := useServer(t)
	for _, name := range reservedNames {
		for _, value := range []string{oldValue, "web-1/4711/Pf2iQm3kUuOe1mYxZ5xGwA4="} {
			server.Set(name, value)
			if got := outputOf(t, 0, "status", name); !strings.Contains(got, "held by web-1") {
				t.Errorf("%s: got %q, want the holder", name, got)
			}
			if outputOf(t, 0, "break", "--yes", "--now", name); server.Exists(name) {
				t.Errorf("%s: the lock of %s was not released", name, value)
			}
		}
	}
}

func TestBreakKeepsHelperKeys(t *testing.T) {
	server := useServer(t)
	for _, name := range reservedNames {
		server.Set(name, "1798194191690330") // a counter of fencing tokens
		if outputOf(t, statusUsage, "break", "--yes", "--now", name); !server.Exists(name) {
			t.Errorf("%s was deleted", name)
		}
	}
	for _, name := range []string{"{redlatch}:guard", "{redlatch}:node", "{redlatch}:configurations"} {
		outputOf(t, statusUsage, "break", "--yes", name)
	}
}

func TestOldHolder(t *testing.T) {
	useServer(t).Set("job", oldValue)
	const holder = "web-1, process 4711 (4KSUEMWQ...)"
	got := outputOf(t, 0, "break", "--yes", "--now", "job")
	if !strings.Contains(got, "held by "+holder) || !strings.Contains(got, "was "+holder) {
		t.Errorf("got %q, want the holder %s before and after the release", got, holder)
	}
}

func TestQueueInJSON(t *testing.T) {
	useServer(t).ZAdd("busy:redlatch:{busy}:queue", 1, " waiter")
	for _, command := range []string{"status", "break"} {
		for waiting, name := range []string{"idle", "busy"} {
			var got struct{ Queue []status.Waiter }
			err := json.Unmarshal([]byte(outputOf(t, 0, command, "--json", name)), &got)
			if err != nil || got.Queue == nil || len(got.Queue) != waiting {
				t.Errorf("%s %s: got %+v, %v, want an array of %d waiters", command, name, got, err, waiting)
			}
		}
	}
}
