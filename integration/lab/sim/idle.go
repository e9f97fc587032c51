package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// An edge is the beginning or the end of a period in which a lock is taken on a node.
type edge struct {
	at    time.Duration
	node  int
	taken bool
}

// checkIdle checks that the lock was not free for long while a call of Lock waited for it.
func (j *judge) checkIdle(m *mutex, call history.Call) {
	c := m.client
	bound := j.maxIdle(c)
	if call.Op != history.Lock || c.spec.tries == 1 || call.End-call.Start <= bound || j.world.s.hasShortTimeout(c.id) || c.spec.hookPause > 0 {
		return
	}
	from, to := j.longestFree(m, call, quorum.First(len(j.world.servers)))
	if to-from <= bound {
		return
	}
	if len(j.world.s.faults) > 0 { // only nodes that were healthy during this time count
		if from, to = j.longestFree(m, call, j.healthy(c, from, to)); to-from <= bound {
			return
		}
	}
	j.report(ruleIdle, "%s's Lock waited from %v to %v, although the lock was free from %v to %v", call.Client, call.Start, call.End, from, to)
}

// maxIdle returns how long a lock may stay free while a client waits for it. Usually, this is the longest delay between
// two tries, plus the time that competing clients need to pick a winner if none of them got a quorum. The limit is
// longer if some notifications are lost, or if waiting clients hang or are killed. In these cases, the next clients in
// the queue must first notice the problem.
func (j *judge) maxIdle(c *client) time.Duration {
	s := j.world.s
	delay, waiters := time.Duration(0), 0
	for i := range s.clients {
		delay = max(delay, s.clients[i].longestDelay())
		waiters += len(s.clients[i].workers)
	}
	bound := delay + s.splitVoteTime() + 50*time.Millisecond + slack
	hang := time.Duration(waiters) * (2*time.Second + protocol.Reservation)
	for i := range s.clients {
		if s.clients[i].expiry < c.spec.expiry { // the client may sleep as long as its own expiry before it retries
			bound += c.spec.expiry
			break
		}
	}
	for i := range s.faults {
		f := &s.faults[i]
		if f.kind == refuseSubscriptions {
			continue
		}
		if f.kind == loseNotifications && f.chance == 1 && f.at == 0 {
			bound += time.Second // the client cannot notice the loss, and asks only as often as a subscribed client
			continue
		}
		return bound + hang + s.nodeTimeout(c.id) // the client may have to wait for a node that does not answer
	}
	if s.hasHookPause() {
		return bound + hang
	}
	return bound
}

// splitVoteTime returns the longest time that several clients need to resolve a split vote in a world without faults. A
// vote is split if several clients get the lock on some nodes, but none of them gets a quorum.
func (s *scenario) splitVoteTime() time.Duration {
	longest := time.Duration(0)
	for i := range s.clients {
		longest = max(longest, 50*s.maxRoundTrip(i))
	}
	return longest
}

// longestFree returns the longest period during a call in which the lock was free on a quorum of the given nodes. Keys
// that the call itself has set do not count. A node that may pause the call is not free.
func (j *judge) longestFree(m *mutex, call history.Call, among quorum.Set) (since, until time.Duration) {
	from, to := call.Start, call.End
	var edges []edge
	for i, s := range j.world.servers {
		for _, p := range m.client.links[i].possiblePauses(m.patientUntil) {
			edges = append(edges, edge{p.from, i, true}, edge{p.to, i, false})
		}
		for k, p := range s.past {
			key := p.keys[m.lock]
			if t := j.tries[key.value]; key.value == "" || t != nil && t.mutex == m && t.started >= call.Start && (t.until == 0 || t.value == call.Value) {
				continue
			}
			end := s.trueTime(key.expires + 1)
			if k+1 < len(s.past) {
				end = min(end, s.past[k+1].at)
			}
			edges = append(edges, edge{p.at, i, true}, edge{max(end, p.at), i, false})
		}
	}
	slices.SortStableFunc(edges, func(a, b edge) int { return cmp.Compare(a.at, b.at) })
	edges = append(edges, edge{at: to, node: -1})
	taken := make([]int, len(j.world.servers))
	start := from
	for _, e := range edges {
		at := min(max(e.at, from), to)
		var free quorum.Set
		for i, n := range taken {
			if n == 0 && among.Has(i) {
				free = free.With(i)
			}
		}
		if !m.rule().won(free) {
			start = at
		} else if at-start > until-since {
			since, until = start, at
		}
		switch {
		case e.node < 0:
		case e.taken:
			taken[e.node]++
		default:
			taken[e.node]--
		}
	}
	return since, until
}
