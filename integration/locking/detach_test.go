package locking

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// handOver passes a lock to the other process and back. No third client acquires the lock meanwhile, and earlier values
// are useless.
func (u setupUser) handOver() {
	everywhere := func(value string) { // a server that lags behind would keep an old value until it expires
		if !u.cluster {
			expect.Held(u, u.nodes, u.prefix+"job", value)
		}
	}
	held, err := u.a.Hold(u.ctx, "job")
	suite.Must(u.T, err)
	u.wantKeys("job")
	for i, next := range []*redlatch.Locker{u.b, u.a.With(redlatch.WithOwner("the first process"))} {
		old, token := redlatch.FromContext(held.Context()).Value(), redlatch.FenceOf(held.Context(), "job")
		value, err := held.Detach()
		suite.Must(u.T, err)
		suite.Must(u.T, held.Release())
		everywhere(value)
		u.wantTaken("a third client", next.Do(u.ctx, "job", app.NoWork, redlatch.WithNoWait()))
		expect.ErrorIs(u.T, "the old value", next.Do(u.ctx, "job", app.NoWork, redlatch.WithValue(old)), redlatch.ErrLost)
		if held, err = next.Hold(u.ctx, "job", redlatch.WithValue(value)); err != nil {
			u.Fatalf("takeover %d: %v", i+1, err)
		}
		everywhere(redlatch.FromContext(held.Context()).Value())
		u.wantGreaterToken(redlatch.FenceOf(held.Context(), "job"), token)
	}
	suite.Must(u.T, held.Release())
}

// A promoted replica has the key of a detached lock, but has missed its takeover and release. With the restart guard,
// the value must not give a client the lock again.
func TestStaleValueAfterAFailover(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		p := &admin.Pair{Group: g, Primary: g.Spare(t, 1)[0]}
		admin.SetUserInGuide(t, p.Primary)
		guard := redlatch.WithRestartGuard(time.Hour)
		expect.ErrorIs(t, "the first guarded request", app.Vote(t, p.Primary, "lock", time.Hour), pool.ErrQuarantined)
		record, err := redis.String(p.Primary.Do("GET", admin.GuardKey))
		suite.Must(t, err)
		ids := record[:strings.LastIndexByte(record, ' ')+1] // backdating the record ends the waiting period
		admin.Do(t, p.Primary, "SET", admin.GuardKey, fmt.Sprint(ids, admin.DataKeptSince(t, p.Primary)-2*time.Hour.Milliseconds()))

		s, values := &setup{nodes: []*servers.Server{p.Primary}}, make(map[string]string)
		before := s.lockers(t)
		for driver, l := range before {
			held, err := l.Hold(t.Context(), "job", guard, redlatch.WithExpiry(10*time.Minute))
			suite.Must(t, err)
			values[driver], err = held.Detach()
			suite.Must(t, err)
		}
		admin.ReplicateAndDisconnect(t, p)
		for driver, l := range before {
			suite.Must(t, l.Do(t.Context(), "job", app.NoWork, guard, redlatch.WithValue(values[driver])))
			app.Lock(t, l.NewMutex("job", guard))
			suite.Must(t, l.Close(suite.Context(t)))
		}
		admin.FailOver(t, p)

		admin.SetUserInGuide(t, p.Primary)
		s.nodes[0] = p.Primary
		for driver, l := range s.lockers(t) {
			key := s.prefixOf(driver) + "job"
			l = l.With(guard, redlatch.WithExpiry(time.Hour), redlatch.WithNoWait())
			stale := redlatch.WithValue(values[driver])
			expect.ErrorIs(t, driver+": Do", l.Do(t.Context(), "job", app.NoWork, stale), pool.ErrQuarantined)
			expect.ErrorIs(t, driver+": Do with a token", l.Do(t.Context(), "job", app.NoWork, stale, redlatch.WithFence()), pool.ErrQuarantined)
			expect.ErrorIs(t, driver+": Extend", l.NewMutex("job", stale).Extend(t.Context()), pool.ErrQuarantined)
			expect.Held(t, s.nodes, key, values[driver])
			if ttl := admin.TimeToLive(t, p.Primary, key); ttl > 10*time.Minute {
				t.Errorf("%s: the stale key expires in %v, want it not to be extended", driver, ttl)
			}
		}
	})
}
