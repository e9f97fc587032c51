package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// handOver passes a lock to the other process and back. No third client acquires the lock meanwhile, and earlier values
// are useless.
func (u setupUser) handOver() {
	everywhere := func(value string) { // a server that lags behind would keep an old value until it expires
		if !u.cluster {
			held(u, u.nodes, u.prefix+"job", value)
		}
	}
	held, err := u.a.Hold(u.ctx, "job")
	must(u.T, err)
	u.wantKeys("job")
	for i, next := range []*redlatch.Locker{u.b, u.a.With(redlatch.WithOwner("the first process"))} {
		old, token := redlatch.FromContext(held.Context()).Value(), redlatch.FenceOf(held.Context(), "job")
		value, err := held.Detach()
		must(u.T, err)
		must(u.T, held.Release())
		everywhere(value)
		u.wantTaken("a third client", next.Do(u.ctx, "job", noWork, redlatch.WithNoWait()))
		wantErrorIs(u.T, "the old value", next.Do(u.ctx, "job", noWork, redlatch.WithValue(old)), redlatch.ErrLost)
		if held, err = next.Hold(u.ctx, "job", redlatch.WithValue(value)); err != nil {
			u.Fatalf("takeover %d: %v", i+1, err)
		}
		everywhere(redlatch.FromContext(held.Context()).Value())
		u.wantGreaterToken(redlatch.FenceOf(held.Context(), "job"), token)
	}
	must(u.T, held.Release())
}

// A promoted replica has the key of a detached lock, but has missed its takeover and release. With the restart guard,
// the value must not give a client the lock again.
func TestStaleValueAfterAFailover(t *testing.T) {
	skipIfShort(t)
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		p := &pair{group: g, primary: g.Spare(t, 1)[0]}
		setUserInGuide(t, p.primary)
		guard := redlatch.WithRestartGuard(time.Hour)
		wantErrorIs(t, "the first guarded request", vote(t, p.primary, "lock", time.Hour), pool.ErrQuarantined)
		record, err := redis.String(p.primary.Do("GET", guardKey))
		must(t, err)
		ids := record[:strings.LastIndexByte(record, ' ')+1] // backdating the record ends the waiting period
		do(t, p.primary, "SET", guardKey, fmt.Sprint(ids, dataKeptSince(t, p.primary)-2*time.Hour.Milliseconds()))

		s, values := &setup{nodes: []*servers.Server{p.primary}}, make(map[string]string)
		before := s.lockers(t)
		for driver, l := range before {
			held, err := l.Hold(t.Context(), "job", guard, redlatch.WithExpiry(10*time.Minute))
			must(t, err)
			values[driver], err = held.Detach()
			must(t, err)
		}
		replicateAndDisconnect(t, p)
		for driver, l := range before {
			must(t, l.Do(t.Context(), "job", noWork, guard, redlatch.WithValue(values[driver])))
			lock(t, l.NewMutex("job", guard))
			must(t, l.Close(testContext(t)))
		}
		failOver(t, p)

		setUserInGuide(t, p.primary)
		s.nodes[0] = p.primary
		for driver, l := range s.lockers(t) {
			key := s.prefixOf(driver) + "job"
			l = l.With(guard, redlatch.WithExpiry(time.Hour), redlatch.WithNoWait())
			stale := redlatch.WithValue(values[driver])
			wantErrorIs(t, driver+": Do", l.Do(t.Context(), "job", noWork, stale), pool.ErrQuarantined)
			wantErrorIs(t, driver+": Do with a token", l.Do(t.Context(), "job", noWork, stale, redlatch.WithFence()), pool.ErrQuarantined)
			wantErrorIs(t, driver+": Extend", l.NewMutex("job", stale).Extend(t.Context()), pool.ErrQuarantined)
			held(t, s.nodes, key, values[driver])
			if ttl := timeToLive(t, p.primary, key); ttl > 10*time.Minute {
				t.Errorf("%s: the stale key expires in %v, want it not to be extended", driver, ttl)
			}
		}
	})
}
