// Package expect contains the assertions that the tests on real servers share: on keys, on errors and on leaks.
package expect

import (
	"slices"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// Eventually waits until the given condition is true. If the condition is still false after suite.Timeout, the test
// fails with a message that contains the given text.
func Eventually(t testing.TB, what string, is func() bool) {
	t.Helper()
	for start := time.Now(); !is(); {
		if time.Since(start) > suite.Timeout {
			t.Fatalf("timed out after %v, want: %s", suite.Timeout, what)
		}
		time.Sleep(5 * time.Millisecond) // polls, because servers do not report changes
	}
}

// Held waits until the key has the given value on every node.
func Held(t testing.TB, nodes []*servers.Server, name, value string) {
	t.Helper()
	Eventually(t, "the key on every node", func() bool {
		return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
			got, err := redis.String(s.Do("GET", name))
			return err != nil || got != value
		})
	})
}

// NothingLeft waits until no node has any key.
func NothingLeft(t testing.TB, nodes []*servers.Server) {
	t.Helper()
	defer LogKeys(t, nodes)
	Eventually(t, "no key on any node", func() bool { return admin.KeyCount(nodes...) == 0 })
}

// NothingLeftForGood waits until the nodes have had no keys for 50 ms. That is long enough for a delayed command to
// arrive, so the check notices if such a command sets a key again.
func NothingLeftForGood(t testing.TB, nodes []*servers.Server) {
	t.Helper()
	defer LogKeys(t, nodes)
	since := time.Now()
	Eventually(t, "no key on any node for good", func() bool {
		if admin.KeyCount(nodes...) != 0 {
			since = time.Now()
		}
		return time.Since(since) > 50*time.Millisecond // long enough for many round trips
	})
}

// LogKeys logs the keys on the nodes if the test has failed.
func LogKeys(t testing.TB, nodes []*servers.Server) {
	t.Helper()
	if !t.Failed() {
		return
	}
	for i, s := range nodes {
		names, err := admin.KeysOf(s)
		if err != nil {
			t.Logf("node #%d: %v", i, err)
		}
		for _, name := range names {
			value, err := s.Do("GET", name)
			if err != nil { // the key is a wait queue
				value, _ = redis.Strings(s.Do("ZRANGE", name, 0, -1))
			}
			t.Logf("node #%d: the key %.40q holds %.80q and expires in %v", i, name, value, admin.TimeToLive(t, s, name))
		}
	}
}

// ExtendedOnAll waits until the time to live of the key is almost a minute on every node.
func ExtendedOnAll(t testing.TB, nodes []*servers.Server, name string) {
	t.Helper()
	Eventually(t, "almost a minute to live on every node", func() bool {
		return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
			ttl := admin.TimeToLive(t, s, name)
			return ttl < 35*time.Second || ttl > time.Minute
		})
	})
}

// NothingSent checks that the nodes have run no command since their statistics were reset.
func NothingSent(t *testing.T, nodes []*servers.Server) {
	t.Helper()
	for i, s := range nodes {
		if sent := admin.Commands(t, s); len(sent) != 0 {
			t.Errorf("node #%d has received the commands %v, want none", i, sent)
		}
	}
}
