// Package admin acts on test servers as their administrator does. It sends commands, reads keys and statistics, creates
// users, and causes faults. None of this goes through redlatch.
package admin

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// Do sends one command to s and returns the reply. An error ends the test.
func Do(t testing.TB, s *servers.Server, command string, args ...any) any {
	t.Helper()
	reply, err := s.Do(command, args...)
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return reply
}

// Together sends several commands in one packet, so that the server runs no other command in between. Unlike a transaction, they
// can change the server's role. Spaces separate the arguments. An error ends the test.
func Together(t *testing.T, s *servers.Server, commands ...string) {
	t.Helper()
	conn, err := redis.Dial("tcp", s.Addr(), redis.DialReadTimeout(suite.Timeout))
	suite.Must(t, err)
	defer conn.Close()
	for _, command := range commands {
		words := strings.Fields(command)
		suite.Must(t, conn.Send(words[0], redis.Args{}.AddFlat(words[1:])...))
	}
	suite.Must(t, conn.Flush())
	for range commands {
		_, err := conn.Receive()
		suite.Must(t, err)
	}
}

// All runs a callback for all servers concurrently. An error ends the test.
func All(t testing.TB, nodes []*servers.Server, what func(*servers.Server) error) {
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

// Command returns a function that sends the command to a server. The function can be passed to [All].
func Command(name string, args ...any) func(*servers.Server) error {
	return func(s *servers.Server) error {
		_, err := s.Do(name, args...)
		return err
	}
}

// GuardKey is the key in which the restart guard stores its state.
const GuardKey = "{redlatch}:guard"

// KeyCount returns the total number of keys that KeysOf finds on the nodes. It returns -1 if a node does not
// answer.
func KeyCount(nodes ...*servers.Server) int {
	sum := 0
	for _, s := range nodes {
		names, err := KeysOf(s)
		if err != nil {
			return -1
		}
		sum += len(names)
	}
	return sum
}

// KeysOf returns the names of all keys on s that belong to locks. It omits the three keys in which redlatch stores the
// server's identity, the clients' configurations and the state of the restart guard.
func KeysOf(s *servers.Server) ([]string, error) {
	names, err := redis.Strings(s.Do("KEYS", "*"))
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains([]string{"{redlatch}:node", "{redlatch}:configurations", "{redlatch}:guard"}, name)
	}), err
}

// TimeToLive returns the time to live of the key on s.
func TimeToLive(t testing.TB, s *servers.Server, name string) time.Duration {
	t.Helper()
	ms, err := redis.Int64(Do(t, s, "PTTL", name), nil)
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(ms) * time.Millisecond
}

// ShortenOnAll sets the time to live of the key to half a minute on every node.
func ShortenOnAll(t testing.TB, nodes []*servers.Server, name string) {
	t.Helper()
	All(t, nodes, Command("PEXPIRE", name, 30_000))
}

// Commands returns how often the server has run each command since its statistics were reset. It also counts the
// commands that scripts have run.
func Commands(t testing.TB, s *servers.Server) map[string]int {
	t.Helper()
	calls := make(map[string]int)
	for name, stats := range Info(t, s, "commandstats") {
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

// Info returns the fields in a section of the server's reply to INFO.
func Info(t testing.TB, s *servers.Server, section string) map[string]string {
	t.Helper()
	text, err := redis.String(Do(t, s, "INFO", section), nil)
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

// Connections returns the number of connections to s.
func Connections(t testing.TB, s *servers.Server) int {
	t.Helper()
	n, err := strconv.Atoi(Info(t, s, "clients")["connected_clients"])
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// MaxConnections returns the highest connection count among the nodes.
func MaxConnections(t *testing.T, nodes []*servers.Server) int {
	t.Helper()
	most := 0
	for _, s := range nodes {
		most = max(most, Connections(t, s))
	}
	return most
}

// SubscriptionsOn returns the number of connections with a subscription.
func SubscriptionsOn(t *testing.T, s *servers.Server) int {
	return strings.Count(string(Do(t, s, "CLIENT", "LIST", "TYPE", "pubsub").([]byte)), "\n")
}

// DataKeptSince returns the timestamp that the restart guard has stored on s. The restart guard assumes that the server
// has lost no data since that time.
func DataKeptSince(t *testing.T, s *servers.Server) int64 {
	t.Helper()
	record, err := redis.String(s.Do("GET", GuardKey))
	suite.Must(t, err)
	since, err := strconv.ParseInt(record[strings.LastIndexByte(record, ' ')+1:], 10, 64)
	suite.Must(t, err)
	return since
}
