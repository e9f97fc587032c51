package main

import "slices"

// deadlineRows returns the situations whose requests have deadlines. Waiters poll with acl and with kept-pool.
func deadlineRows() []situation {
	none := []event{noEvent}
	return slices.Concat(
		combine([]deployment{oneServer, threeServers, noChannels}, []client{goRedis9}, deadlineLoads, none),
		combine([]deployment{oneServer}, []client{keptPool}, deadlineLoads, none),
	)
}

// Every full run contains these situations, whichever others cover the pairs.
var (
	pollingRows = []situation{
		{noChannels, goRedis9, saturated, noEvent}, {oneServer, keptPool, saturated, noEvent}, {cluster, keptPool, saturated, noEvent},
	}
	handoffOnOne     = situation{oneServer, goRedis9, handoffs, noEvent}
	handoffOnCluster = situation{cluster, goRedis9, handoffs, noEvent}
	movingRow        = situation{cluster, goRedis9, saturated, movingSlot}
	sixRow           = situation{oneServer, goRedis9, sixRedsync, noEvent}
	longStallRow     = situation{oneServer, goRedis9, freeNames, longStall}
	idlePoolRow      = situation{oneServer, goRedis9, idlePool, stall}

	fixedRows = append([]situation{handoffOnOne, handoffOnCluster, movingRow, sixRow}, pollingRows...)

	// Rueidis fails its commands with the error of a closed client in this row. With a single name, most calls would only
	// wait for the key that the replica has copied.
	closingRow = situation{sentinel, rueidisLib, manyNames, hungMaster}

	// These rows show how a stall affects the connections. They contribute no pairs.
	stallRows = []situation{longStallRow, idlePoolRow}

	// These rows show what the default pause prevents, and what it costs.
	aofRow      = situation{oneServer, goRedis9, longHolds, aofRestart}
	snapshotRow = situation{oneServer, goRedis9, longHolds, snapshotRestart}
	emptyRow    = situation{oneServer, goRedis9, longHolds, crash}
	failoverRow = situation{sentinel, goRedis9, longHolds, failover}
	standbyRows = []situation{emptyRow, snapshotRow, aofRow, failoverRow}
)
