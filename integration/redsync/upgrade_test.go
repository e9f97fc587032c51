package redsync

import (
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// Clients contend for a lock during an upgrade, which follows docs/redlock.md. At first, all clients use redsync on one
// node. One after the other, they change to redlatch on this node, later to three nodes, and finally to five nodes.
// Between these steps, the clients use joint configurations. No two clients hold the lock at the same time, and each
// client acquires the lock. Each fencing token is greater than the previous token.
func TestUpgradeFromRedsyncOnOneToFive(t *testing.T) {
	suite.OnNodesOf(t, suite.Images[len(suite.Images)-1:], []int{5}, func(t *testing.T, nodes []*servers.Server) {
		f := newFleet(t, nodes)
		f.turns = 2
		var names []string
		for range 3 {
			names = append(names, f.join("redsync/1"))
		}
		f.round()
		for _, step := range []string{"1", "1+3", "3", "3+5", "5"} {
			if step == "3" { // from now on, all processes hold the lock for longer
				f.startMeasuring()
			}
			for i := range names {
				names[i] = f.replace(names[i], "upgrade/"+step)
			}
		}
		names[0] = f.replace(names[0], "upgrade/3+5") // one client returns to the previous step
		t.Logf("a client held the lock for %.0f %% of %v; turns: %v", 100*f.heldShare(), time.Since(f.measuringSince).Round(time.Millisecond), f.checker.turns)
		f.stop()
		if f.fence == 0 {
			t.Error("got no fencing token")
		}
		expect.Eventually(t, "no lock on any node", func() bool {
			return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
				names, err := admin.KeysOf(s)
				return err != nil || slices.Contains(names, "lock")
			})
		})
	})
}
