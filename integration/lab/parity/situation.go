package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// A deployment is a kind of server installation.
type deployment string

const (
	oneServer    deployment = "one-server"
	threeServers deployment = "three-servers"
	sentinel     deployment = "sentinel"
	cluster      deployment = "cluster"
	noChannels   deployment = "acl"
	distantTLS   deployment = "tls-100ms"
)

// promotes reports whether the deployment replaces a silent master with its replica.
func (d deployment) promotes() bool { return d == sentinel || d == cluster }

// A client is a client library, or a way to use go-redis v9.
type client string

const (
	goRedis9   = client(peer.GoRedis + "-v9")
	goRedis8   = client(peer.GoRedis8)
	redigoPool = client(peer.Redigo)
	rueidisLib = client(peer.Rueidis)
	valkeyGo   = client(peer.ValkeyGo)
	hooked     = client(peer.Hooked)
	wrapped    = client(peer.Wrapped)
	keptPool   = client(peer.KeptPool)
	perRequest = client(peer.PerRequest)
)

// A load is a pattern of calls.
type load string

const (
	manyNames   load = "many-names"
	steady20    load = "steady-20"
	steady50    load = "steady-50"
	steady80    load = "steady-80"
	saturated   load = "saturated"
	halfRedsync load = "half-redsync"

	// Only fixed rows use these loads.
	sixRedsync load = "six-redsync"
	handoffs   load = "handoffs"
	freeNames  load = "free-names"
	idlePool   load = "idle-pool"
	longHolds  load = "long-holds"

	// The requests of these loads have deadlines. The number is the percentage of the capacity.
	deadlines50   load = "deadlines-50"
	deadlines80   load = "deadlines-80"
	deadlines150  load = "deadlines-150"
	deadlines200  load = "deadlines-200"
	deadlines1000 load = "deadlines-1000"
	permits200    load = "permits-200"
)

// An event is a fault or an operation that occurs during the load.
type event string

const (
	noEvent       event = "none"
	stall         event = "stall"
	dropped       event = "dropped-connections"
	scriptFlush   event = "script-flush"
	failover      event = "planned-failover"
	crash         event = "crash"
	hungMaster    event = "hung-master"
	movingSlot    event = "moving-slot"
	killedWaiters event = "killed-waiters"

	// Only fixed rows use these events.
	longStall       event = "long-stall"
	aofRestart      event = "restart-from-aof"
	snapshotRestart event = "restart-from-snapshot"
)

// loadsData reports whether the first master restarts, and loads a file.
func (e event) loadsData() bool { return e == aofRestart || e == snapshotRestart }

// endsMaster reports whether the first master stops answering until it is replaced or restarted.
func (e event) endsMaster() bool { return e == crash || e == hungMaster }

// The rows cover every possible pair of these values.
var (
	deployments = []deployment{oneServer, threeServers, sentinel, cluster, noChannels, distantTLS}
	clients     = []client{goRedis9, goRedis8, redigoPool, rueidisLib, valkeyGo, hooked, wrapped, keptPool, perRequest}
	loads       = []load{manyNames, steady20, steady50, steady80, saturated, halfRedsync}
	events      = []event{noEvent, stall, dropped, scriptFlush, failover, crash, movingSlot, killedWaiters, hungMaster}
)

var deadlineLoads = []load{deadlines50, deadlines80, deadlines150, deadlines200, deadlines1000, permits200}

// These lists also contain the values that only fixed rows use.
var (
	allLoads  = slices.Concat(loads, []load{sixRedsync, handoffs, freeNames, idlePool, longHolds}, deadlineLoads)
	allEvents = append(slices.Clone(events), longStall, aofRestart, snapshotRestart)
)

// A situation has one value of each dimension.
type situation struct {
	Deployment deployment
	Client     client
	Load       load
	Event      event
}

func (s situation) values() []string {
	return []string{string(s.Deployment), string(s.Client), string(s.Load), string(s.Event)}
}

func (s situation) String() string { return strings.Join(s.values(), "/") }

// restarts reports whether the first master is killed and started again.
func (s situation) restarts() bool {
	return s.Event.loadsData() || s.Event == crash && !s.Deployment.promotes()
}

// exclusions contains the rules for situations that cannot exist.
var exclusions = []struct {
	reason  string
	applies func(situation) bool
}{
	{"redigo has no client for a Cluster", func(s situation) bool { return s.Client == redigoPool && s.Deployment == cluster }},
	{"only a Cluster has slots", func(s situation) bool { return s.Event == movingSlot && s.Deployment != cluster }},
	{"only Sentinel and a Cluster replace a hung master", func(s situation) bool { return s.Event == hungMaster && !s.Deployment.promotes() }},
	{"Sentinel and a Cluster replace a killed master", func(s situation) bool { return s.Event.loadsData() && s.Deployment.promotes() }},
}

// validate returns an error if the situation cannot exist.
func (s situation) validate() error {
	for _, rule := range exclusions {
		if rule.applies(s) {
			return fmt.Errorf("%s is impossible: %s", s, rule.reason)
		}
	}
	return nil
}

// combine returns all possible situations with the given values.
func combine(deployments []deployment, clients []client, loads []load, events []event) []situation {
	var all []situation
	for _, d := range deployments {
		for _, c := range clients {
			for _, l := range loads {
				for _, e := range events {
					if s := (situation{d, c, l, e}); s.validate() == nil {
						all = append(all, s)
					}
				}
			}
		}
	}
	return all
}
