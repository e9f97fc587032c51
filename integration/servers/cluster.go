package servers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// slots is the number of slots in a Redis Cluster.
const slots = 16384

// Cluster starts a Redis Cluster of n servers. The servers are removed when the test ends. The slots are divided
// equally among the servers, and the first server owns the lowest slots. The cluster redirects clients to the IP
// addresses of the containers, so Cluster skips the test if these addresses cannot be reached.
func (g *Group) Cluster(t TB, n int) []*Server {
	t.Helper()
	g.NeedContainerIPs(t)
	nodes := g.spare(t, n, g.startClusterNode)
	if err := FormCluster(nodes); err != nil {
		t.Fatal(fmt.Errorf("a Redis Cluster of %s: %w", g.image, err))
	}
	return nodes
}

// startClusterNode starts a server that can join a Redis Cluster.
func (g *Group) startClusterNode() (*Server, error) {
	return g.engine.start(g.image, append([]string{"--cluster-enabled", "yes"}, noPersistence...))
}

// FormCluster makes empty servers the masters of a Redis Cluster, and returns when the cluster is ready. The slots are
// divided equally among the masters, and the first master owns the lowest slots. The replicas copy the first master.
func FormCluster(masters []*Server, replicas ...*Server) error {
	all := slices.Concat(masters, replicas)
	for i, s := range all {
		host, port, err := s.PeerAddr()
		if err != nil {
			return err
		}
		commands := [][]any{{"CONFIG", "SET", "cluster-announce-ip", host}, {"CLUSTER", "SET-CONFIG-EPOCH", i + 1}}
		if n := len(masters); i < n {
			addSlots := []any{"CLUSTER", "ADDSLOTS"} // Redis 6 has no ADDSLOTSRANGE
			for slot := slots * i / n; slot < slots*(i+1)/n; slot++ {
				addSlots = append(addSlots, slot)
			}
			commands = append(commands, addSlots)
		}
		if err := s.send(commands...); err != nil {
			return err
		}
		meet := []any{"CLUSTER", "MEET", host, port}
		if s.busPort != "" {
			meet = append(meet, s.busPort)
		}
		for _, earlier := range all[:i] {
			if err := earlier.send(meet); err != nil {
				return err
			}
		}
	}
	for _, s := range replicas {
		if err := s.replicate(masters[0], all); err != nil {
			return err
		}
	}
	for _, s := range all {
		if err := retry(s.servesCluster); err != nil {
			return err
		}
		if err := s.AwaitAge(); err != nil { // a new master needs almost as long to serve a cluster
			return err
		}
	}
	return nil
}

// replicate makes the server a replica of a master, and waits until all servers of the cluster list the replica.
func (s *Server) replicate(master *Server, cluster []*Server) error {
	id, err := redis.String(master.Do("CLUSTER", "MYID"))
	if err != nil {
		return err
	}
	own, err := redis.String(s.Do("CLUSTER", "MYID"))
	if err != nil {
		return err
	}
	if err := retry(func() error { return s.send([]any{"CLUSTER", "REPLICATE", id}) }); err != nil {
		return err
	}
	for _, other := range cluster {
		err := retry(func() error {
			listed, err := redis.Strings(other.Do("CLUSTER", "REPLICAS", id))
			if err == nil && !strings.Contains(strings.Join(listed, "\n"), own) {
				err = fmt.Errorf("%s does not list the replica %s yet", other.Addr(), s.Addr())
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return s.awaitCopy(master)
}

// servesCluster returns an error if the Redis Cluster is not ready yet. The cluster is ready when each slot has an
// owner.
func (s *Server) servesCluster() error {
	info, err := redis.String(s.Do("CLUSTER", "INFO"))
	if err == nil && !strings.Contains(info, "cluster_state:ok") {
		err = fmt.Errorf("%s is not ready to serve a Redis Cluster: %s", s.Addr(), info)
	}
	return err
}

// MoveSlot moves a slot to another server of the same Redis Cluster, in the same way as redis-cli --cluster reshard. It
// moves the given number of keys at a time, and runs the callback before each batch and after the last one.
func (s *Server) MoveSlot(slot int, to *Server, keys int, between func()) error {
	source, err := redis.String(s.Do("CLUSTER", "MYID"))
	if err != nil {
		return err
	}
	target, err := redis.String(to.Do("CLUSTER", "MYID"))
	if err != nil {
		return err
	}
	host, port, err := to.PeerAddr()
	if err != nil {
		return err
	}
	if err := to.send([]any{"CLUSTER", "SETSLOT", slot, "IMPORTING", source}); err != nil {
		return err
	}
	if err := s.send([]any{"CLUSTER", "SETSLOT", slot, "MIGRATING", target}); err != nil {
		return err
	}
	for {
		between()
		names, err := redis.Values(s.Do("CLUSTER", "GETKEYSINSLOT", slot, keys))
		if err != nil {
			return err
		}
		if len(names) == 0 {
			break
		}
		if err := s.send(append([]any{"MIGRATE", host, port, "", 0, adminTimeout.Milliseconds(), "KEYS"}, names...)); err != nil {
			return err
		}
	}
	owner := []any{"CLUSTER", "SETSLOT", slot, "NODE", target}
	if err := to.send(owner); err != nil {
		return err
	}
	return s.send(owner)
}
