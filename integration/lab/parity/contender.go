package main

import (
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// A contender is a lock library.
type contender int

const (
	original contender = iota
	dropIn
	do
	contenders // their number
)

func (c contender) String() string { return [...]string{"redsync", "drop-in", "Do"}[c] }

// on returns the peer that combines the contender with a client.
func (c contender) on(name client) peer.Peer {
	library := [...]peer.Library{peer.Redsync, peer.DropIn, peer.Default}[c]
	if name == goRedis9 {
		return library.On(peer.GoRedis)
	}
	return library.On(peer.Client(name))
}

// maxWait returns how long a call of any contender may wait for its lock. By default, redsync outlasts the long stall, and
// makes 32 tries of two round trips each. The limit is no shorter than the stall or the mean duration of these tries.
func (d deployment) maxWait() time.Duration {
	return max(longStallTime+time.Second, 31*150*time.Millisecond+63*d.roundTrip())
}
