package admin

import (
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// A Fault is a temporary failure of a server. Begin causes the failure, and End repairs the server.
type Fault struct{ Begin, End func(*servers.Server) error }

// A paused server accepts connections but does not answer, and a disconnected server has no network. A killed server stays
// down until End, but a restarted server is back when Begin returns.
var (
	Paused       = Fault{(*servers.Server).Pause, (*servers.Server).Unpause}
	Killed       = Fault{(*servers.Server).Kill, (*servers.Server).Start}
	Disconnected = Fault{(*servers.Server).Disconnect, (*servers.Server).Connect}
	Restarted    = Fault{Restart, func(*servers.Server) error { return nil }}
)

// Restart kills a server and starts it again, without its data.
func Restart(s *servers.Server) error {
	if err := s.Kill(); err != nil {
		return err
	}
	return s.Start()
}

// WhilePaused pauses the only node, calls the given function, and resumes the node.
func WhilePaused(t *testing.T, s *servers.Server, call func()) {
	t.Helper()
	only := []*servers.Server{s}
	All(t, only, Paused.Begin)
	call()
	All(t, only, Paused.End)
}

// A Pair contains the server that grants the lock, and the replica of this server if there is one.
type Pair struct {
	Group   *servers.Group
	Primary *servers.Server
	Replica *servers.Server
}

// ReplicateAndDisconnect copies the data of the primary to a new replica, and then stops the replication, so that the
// replica misses later writes.
func ReplicateAndDisconnect(t *testing.T, p *Pair) {
	p.Replica = p.Group.Spare(t, 1)[0]
	suite.Must(t, p.Replica.Follow(p.Primary))
	Do(t, p.Replica, "REPLICAOF", "127.0.0.1", "1") // no server listens on this address
}

// FailOver kills the primary and promotes the replica.
func FailOver(t *testing.T, p *Pair) {
	suite.Must(t, p.Primary.Kill())
	suite.Must(t, p.Replica.Promote())
	p.Primary = p.Replica
}

// idleConnections is the number of idle connections in a pool when the server closes them.
const idleConnections = 8

// openIdle opens connections until the pool has at least n idle ones.
func openIdle(t *testing.T, p *redis.Pool, n int) {
	t.Helper()
	var conns []redis.Conn
	for len(conns) < n {
		conn := p.Get()
		if _, err := conn.Do("PING"); err != nil {
			conn.Close() // the server had closed this connection
			continue
		}
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		conn.Close()
	}
	if p.IdleCount() < n {
		t.Fatalf("got %d idle connections, want %d", p.IdleCount(), n)
	}
}

// CloseIdleConnections opens idle connections in the pools, and makes the servers close them.
func CloseIdleConnections(t *testing.T, nodes []*servers.Server, pools []*redis.Pool) {
	t.Helper()
	for _, p := range pools {
		openIdle(t, p, idleConnections)
	}
	All(t, nodes, Command("CLIENT", "KILL", "TYPE", "normal"))
}
