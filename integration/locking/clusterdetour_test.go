package integration

import (
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// The drivers for rueidis and valkey-go close the extra connection of a detour. These libraries panic if a batch of
// blocking commands is redirected, so the driver must not use such a batch while a slot moves.
func TestDetourWhileASlotMoves(t *testing.T) {
	skipIfShort(t)
	onImages(t, oldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		masters := g.Cluster(t, 3)
		setUserInGuide(t, masters...)
		from, to, name := masters[0], masters[1], "nightly-"+tagsOfMasters[0]
		slot := do(t, from, "CLUSTER", "KEYSLOT", name)
		do(t, to, "CLUSTER", "SETSLOT", slot, "IMPORTING", do(t, from, "CLUSTER", "MYID"))
		connections := func() (ids []string) {
			for line := range strings.Lines(string(do(t, from, "CLIENT", "LIST").([]byte))) {
				if strings.Contains(line, "user=locks") {
					ids = append(ids, strings.Fields(line)[0])
				}
			}
			return ids
		}
		pools := poolsOfUser(t, []string{from.Addr(), to.Addr()}, "")
		for _, library := range []string{"rueidis", "valkey-go"} {
			check := pool.Request{Op: pool.Check, Name: name, Value: "value", Timeout: testTimeout}
			_, err := pools[library].Ask(testContext(t), check)
			must(t, err)
			before := connections()
			check.Detour = true
			_, err = pools[library].Ask(testContext(t), check)
			must(t, err)
			// The clients can open further connections at any time, so the number of connections proves nothing.
			opened := slices.DeleteFunc(connections(), func(id string) bool { return slices.Contains(before, id) })
			do(t, from, "CLUSTER", "SETSLOT", slot, "MIGRATING", do(t, to, "CLUSTER", "MYID"))
			eventually(t, library+" has closed the connection of the detour", func() bool {
				open := connections()
				return len(opened) == 0 || slices.ContainsFunc(opened, func(id string) bool { return !slices.Contains(open, id) })
			})
			do(t, from, "CLUSTER", "SETSLOT", slot, "STABLE")
		}
	})
}
