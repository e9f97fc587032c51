package integration

import (
	"slices"
	"testing"

	"github.com/redlatch/redlatch/integration/servers"
)

// After a failover, Redis 7.0 reports the dead server as a shard of its own, without slots.
func TestListAfterAFailoverInACluster(t *testing.T) {
	const image = "redis:7.0"
	skipWithoutImage(t, image)
	onImages(t, []string{image}, func(t *testing.T, g *servers.Group) {
		f := newFailover(t, g)
		for _, s := range append(f.Others, f.Replica) {
			setUser(t, s, "locks", "+scan")
		}
		f.failOver(f.Master.Kill)
		for _, driver := range clusterDrivers {
			l := f.locker(driver)
			prefix := driver + ":"
			want := lockMany(t, l, prefix)
			eventually(t, driver+" lists all locks", func() bool {
				got, err := listed(t, l, prefix)
				return err == nil && slices.Equal(got, want)
			})
		}
	})
}
