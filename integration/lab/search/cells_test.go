package search

import (
	"fmt"
	"strings"
)

// A cell is one situation of the grid. Its name has the form CLIENT/EVENT/PROGRAM/TRAFFIC.
type cell struct {
	name     string
	scenario scenario
	measures *classes
	runs     int // for the first look
}

const (
	everyClient  = "v9 v9ctx v8 redigo rueidis"
	everyGoRedis = "v9 v9ctx v8"
	everyEvent   = "none stall2 stall5 stall12 dead restart failover"
	everyCall    = "Lock Lock1s Lock3s TryLock Do Do1s Do3s DoNoWait"
)

// blocks lists the parts of the grid. A block has a cell for each combination of its choices.
var blocks = []struct {
	clients, events, programs, traffic string
	measures                           *classes
	runs                               int
}{
	{everyClient, everyEvent, everyCall, "quiet busy", ofRequests, 3},
	{everyClient, "burst tlsburst", everyCall, "quiet", ofBursts, 3},
	{everyClient, everyEvent + " cut", "Extend2s Extend4s Extend6s Do", "leader", ofLeaders, 6},

	// These slices add further kinds of traffic, options and servers.
	{everyClient, "dead failover", "Lock1s Lock3s Do", "idle", ofRequests, 3},
	{everyClient, "stall12 dead failover", "Lock1s TryLock Do", "minute", ofRequests, 3},
	{everyClient, "burst", "Lock Do3s", "minute", ofBursts, 3},
	{everyClient, "cut", "Extend30s", "minuteleader", ofLeaders, 3},
	{everyClient, "stall5 stall12 dead failover", "Lock Lock1s", "generated recurring", ofRequests, 3},
	{everyClient, "thirddies thirdhangs stall5 dead", "Lock1s TryLock Do", "three", ofRequests, 3},
	{everyClient, "jitterdeath fardeath pausedeath", "Lock Do", "batch", ofRequests, 3},
	{"v9 redigo", "farrestart", "Heartbeat MinHold", "shards", ofShards, 2},
	{everyClient, "none", "Lock1s Do1s", "overload faroverload turns", ofHotLocks, 2},
	{everyClient, "none", "Lock1s Do1s", "minuteoverload", ofHotLocks, 2},
	{everyClient, "empty", everyCall, "quiet", ofRequests, 3},
	{everyClient, "empty", "Extend2s Extend6s Do", "leader", ofLeaders, 6},
	{everyClient, "restart3 failover3", "Do", "hundreds", ofRequests, 3},
	{everyGoRedis, "burst tlsburst", "Lock Lock1s Do3s", "traced", ofBursts, 3},
	{everyGoRedis, "stall5 restart", "Lock1s", "traced", ofRequests, 3},
}

// Requests arrive independently, so all libraries receive the same ones. A load of 0.05 is one request a second.
const (
	requesting = "rtt=2ms hold=50ms requests=48 lasts=20s"
	quiet      = requesting + " load=0.05"
	electing   = leaders + " rtt=2ms lasts=5.6x"

	// With the round trips, this load is twice the capacity.
	farOverload = "names=one processes=4 rtt=40ms hold=10ms load=0.4 lasts=5s"
)

// choices contains the knobs for each part of a cell's name. An earlier part overrides a later one.
var choices = map[string]string{
	"v9":      "",
	"v9ctx":   "ctxtimeouts=yes",
	"v8":      "client=go-redis-8",
	"redigo":  "client=redigo",
	"rueidis": "client=rueidis",

	"none":       "",
	"stall2":     "stall=2s",
	"stall5":     "stall=5s",
	"stall12":    "stall=12s",
	"dead":       "drop=connections",
	"restart":    "restart=with-data",
	"empty":      "restart=empty",
	"failover":   "restart=failover outage=5s",
	"restart3":   "restart=with-data outage=3s",
	"failover3":  "restart=failover outage=3s",
	"burst":      "lasts=13s burst=120 " + exhausting,
	"tlsburst":   "lasts=13s burst=200 holders=10 gets=yes pool=5 rtt=20ms dialtrips=3",
	"cut":        "drop=leader",
	"thirddies":  "down=dies",
	"thirdhangs": "down=hangs",

	// Servers lag behind a batch. One server dies later, but before the first extension is due.
	"jitterdeath": "death=6s busy=20ms",
	"fardeath":    "death=6s far=40ms",
	"pausedeath":  "death=6s stall=1s stallone=yes",

	// The knob shards adds the restart of a near server.
	"farrestart": "far=40ms",

	"Lock":      "",
	"Lock1s":    "ctx=deadline",
	"Lock3s":    "ctx=deadline patience=3s",
	"TryLock":   "trylock=yes",
	"Do":        "api=Do",
	"Do1s":      "api=Do ctx=deadline",
	"Do3s":      "api=Do ctx=deadline patience=3s",
	"DoNoWait":  "api=Do trylock=yes",
	"Extend2s":  "keepalive=inline every=0.25",
	"Extend4s":  "keepalive=inline every=0.5",
	"Extend6s":  "keepalive=inline every=0.75",
	"Extend30s": "keepalive=inline every=0.5",
	"Heartbeat": "trylock=yes",
	"MinHold":   "api=Do trylock=yes",

	"quiet":        quiet,
	"busy":         requesting + " load=0.25 warm=8 holders=3 gets=yes",
	"idle":         quiet + " warm=16 holders=3", // a past peak has filled the pool
	"leader":       electing,
	"minute":       quiet + " expiry=1m",
	"minuteleader": electing + " expiry=1m",
	"generated":    quiet + " values=request",
	"recurring":    requesting + " values=worker names=per-worker workers=2 pause=1s", // a worker waits for its last request
	"traced":       quiet + " traced=yes",
	"three":        quiet + " servers=3 holders=3",
	"batch":        "servers=3 batch=40 expiry=30s rtt=2ms pool=4 pause=1s requests=5 lasts=3s",
	"shards":       "servers=3 shards=100 processes=2 expiry=30s rtt=2ms pool=4 pause=1s requests=5 lasts=3s",
	"overload":     "names=one processes=4 rtt=2ms hold=50ms load=2 lasts=5s",
	"faroverload":  farOverload,
	"turns":        "names=one processes=4 rtt=2ms hold=5ms pause=1ms lasts=1s",

	// With this expiry, no client books the lock.
	"minuteoverload": farOverload + " expiry=1m",

	// Renewals need 72 % of the connections. The worker makes no request, but its knobs start the outage after 3 to 8 s.
	"hundreds": "holders=240 spread=yes pool=10 rtt=80ms pause=1s requests=64 lasts=400ms",
}

func allCells() (all []*cell) {
	for _, b := range blocks {
		for _, name := range combine(b.clients, b.events, b.programs, b.traffic) {
			c := &cell{name, scenarioOf(name), b.measures, b.runs}
			if c.scenario.hasAll("client=rueidis drop=connections|restart=failover") {
				c.runs = 8 // each command takes a random connection
			}
			all = append(all, c)
		}
	}
	return all
}

// combine returns each combination of one word from each list.
func combine(first string, others ...string) (names []string) {
	if len(others) == 0 {
		return strings.Fields(first)
	}
	for word := range strings.FieldsSeq(first) {
		for _, rest := range combine(others[0], others[1:]...) {
			names = append(names, word+"/"+rest)
		}
	}
	return names
}

func scenarioOf(name string) scenario {
	text := ""
	for part := range strings.SplitSeq(name, "/") {
		knobs, known := choices[part]
		if !known {
			panic(fmt.Sprintf("the cell %s has the unknown part %s", name, part))
		}
		text = knobs + " " + text
	}
	s, err := parse(text)
	if err != nil {
		panic(fmt.Sprintf("the cell %s: %v", name, err))
	}
	return s
}
