package compat

import (
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/servers"
)

const (
	guardKey          = "{redlatch}:guard"
	configurationsKey = "{redlatch}:configurations"
)

// A site is a set of servers on which processes of any version use the lock "job".
type site struct {
	*testing.T
	group     *servers.Group
	nodes     []*servers.Server
	addresses []string // the servers that new processes use
	env       []string // additional environment variables of new commands
}

// newSite returns n empty servers. Without Docker, it skips the test.
func newSite(t *testing.T, n int) *site {
	needServers(t)
	group := engine.Lease(t, image)
	s := &site{T: t, group: group, nodes: group.Nodes(t, n)}
	for _, node := range s.nodes {
		s.addresses = append(s.addresses, node.Addr())
	}
	return s
}

func needServers(t *testing.T) {
	if engine == nil {
		t.Skip("needs Docker")
	}
}

// worker starts the program testdata/worker with the library of v.
func (s *site) worker(v version, flags ...string) *process {
	return start(s.T, nil, v.worker(s.T), append(flags, "-redis="+strings.Join(s.addresses, ","))...)
}

// worker returns the path of the program testdata/worker with the library of v.
func (v version) worker(t *testing.T) string {
	source, err := filepath.Abs("testdata/worker/main.go")
	must(t, err)
	return v.build(t, "worker", source)
}

// redlatch starts the command of v with the site's servers. Spaces separate the arguments, except after -c.
func (s *site) redlatch(v version, line string) *process {
	line, script, found := strings.Cut(line, " -c ")
	args := strings.Fields(line)
	if !strings.Contains(line, "--from") {
		args = slices.Insert(args, 1, "--redis="+strings.Join(s.addresses, ","))
	}
	if found {
		args = append(args, "-c", script)
	}
	return start(s.T, s.env, v.command(s.T), args...)
}

// hold returns a process that holds the lock until its input is closed.
func (s *site) hold(v version) *process {
	p := s.redlatch(v, "run --expiry 300 job -c echo; cat")
	p.receive()
	return p
}

// holdInWorker starts a process that holds the lock with the default value of the library.
func (s *site) holdInWorker(v version) {
	p := s.worker(v)
	p.send("lock")
	p.receive()
}

// holdAsReaders starts two processes that hold the lock as readers.
func (s *site) holdAsReaders(v version) {
	for range 2 {
		s.redlatch(v, "run --shared --expiry 300 job -c echo; cat").receive()
	}
}

// holdPermits starts two processes that hold both permits of the lock.
func (s *site) holdPermits(v version) {
	for range 2 {
		s.redlatch(v, "run --permits 2 --expiry 300 job -c echo; cat").receive()
	}
}

// enqueue adds a client to the empty wait queue, and returns when the client listens for notifications.
func (s *site) enqueue(v version) {
	s.redlatch(v, "run job true")
	s.until("a client that listens", func() bool {
		queue := s.queue(s.nodes[0])
		return len(queue) == 1 && !strings.HasPrefix(queue[0], " ")
	})
}

// queue returns the members of the lock's wait queues, including that for permits.
func (s *site) queue(node *servers.Server) (members []string) {
	for _, key := range s.list(node, "KEYS", "*job*") {
		if key != readersKey && s.text(node, "TYPE", key) == "zset" {
			members = append(members, s.list(node, "ZRANGE", key, 0, -1)...)
		}
	}
	return members
}

// register makes v register two configurations: all servers, and the move from the first server to all servers.
func (s *site) register(v version) {
	for i, flags := range []string{"", "--from " + s.addresses[0] + " --to " + strings.Join(s.addresses, ",")} {
		s.until("a registration on each server", func() bool {
			s.redlatch(v, "run "+flags+" job true").succeed()
			return !slices.ContainsFunc(s.nodes, func(node *servers.Server) bool {
				return len(s.list(node, "ZRANGE", configurationsKey, 0, -1)) <= i
			})
		})
	}
}

// restrict makes new commands connect as a user that has all permissions, except for those that the rule removes.
func (s *site) restrict(rule string) {
	for i, node := range s.nodes {
		s.text(node, "ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", rule)
		s.addresses[i] = "redis://app@" + node.Addr()
	}
	s.env = []string{"REDLATCH_PASSWORD=secret"}
}

// failLast replaces the last server by one that closes each connection. Another program could take an unused port.
func (s *site) failLast() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(s.T, err)
	s.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			conn.Close()
		}
	}()
	s.addresses[len(s.addresses)-1] = listener.Addr().String()
}

// dial returns a connection to the first server, which lasts until the test ends.
func (s *site) dial() redis.Conn {
	conn, err := redis.Dial("tcp", s.nodes[0].Addr())
	must(s.T, err)
	s.Cleanup(func() { conn.Close() })
	return conn
}

// text sends a command that returns a string.
func (s *site) text(node *servers.Server, command string, args ...any) string {
	s.Helper()
	reply, err := redis.String(node.Do(command, args...))
	must(s.T, err)
	return reply
}

// list sends a command that returns an array of strings.
func (s *site) list(node *servers.Server, command string, args ...any) []string {
	s.Helper()
	reply, err := redis.Strings(node.Do(command, args...))
	must(s.T, err)
	return reply
}

// until polls until the condition is true. Other processes change the servers, so virtual time cannot be used.
func (s *site) until(want string, condition func() bool) {
	s.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.Fatalf("got a timeout, want %s", want)
		}
	}
}
