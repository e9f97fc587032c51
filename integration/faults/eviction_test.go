package faults

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// The data of the server never expires, so its policy would evict locks first.
func TestFullServerGrantsLocksUntilItHasEvictedAKey(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)[0]
		admin.Do(t, s, "SETRANGE", "data", 64<<20, "x") // so large that the buffers of the clients make no difference
		used, err := strconv.Atoi(admin.Info(t, s, "memory")["used_memory"])
		suite.Must(t, err)
		admin.Do(t, s, "CONFIG", "SET", "maxmemory-policy", "volatile-lru")
		admin.Do(t, s, "CONFIG", "SET", "maxmemory", used*100/92)

		f := newFleet(t, endpointOf(s))
		f.each(t, func(m *member) error {
			own := m.mutex(m.name, app.LongTimeout)
			if err := own.tryLock(suite.Context(t)); err != nil {
				return fmt.Errorf("TryLock before the first eviction: %w", err)
			}
			return own.unlock(suite.Context(t))
		})
		suite.Must(t, app.Locker(t, []*servers.Server{s}).Check(suite.Context(t)).Err())

		admin.Do(t, s, "SET", "cached", "x", "EX", 3600)
		admin.Do(t, s, "SETRANGE", "cached", 16<<20, "x")
		expect.Eventually(t, "an eviction", func() bool { return admin.Do(t, s, "EXISTS", "cached") == int64(0) })
		append(f, newFleet(t, endpointOf(s))...).each(t, func(m *member) error {
			if err := m.mutex(freshName(noTag), app.LongTimeout).tryLock(suite.Context(t)); !strings.Contains(fmt.Sprint(err), "volatile-lru") {
				return fmt.Errorf("TryLock: got %v, want an error that names the policy", err)
			}
			return nil
		})
		if err := app.Locker(t, []*servers.Server{s}).Check(suite.Context(t)).Err(); !strings.Contains(fmt.Sprint(err), "volatile-lru") {
			t.Errorf("Check: got %v, want an error that names the policy", err)
		}

		admin.Do(t, s, "CONFIG", "SET", "maxmemory", "1gb")
		expect.Eventually(t, "a lock for each client", func() bool {
			return !slices.ContainsFunc(f, func(m *member) bool {
				return m.mutex(freshName(noTag), app.LongTimeout).tryLock(suite.Context(t)) != nil
			})
		})
	})
}
