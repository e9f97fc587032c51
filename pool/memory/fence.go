package memory

import (
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A counter stores the greatest fencing token that was issued for a lock.
type counter struct {
	last uint64
	ends time.Time
}

// counterTTL is how long an unused counter is kept.
const counterTTL = 24 * time.Hour

// count updates the lock's fencing token counter. It returns a new fencing token if the request
// needs one, or else 0. This token is greater than req.Fence and than all earlier tokens of the
// lock. The script fence.lua in package pool explains why the token also depends on the clock. The
// caller holds mu.
func (n *Node) count(req pool.Request, now time.Time) (first uint64) {
	c, found := n.fences[req.Name]
	clock := now.Truncate(time.Second)
	if !found || !now.Before(c.ends) {
		clock = now
	}
	c.last = max(c.last, uint64(max(clock.UnixMicro(), 0)), req.Fence)
	if req.Op == pool.Acquire && req.Fenced {
		first = c.last + 1
		c.last++
	}
	c.ends = now.Add(counterTTL)
	if n.fences == nil {
		n.fences = make(map[string]counter)
	}
	n.fences[req.Name] = c
	return first
}
