package soak

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
)

// A Pace is a factor that slows a round down on a busy machine. Lock expiries, node timeouts, fault durations and the
// length of the round are all multiplied by it. At a pace of 1, the node timeouts are 50 to 150 ms. If round trips took
// longer than the timeouts, no client could acquire a lock.
type Pace int64

func (p Pace) of(d time.Duration) time.Duration { return time.Duration(p) * d }

// String formats the pace as a decimal number, which is the format that [Client] expects.
func (p Pace) String() string { return strconv.FormatInt(int64(p), 10) }

// Each node timeout must be at least this many times as long as the slowest round trip.
const margin = 3

// slowestStart is the slowest pace at which a round can begin. Without this limit, one slow round trip could make the
// round last for minutes.
const slowestStart = 16

// paceFor returns the pace that a round needs if the slowest round trip takes the given time.
func paceFor(slowest time.Duration) Pace {
	return Pace(1 + margin*slowest/(shortestExpiry/timeoutShare))
}

// measure repeatedly pings the nodes through the proxies of all clients, each time on a new connection. It continues
// until ctx is done, but uses every proxy at least once. It returns the duration of the slowest successful round trip.
func measure(ctx context.Context, links [][]*link) (slowest time.Duration) {
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, ofClient := range links {
		group.Go(func() {
			for i := 0; i < len(ofClient) || ctx.Err() == nil; i++ {
				took, err := roundTrip(ofClient[i%len(ofClient)].addr)
				mu.Lock()
				if err == nil {
					slowest = max(slowest, took)
				}
				mu.Unlock()
				pause(ctx, rand.N(10*time.Millisecond))
			}
		})
	}
	group.Wait()
	return slowest
}

// roundTrip returns how long it takes to connect to the address and to receive a reply.
func roundTrip(addr string) (time.Duration, error) {
	start := Clock()
	conn, err := redis.Dial("tcp", addr, redis.DialConnectTimeout(recoveryTimeout), redis.DialReadTimeout(recoveryTimeout))
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	_, err = conn.Do("PING")
	return Clock() - start, err
}
