package faults

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

func TestPauseAfterAFailoverBySentinel(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		master, replica := g.Local(t, servers.Local{}), g.Local(t, servers.Local{})
		suite.Must(t, replica.Follow(master))
		sentinel := g.Local(t, servers.Local{Monitor: master})
		expect.Eventually(t, "the Sentinel lists the replica", func() bool {
			replicas, err := redis.Values(sentinel.Do("SENTINEL", "REPLICAS", "mymaster"))
			return err == nil && len(replicas) == 1
		})
		node := endpoint{addrs: []string{sentinel.Addr()}, master: "mymaster"}
		wantPauseAfterFailover(t, noTag, node, replica, func() {
			suite.Must(t, master.Kill())
			expect.Eventually(t, "the Sentinel announces the replica", func() bool {
				addr, _ := node.masterAddr(t.Context())
				if addr != replica.Addr() {
					sentinel.Do("SENTINEL", "FAILOVER", "mymaster") // saves 30 s; fails while a failover is under way
				}
				return addr == replica.Addr()
			})
		})
	})
}

func TestPauseAfterAFailoverInACluster(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		c := failover{t, g.FailoverCluster(t)}
		f := wantPauseAfterFailover(t, middleTag, endpointOf(c.Others...), c.Replica, func() { c.failOver(c.Master.Kill) })
		f.wantNoPause(t, firstTag)
	})
}

// wantPauseAfterFailover checks that the calls that can outwait a pause do so after failOver has promoted the replica, and that
// other calls go on. It returns clients that have seen the failover.
func wantPauseAfterFailover(t *testing.T, tag string, node endpoint, replica *servers.Server, failOver func()) fleet {
	t.Helper()
	suite.Must(t, replica.AwaitAge())
	suite.Must(t, replica.StopReplication())
	f, holder := newFleet(t, node), unguardedLocker(t, node)
	for _, m := range f {
		app.Lock(t, holder.NewMutex(tag+m.name))
	}
	used := time.Now()
	f.wantNoPause(t, tag)

	failOver()
	promoted := time.Now()
	var judged atomic.Int64
	f.each(t, func(m *member) error {
		if err := m.reach(tag); err != nil {
			return fmt.Errorf("TryLock: %w", err)
		}
		// Only a call whose expiry reaches back to the last use of the old master pauses.
		pause := max(time.Since(used), shortPause)
		if pause > longPause {
			return nil
		}
		judged.Add(1)
		if err := wantPause(m.lockPatiently(t, tag+m.name), "the server has replaced another master"); err != nil {
			return fmt.Errorf("a patient Lock: %w", err)
		}
		if err := m.overtake(t, tag+m.name); err != nil {
			return err
		}
		return callAll(t, m.calls(pause, manyTries), tag, promoted.Add(pause))
	})
	if judged.Load() == 0 {
		t.Skip("the machine is so busy that the failover has taken longer than any pause")
	}
	return f
}

// overtake acquires a lock for which a patient call of the member waits, with calls that cannot outwait the pause.
func (m *member) overtake(t *testing.T, name string) error {
	own := m.mutex(name, lasting)
	if err := own.tryLock(suite.Context(t)); err != nil {
		return fmt.Errorf("TryLock beside a paused call: %w", err)
	}
	if err := own.unlock(suite.Context(t)); err != nil {
		return fmt.Errorf("Unlock: %w", err)
	}
	if err := own.lock(suite.Context(t)); err != nil {
		return fmt.Errorf("Lock with a short deadline, beside a paused call: %w", err)
	}
	return nil
}
