package locking

import (
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
)

// The drivers for rueidis and valkey-go close the extra connection of a detour. These libraries panic if a batch of
// blocking commands is redirected, so the driver must not use such a batch while a slot moves.
func TestDetourWhileASlotMoves(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		masters := g.Cluster(t, 3)
		admin.SetUserInGuide(t, masters...)
		from, to, name := masters[0], masters[1], "nightly-"+tagsOfMasters[0]
		slot := admin.Do(t, from, "CLUSTER", "KEYSLOT", name)
		admin.Do(t, to, "CLUSTER", "SETSLOT", slot, "IMPORTING", admin.Do(t, from, "CLUSTER", "MYID"))
		connections := func() (ids []string) {
			for line := range strings.Lines(string(admin.Do(t, from, "CLIENT", "LIST").([]byte))) {
				if strings.Contains(line, "user=locks") {
					ids = append(ids, strings.Fields(line)[0])
				}
			}
			return ids
		}
		pools := app.PoolsOfUser(t, []string{from.Addr(), to.Addr()}, "")
		for _, library := range []string{"rueidis", "valkey-go"} {
			check := protocol.Request{Op: protocol.Check, Name: name, Value: "value", Timeout: suite.Timeout}
			_, err := pools[library].Ask(suite.Context(t), check)
			suite.Must(t, err)
			before := connections()
			check.Detour = true
			_, err = pools[library].Ask(suite.Context(t), check)
			suite.Must(t, err)
			// The clients can open further connections at any time, so the number of connections proves nothing.
			opened := slices.DeleteFunc(connections(), func(id string) bool { return slices.Contains(before, id) })
			admin.Do(t, from, "CLUSTER", "SETSLOT", slot, "MIGRATING", admin.Do(t, to, "CLUSTER", "MYID"))
			expect.Eventually(t, library+" has closed the connection of the detour", func() bool {
				open := connections()
				return len(opened) == 0 || slices.ContainsFunc(opened, func(id string) bool { return !slices.Contains(open, id) })
			})
			admin.Do(t, from, "CLUSTER", "SETSLOT", slot, "STABLE")
		}
	})
}
