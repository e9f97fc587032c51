package faults

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// The data of the server never expires, so locks are the only keys that its policy can evict.
func TestServerThatWouldEvictLocksGrantsNone(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)[0]
		admin.Do(t, s, "SETRANGE", "data", 8<<20, "x")
		admin.Do(t, s, "CONFIG", "SET", "maxmemory-policy", "volatile-lru")
		admin.Do(t, s, "CONFIG", "SET", "maxmemory", "8mb")

		f := newFleet(t, endpointOf(s))
		f.each(t, func(m *member) error {
			for range 2 { // the second try relies on the first one's reading
				if err := m.mutex(freshName(noTag), app.LongTimeout).tryLock(suite.Context(t)); !strings.Contains(fmt.Sprint(err), "volatile-lru") {
					return fmt.Errorf("TryLock: got %v, want an error that names the policy", err)
				}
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
