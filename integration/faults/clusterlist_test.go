package faults

import (
	"slices"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// After a failover, Redis 7.0 reports the dead server as a shard of its own, without slots.
func TestListAfterAFailoverInACluster(t *testing.T) {
	const image = "redis:7.0"
	suite.SkipWithoutImage(t, image)
	suite.OnImages(t, []string{image}, func(t *testing.T, g *servers.Group) {
		f := newFailover(t, g)
		for _, s := range append(f.Others, f.Replica) {
			admin.SetUser(t, s, "locks", "+scan")
		}
		f.failOver(f.Master.Kill)
		for _, driver := range app.ClusterDrivers {
			l := f.locker(driver)
			prefix := driver + ":"
			want := app.LockMany(t, l, prefix)
			expect.Eventually(t, driver+" lists all locks", func() bool {
				got, err := app.Listed(t, l, prefix)
				return err == nil && slices.Equal(got, want)
			})
		}
	})
}
