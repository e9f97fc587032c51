package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
)

// After a restart without data, each holder sets a stand-in. That key keeps out the clients that make no pause, until the holder
// releases it and learns of the loss.
func TestHolderKeepsNewClientsOutAfterARestart(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		expiry := withPause(longPause) // the longest one that has a stand-in
		f := newFleet(t, endpointOf(s))
		mutexes := make(map[string]mutex)
		for _, m := range f {
			mutexes[m.name] = m.mutex(m.name, expiry)
		}
		holders := make(map[string]*redlatch.Held)
		for driver, open := range app.Drivers {
			name := "Hold on " + driver
			h, err := abandoningLocker(t, redlatch.New(open(t, s.Addr()))).Hold(t.Context(), name, expiry)
			suite.Must(t, err)
			holders[name] = h
		}

		locked := time.Now()
		f.each(t, func(m *member) error { return mutexes[m.name].lock(suite.Context(t)) })
		restart(t, s)
		if time.Since(locked) > longPause/2 {
			t.Skip("the machine is so busy that the restart has used up the locks that are not renewed")
		}
		for _, name := range slices.Concat(slices.Collect(maps.Keys(mutexes)), slices.Collect(maps.Keys(holders))) {
			expect.Eventually(t, "the stand-in of "+name, func() bool { return admin.Do(t, s, "EXISTS", name) == int64(1) })
		}

		f.each(t, func(m *member) error {
			lost := redlatch.ErrLost
			if m.redsync != nil {
				lost = dropin.ErrLockAlreadyExpired
			}
			return wantDefended(t, s, m.name, lost, func() error { return mutexes[m.name].unlock(suite.Context(t)) })
		})
		for name, h := range holders {
			expect.ErrorIs(t, name, context.Cause(h.Context()), redlatch.ErrLost)
			if err := wantDefended(t, s, name, redlatch.ErrLost, h.Release); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// A new client cannot tell a restart from a first start, so it gives the holders of an earlier server time to return.
func TestNewClientWaitsForAServerThatHasJustStarted(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		down := restart(t, nodes...)
		app.Lock(t, app.Locker(t, nodes).NewMutex("lock", app.LongTimeout))
		if waited := time.Since(down); waited < newMasterPause {
			t.Errorf("got the lock after %v, want at least %v", waited, newMasterPause)
		}
	})
}

// wantDefended returns an error unless new clients find the lock taken, release returns the error lost, and the lock is free then.
func wantDefended(t *testing.T, s *servers.Server, name string, lost error, release func() error) error {
	rival := app.Locker(t, []*servers.Server{s}).NewMutex(name, app.LongTimeout)
	if err := rival.TryLock(suite.Context(t)); !errors.Is(err, redlatch.ErrTaken) {
		return fmt.Errorf("a new client: got %v, want ErrTaken", err)
	}
	original := redsync.New(redsyncredigo.NewPool(app.RedigoPool(t, s))).NewMutex(name, redsync.WithExpiry(suite.ContentionTimeout))
	if err := original.TryLock(); !errors.As(err, new(*redsync.ErrTaken)) {
		return fmt.Errorf("redsync: got %v, want ErrTaken", err)
	}
	if err := release(); !errors.Is(err, lost) {
		return fmt.Errorf("the release: got %v, want %q", err, lost)
	}
	if err := original.TryLock(); err != nil {
		return fmt.Errorf("redsync after the release: %w", err)
	}
	return nil
}
