package servers

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// A FailoverCluster is a Redis Cluster of three masters and one replica on the host network. The servers detect the
// failure of Master and promote Replica without any command of the test.
type FailoverCluster struct {
	Master  *Server   // owns the middle third of the slots, which includes the hash tag {redlatch}
	Replica *Server   // copies Master
	Others  []*Server // the other two masters
	bus     bus
}

// FailoverCluster starts a cluster, and removes its servers when the test ends. It skips the test if Docker does not
// offer the host network.
func (g *Group) FailoverCluster(t TB) *FailoverCluster {
	t.Helper()
	g.needHostNetwork(t)
	c := new(FailoverCluster)
	all, errs := make([]*Server, 4), make([]error, 4)
	var group sync.WaitGroup
	for i := range all {
		group.Go(func() { all[i], errs[i] = c.start(t, g) })
	}
	group.Wait()
	c.Master, c.Replica, c.Others = all[1], all[3], []*Server{all[0], all[2]}
	err := errors.Join(errs...)
	if err == nil {
		err = FormCluster(all[:3], c.Replica)
	}
	if err == nil {
		err = c.Replica.replicate(c.Master, all)
	}
	if err != nil {
		t.Fatal(fmt.Errorf("a Redis Cluster of %s with a replica: %w", g.image, err))
	}
	return c
}

// start starts a server that other servers reach only through c.bus. As a replica, the server can be promoted however
// old its data is.
func (c *FailoverCluster) start(t TB, g *Group) (*Server, error) {
	s, err := g.engine.StartLocalWith(g.image, Local{Cluster: true, Config: "cluster-replica-validity-factor 0\n"})
	if s != nil {
		t.Cleanup(func() { s.Remove() }) // after an error, Engine.Close tries again
	}
	if err != nil {
		return nil, err
	}
	if s.busPort, err = c.bus.listen(t, s); err != nil {
		return nil, err
	}
	return s, s.send([]any{"CONFIG", "SET", "cluster-announce-bus-port", s.busPort})
}

// SetNodeTimeout sets cluster-node-timeout on all servers. Set a short timeout only just before a fault, because it lets
// a busy machine cause a failover.
func (c *FailoverCluster) SetNodeTimeout(d time.Duration) error {
	for _, s := range append([]*Server{c.Master, c.Replica}, c.Others...) {
		if err := s.send([]any{"CONFIG", "SET", "cluster-node-timeout", d.Milliseconds()}); err != nil {
			return err
		}
	}
	return nil
}

// StopReplication makes Replica miss all later writes of Master.
func (c *FailoverCluster) StopReplication() error { return c.Replica.StopReplication() }

// Split silently drops all further messages between Master and the other servers. Clients still reach all servers.
func (c *FailoverCluster) Split() error {
	c.bus.isolated.Store(c.Master)
	return c.StopReplication()
}

// AwaitPromotion returns when Replica has become a master, and the cluster accepts writes again.
func (c *FailoverCluster) AwaitPromotion() error {
	return retry(func() error {
		info, err := c.Replica.Info("replication")
		if err != nil {
			return err
		}
		if info["role"] != "master" {
			return fmt.Errorf("%s has not been promoted yet", c.Replica.Addr())
		}
		return errors.Join(c.Replica.servesCluster(), c.Others[0].servesCluster(), c.Others[1].servesCluster())
	})
}
