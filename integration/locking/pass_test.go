package locking

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// wantPass checks that the release of each of two permits removes a waiting client from the queue, for an offer.
func wantPass(t *testing.T, p pool.Pool, name string) {
	ask := func(req protocol.Request) protocol.Answer {
		req.Timeout, req.Expiry = suite.Timeout, 10*suite.Timeout
		a, err := p.Ask(suite.Context(t), req)
		suite.Must(t, err)
		return a
	}
	for permit := range 2 {
		key := protocol.PermitKey(name, permit)
		ask(protocol.Request{Op: protocol.Acquire, Name: key, Value: "holder"})
		ask(protocol.Request{Op: protocol.Check, Name: name, Value: "next", Permits: &protocol.PermitRequest{Permits: 2}})
		pass := &protocol.Pass{Name: name, Value: "ticket", Permits: 2, Permit: permit}
		if a := ask(protocol.Request{Op: protocol.Release, Name: key, Value: "holder", HandOver: true, Pass: pass}); a.State != protocol.Yes || a.Permits == nil {
			t.Errorf("%s: got %+v, want a release with an offer", key, a)
		}
		left := ask(protocol.Request{Op: protocol.Check, Name: name, Value: "next", Permits: &protocol.PermitRequest{Permits: 2, Leave: true}})
		if offers := left.Permits.Offers; len(offers) != 1 || offers[0].Permit != permit {
			t.Errorf("%s: got the offers %v, want that of the permit %d", key, offers, permit)
		}
	}
}

func TestReleaseOffersItsPermitOnACluster(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.Cluster(t, 2)
		admin.SetUserInGuide(t, nodes...)
		addrs := []string{nodes[0].Addr(), nodes[1].Addr()}
		pools := app.PoolsOfUser(t, addrs, "")
		for _, driver := range app.ClusterDrivers {
			wantPass(t, pools[driver], "nightly-"+driver)
			wantPass(t, pools[driver], "nightly-{tag}"+driver)
		}
		for driver, p := range prefixHook(fixedPrefix).pools(t, addrs) {
			wantPass(t, p, "{tag}"+driver)
		}
		expect.NothingLeft(t, nodes)
	})
}

// sharePermits lets a goroutine for each Locker take turns with two permits.
func sharePermits(t *testing.T, lockers []*redlatch.Locker, name string) {
	var inUse [2]sync.Mutex
	work := func(ctx context.Context) error { return exclusively(&inUse[redlatch.Permit(ctx)]) }
	suite.Must(t, suite.Concurrently(len(lockers), func(i int) (err error) {
		for n := 0; n < 5 && err == nil; n++ {
			err = lockers[i].Do(suite.Context(t), name, work, app.LongTimeout, redlatch.WithPermits(2))
		}
		return err
	}))
}

func TestPermitsInAMovingSlot(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		const prefix = "nightly-{06S}" // the hash slot of the tag is 0, which belongs to the first server
		nodes := g.Cluster(t, 2)
		admin.SetUserInGuide(t, nodes...)
		pools := app.PoolsOfUser(t, []string{nodes[0].Addr(), nodes[1].Addr()}, "")
		var lockers []*redlatch.Locker
		var held []*redlatch.Mutex
		for _, driver := range app.ClusterDrivers {
			l := app.ClosingLocker(t, redlatch.New(pools[driver]))
			lockers = append(lockers, l)
			for range 2 {
				m := l.NewMutex(prefix+driver, app.LongTimeout, redlatch.WithPermits(2))
				app.Lock(t, m)
				held = append(held, m)
			}
		}
		suite.Must(t, nodes[0].MoveSlot(0, nodes[1], 10, sync.OnceFunc(func() {
			for _, m := range held {
				app.Unlock(t, m)
			}
			sharePermits(t, lockers, prefix)
		})))
		for _, driver := range app.ClusterDrivers {
			sharePermits(t, lockers, prefix+driver)
		}
	})
}

func TestPermitIsReleasedAfterItsQueueWasDenied(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.Nodes(t, 1)
		admin.SetUserInGuide(t, nodes...)
		var held []*redlatch.Mutex
		for driver, p := range app.PoolsOfUser(t, []string{nodes[0].Addr()}, "") {
			m := app.ClosingLocker(t, redlatch.New(p)).NewMutex(fmt.Sprintf("nightly-%s.", driver), app.LongTimeout, redlatch.WithPermits(2))
			app.Lock(t, m)
			held = append(held, m)
		}
		expect.Eventually(t, "no offers", func() bool { return len(admin.Do(t, nodes[0], "KEYS", "*:offers").([]any)) == 0 })
		admin.SetUser(t, nodes[0], "locks", "resetkeys", "~*.", "~*:permit:1", "~*:queue")
		for _, m := range held {
			app.Unlock(t, m)
		}
		expect.NothingLeft(t, nodes)
	})
}
