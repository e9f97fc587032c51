package servers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// JoinCluster adds a server to a Redis Cluster for each element of masters, and returns the new servers. A new server is
// a replica of its element, or a master without slots if the element is nil. JoinCluster returns when all servers know
// each other, and the replicas have received all data.
func (g *Group) JoinCluster(t TB, cluster []*Server, masters ...*Server) []*Server {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(fmt.Errorf("new servers of a Redis Cluster of %s: %w", g.image, err))
		}
	}
	added := g.spare(t, len(masters), g.startClusterNode)
	all := slices.Concat(cluster, added)
	for i, s := range added {
		address, port, err := s.PeerAddr()
		check(err)
		check(s.send([]any{"CONFIG", "SET", "cluster-announce-ip", address}))
		for _, other := range all[:len(cluster)+i] {
			check(other.send([]any{"CLUSTER", "MEET", address, port}))
		}
	}
	for i, s := range added {
		if master := masters[i]; master != nil {
			id, err := redis.String(master.Do("CLUSTER", "MYID"))
			check(err)
			check(master.send([]any{"CONFIG", "SET", "repl-diskless-sync-delay", 0}))
			check(retry(func() error { return s.send([]any{"CLUSTER", "REPLICATE", id}) }))
		}
	}
	replicas := len(slices.DeleteFunc(slices.Clone(masters), func(s *Server) bool { return s == nil }))
	for _, s := range all {
		check(retry(func() error { return s.knows(len(all), replicas) }))
	}
	return added
}

// knows returns an error unless the server serves a Redis Cluster with the given number of servers, and at least the
// given number of replicas. A replica must have received all data.
func (s *Server) knows(servers, replicas int) error {
	nodes, err := redis.String(s.Do("CLUSTER", "NODES"))
	if err != nil {
		return err
	}
	if strings.Count(nodes, " connected") != servers || strings.Count(nodes, "slave") < replicas || strings.Contains(nodes, "handshake") {
		return fmt.Errorf("%s does not know all servers yet: %s", s.Addr(), nodes)
	}
	if info, err := s.Info("replication"); err != nil || info["master_link_status"] == "down" {
		return fmt.Errorf("%s has not received all data yet: %v, %v", s.Addr(), info, err)
	}
	return s.servesCluster()
}
