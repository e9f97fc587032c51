package integration

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/servers"
)

// The function do sends one command to s and returns the reply. An error ends the test.
func do(t testing.TB, s *servers.Server, command string, args ...any) any {
	t.Helper()
	reply, err := s.Do(command, args...)
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return reply
}

// all runs a callback for all servers concurrently. An error ends the test.
func all(t testing.TB, nodes []*servers.Server, what func(*servers.Server) error) {
	t.Helper()
	errs := make([]error, len(nodes))
	var group sync.WaitGroup
	for i, s := range nodes {
		group.Go(func() { errs[i] = what(s) })
	}
	group.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// command returns a function that sends the command to a server. The function can be passed to the helper named all.
func command(name string, args ...any) func(*servers.Server) error {
	return func(s *servers.Server) error {
		_, err := s.Do(name, args...)
		return err
	}
}

// eventually waits until the given condition is true. If the condition is still false after testTimeout, the test
// fails with a message that contains the given text.
func eventually(t testing.TB, what string, is func() bool) {
	t.Helper()
	for start := time.Now(); !is(); {
		if time.Since(start) > testTimeout {
			t.Fatalf("timed out after %v, want: %s", testTimeout, what)
		}
		time.Sleep(5 * time.Millisecond) // polls, because servers do not report changes
	}
}

// held waits until the key has the given value on every node.
func held(t testing.TB, nodes []*servers.Server, name, value string) {
	t.Helper()
	eventually(t, "the key on every node", func() bool {
		return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
			got, err := redis.String(s.Do("GET", name))
			return err != nil || got != value
		})
	})
}

// nothingLeft waits until no node has any key.
func nothingLeft(t testing.TB, nodes []*servers.Server) {
	t.Helper()
	defer logKeys(t, nodes)
	eventually(t, "no key on any node", func() bool { return keys(nodes...) == 0 })
}

// nothingLeftForGood waits until the nodes have had no keys for 50 ms. That is long enough for a delayed command to
// arrive, so the check notices if such a command sets a key again.
func nothingLeftForGood(t testing.TB, nodes []*servers.Server) {
	t.Helper()
	defer logKeys(t, nodes)
	since := time.Now()
	eventually(t, "no key on any node for good", func() bool {
		if keys(nodes...) != 0 {
			since = time.Now()
		}
		return time.Since(since) > 50*time.Millisecond // long enough for many round trips
	})
}

// logKeys logs the keys on the nodes if the test has failed.
func logKeys(t testing.TB, nodes []*servers.Server) {
	t.Helper()
	if !t.Failed() {
		return
	}
	for i, s := range nodes {
		names, err := keysOf(s)
		if err != nil {
			t.Logf("node #%d: %v", i, err)
		}
		for _, name := range names {
			value, err := s.Do("GET", name)
			if err != nil { // the key is a wait queue
				value, _ = redis.Strings(s.Do("ZRANGE", name, 0, -1))
			}
			t.Logf("node #%d: the key %.40q holds %.80q and expires in %v", i, name, value, timeToLive(t, s, name))
		}
	}
}

// The function keys returns the total number of keys that keysOf finds on the nodes. It returns -1 if a node does not
// answer.
func keys(nodes ...*servers.Server) int {
	sum := 0
	for _, s := range nodes {
		names, err := keysOf(s)
		if err != nil {
			return -1
		}
		sum += len(names)
	}
	return sum
}

// keysOf returns the names of all keys on s that belong to locks. It omits the three keys in which redlatch stores the
// server's identity, the clients' configurations and the state of the restart guard.
func keysOf(s *servers.Server) ([]string, error) {
	names, err := redis.Strings(s.Do("KEYS", "*"))
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains([]string{"{redlatch}:node", "{redlatch}:configurations", "{redlatch}:guard"}, name)
	}), err
}

// timeToLive returns the time to live of the key on s.
func timeToLive(t testing.TB, s *servers.Server, name string) time.Duration {
	t.Helper()
	ms, err := redis.Int64(do(t, s, "PTTL", name), nil)
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(ms) * time.Millisecond
}

// shortenOnAll sets the time to live of the key to half a minute on every node.
func shortenOnAll(t testing.TB, nodes []*servers.Server, name string) {
	t.Helper()
	all(t, nodes, command("PEXPIRE", name, 30_000))
}

// extendedOnAll waits until the time to live of the key is almost a minute on every node.
func extendedOnAll(t testing.TB, nodes []*servers.Server, name string) {
	t.Helper()
	eventually(t, "almost a minute to live on every node", func() bool {
		return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
			ttl := timeToLive(t, s, name)
			return ttl < 35*time.Second || ttl > time.Minute
		})
	})
}

// commands returns how often the server has run each command since its statistics were reset. It also counts the
// commands that scripts have run.
func commands(t testing.TB, s *servers.Server) map[string]int {
	t.Helper()
	calls := make(map[string]int)
	for name, stats := range info(t, s, "commandstats") {
		name, found := strings.CutPrefix(name, "cmdstat_")
		if s.Redis60() {
			name = strings.NewReplacer("config", "config|resetstat", "pubsub", "pubsub|numsub").Replace(name)
		}
		if !found || name == "info" || name == "config|resetstat" {
			continue
		}
		count, _, _ := strings.Cut(strings.TrimPrefix(stats, "calls="), ",")
		n, err := strconv.Atoi(count)
		if err != nil {
			t.Fatalf("INFO commandstats: %s:%s", name, stats)
		}
		calls[name] = n
	}
	return calls
}

// info returns the fields in a section of the server's reply to INFO.
func info(t testing.TB, s *servers.Server, section string) map[string]string {
	t.Helper()
	text, err := redis.String(do(t, s, "INFO", section), nil)
	if err != nil {
		t.Fatal(err)
	}
	fields := make(map[string]string)
	for line := range strings.Lines(text) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), ":"); found {
			fields[name] = value
		}
	}
	return fields
}

// The function clients returns the number of connections to s.
func clients(t testing.TB, s *servers.Server) int {
	t.Helper()
	n, err := strconv.Atoi(info(t, s, "clients")["connected_clients"])
	if err != nil {
		t.Fatal(err)
	}
	return n
}
