package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2"
	"github.com/gomodule/redigo/redis"
	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

const (
	image    = rig.Image
	oldImage = "redis:6.0" // the cluster client of go-redis v8 cannot read the replies of newer servers

	distance      = 100 * time.Millisecond // the round trip of the deployment tls-100ms
	gossipTimeout = 2 * time.Second        // while a Cluster forms: a short node timeout makes the servers exchange news sooner

	user, password = "locks", "password"
	masterName     = "mymaster"
)

// A site contains the servers of one run. Each run has new servers.
type site struct {
	situation situation
	access    Access
	masters   []*servers.Server // the first master has lock 0, and suffers the event
	replica   *servers.Server   // of the first master; nil unless the event needs a replica
	sentinel  *servers.Server
	name      *protocoltest.Proxy // stands for a DNS name that a failover moves to the replica
	cleanups  cleanups
}

// open starts the servers. The caller must call close, even after an error.
func (s *site) open(engine *servers.Engine) error {
	d := s.situation.Deployment
	version, masters, replicas := image, 1, 0
	var settings servers.Local
	switch d {
	case threeServers:
		masters = 3
	case cluster:
		masters = 3
		settings = servers.Local{Cluster: true, Config: fmt.Sprintln("cluster-node-timeout", gossipTimeout.Milliseconds())}
		if s.situation.Client == goRedis8 {
			version = oldImage
		}
	case noChannels:
		settings.Config = "user " + user + " on >" + password + " ~* resetchannels +@all"
		s.access.User, s.access.Password = user, password
	case distantTLS:
		var err error
		if s.access.Certificate, settings.TLS, err = newCertificate(); err != nil {
			return err
		}
	}
	if s.situation.Event == aofRestart {
		settings.Config += "\nappendonly yes"
	}
	if e := s.situation.Event; e == failover || d == sentinel || e.endsMaster() && d == cluster {
		replicas = 1
	}
	all, err := s.start(engine, version, masters+replicas, settings)
	if err != nil {
		return err
	}
	if s.masters = all[:masters]; replicas > 0 {
		s.replica = all[masters]
	}
	for _, m := range s.masters {
		s.access.Addrs = append(s.access.Addrs, s.addrOf(m))
	}
	if d == cluster {
		return s.formCluster(all)
	}
	if s.replica != nil {
		if err := s.replica.Follow(s.masters[0]); err != nil {
			return err
		}
	}
	if d == sentinel {
		return s.startSentinel(engine)
	}
	if s.replica != nil {
		s.name = protocoltest.NewProxy(&s.cleanups, s.access.Addrs[0])
		s.access.Addrs[0] = s.name.Addr()
	}
	if d == distantTLS {
		return s.addDistance()
	}
	return nil
}

// start starts n servers at the same time.
func (s *site) start(engine *servers.Engine, image string, n int, settings servers.Local) ([]*servers.Server, error) {
	all := make([]*servers.Server, n)
	var group errgroup.Group
	for i := range all {
		group.Go(func() (err error) {
			all[i], err = engine.StartLocalWith(image, settings)
			return err
		})
	}
	s.cleanups.Cleanup(func() {
		for _, server := range all {
			if server != nil {
				group.Go(server.Remove)
			}
		}
		group.Wait() // Engine.Close tries again, and reports the error
	})
	return all, group.Wait()
}

// addrOf returns the address of a server for clients.
func (s *site) addrOf(server *servers.Server) string {
	if s.access.Certificate != nil {
		return server.TLSAddr()
	}
	return server.Addr()
}

// downTime returns how long a master can be silent until Sentinel or Cluster replaces it. Only the event may cause that.
func (s *site) downTime() time.Duration {
	if s.situation.Event.endsMaster() {
		return 2 * time.Second
	}
	return 30 * time.Second
}

func (s *site) formCluster(all []*servers.Server) error {
	if err := servers.FormCluster(s.masters, all[len(s.masters):]...); err != nil {
		return err
	}
	for _, server := range all {
		if _, err := server.Do("CONFIG", "SET", "cluster-node-timeout", s.downTime().Milliseconds()); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) startSentinel(engine *servers.Engine) error {
	config := fmt.Sprintln("sentinel down-after-milliseconds", masterName, s.downTime().Milliseconds())
	started, err := s.start(engine, image, 1, servers.Local{Monitor: s.masters[0], Config: config})
	if err != nil {
		return err
	}
	s.sentinel = started[0]
	s.access.Addrs = []string{s.sentinel.Addr()}
	return await("the Sentinel lists the replica", func() bool {
		replicas, _ := redis.Values(s.sentinel.Do("SENTINEL", "REPLICAS", masterName))
		if len(replicas) == 0 {
			return false
		}
		fields, _ := redis.StringMap(replicas[0], nil)
		return fields["master-link-status"] == "ok"
	})
}

// addDistance puts a slow link between the clients and the server.
func (s *site) addDistance() error {
	api := toxiproxy.NewServer(toxiproxy.NewMetricsContainer(nil), zerolog.Nop()) // this API server is never started
	link := toxiproxy.NewProxy(api, "distance", "127.0.0.1:0", s.access.Addrs[0])
	if err := link.Start(); err != nil {
		return err
	}
	s.cleanups.Cleanup(link.Stop)
	for _, stream := range []string{"upstream", "downstream"} {
		toxic := fmt.Sprintf(`{"type": "latency", "stream": %q, "attributes": {"latency": %d}}`, stream, distance.Milliseconds()/2)
		if _, err := link.Toxics.AddToxicJson(strings.NewReader(toxic)); err != nil {
			return err
		}
	}
	s.access.Addrs[0] = link.Listen
	return nil
}

func (s *site) close() {
	for _, cleanup := range slices.Backward(s.cleanups.list) {
		cleanup()
	}
}

// roundTrip returns the nominal time of a command. The time is fixed, so that each run has the same arrivals.
func (d deployment) roundTrip() time.Duration {
	if d == distantTLS {
		return distance
	}
	return workload.LocalRoundTrip
}

// tags returns a hash tag for each lock. On a Cluster, the first master owns the slot of lock 0. If a slot moves, all
// locks are in that slot.
func (s *site) tags() []string {
	tags := make([]string, names)
	for i := range tags {
		if tags[i] = firstTag; i > 0 && s.situation.Event != movingSlot {
			tags[i] = fmt.Sprint(i)
		}
	}
	return tags
}

// The hash tag of lock 0, and its slot, which is in the first third.
const firstTag, firstSlot = "b", 3300

// await polls until a condition is true.
func await(condition string, met func() bool) error {
	const limit = 15 * time.Second
	for end := time.Now().Add(limit); !met(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			return fmt.Errorf("not true after %s: %s", report.Duration(limit), condition)
		}
	}
	return nil
}

// cleanups collects the functions that close a site. It has the methods of testing.TB that protocoltest.NewProxy calls.
type cleanups struct {
	testing.TB
	list []func()
}

func (c *cleanups) Cleanup(f func()) { c.list = append(c.list, f) }
func (*cleanups) Helper()            {}
func (*cleanups) Fatal(args ...any)  { panic(fmt.Sprint(args...)) }
