package memory

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// A counter stores the greatest fencing token that was issued for a lock.
type counter struct {
	last uint64
	ends time.Time
}

// count updates the lock's fencing token counter. It returns a new fencing token if the request
// needs one, or else 0. This token is greater than req.Fence and than all earlier tokens of the
// lock. The script fence.lua in package protocol explains why the token also depends on the clock. The
// caller holds mu.
func (n *Node) count(req protocol.Request, now time.Time) (first uint64) {
	c, found := n.fences[req.Name]
	clock := now.Truncate(time.Second)
	if !found || !now.Before(c.ends) {
		clock = now
	}
	c.last = max(c.last, uint64(max(clock.UnixMicro(), 0)), req.Fence)
	if req.Op == protocol.Acquire && req.Fenced {
		first = c.last + 1
		c.last++
	}
	c.ends = now.Add(c.timeToLive(req, now))
	if n.fences == nil {
		n.fences = make(map[string]counter)
	}
	n.fences[req.Name] = c
	return first
}

// timeToLive returns how long the counter is kept after req has used it: see [protocol.Request].CounterTTL.
func (c counter) timeToLive(req protocol.Request, now time.Time) time.Duration {
	if req.CounterTTL == 0 {
		return protocol.MaxCounterTTL
	}
	reached := time.UnixMicro(max(int64(c.last), now.UnixMicro()))
	return min(protocol.MaxCounterTTL, max(reached.Add(req.CounterTTL).Sub(now), req.Expiry, c.ends.Sub(now)))
}
