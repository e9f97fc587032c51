package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A fencedLock is a lock that was granted with a fencing token.
type fencedLock struct {
	client, value   string
	asked, acquired time.Duration // when the client asked the nodes, and when it had acquired the lock
	fence           uint64
}

// recordFence records the fencing token of a lock that a client has acquired. The last argument is the time at which
// the client asked the nodes for the lock.
func (j *judge) recordFence(m *mutex, call history.Call, asked time.Duration) {
	fence := m.Fence()
	if (fence != 0) != m.client.spec.fenced {
		j.report(ruleFence, "%s acquired %s with an unexpected fencing token: %d", call.Client, call.Value, fence)
	}
	if fence != 0 {
		j.fences[m.lock] = append(j.fences[m.lock], fencedLock{call.Client, call.Value, asked, call.End, fence})
	}
}

// confirmed returns the nodes that have confirmed the fencing token of t. It also returns the time at which a quorum
// had confirmed the token, or the constant "never". A node has confirmed the token once the node's counter is at
// least as high as the token. Either the counter was high enough when the node granted the lock, or a second request
// has raised the counter.
//
// The arguments "round" and "start" identify the round in which the client acquired the lock. The argument "decided" is
// the time at which a quorum had granted the lock. A grant is ignored if it arrived later than the argument "last".
func (t *try) confirmed(rule naive, round, start, decided, last time.Duration) (quorum.Set, time.Duration) {
	var answers []answer
	var granted quorum.Set
	for _, a := range t.answers {
		switch {
		case !a.yes || a.asked < start:
		case a.op != protocol.Acquire:
			answers = append(answers, a)
		case a.round == round && !granted.Has(a.node): // a later copy of the acquire receives another token
			answers, granted = append(answers, a), granted.With(a.node)
		}
	}
	var fence uint64
	var counted quorum.Set
	for _, a := range answers { // stop counting at a quorum, even if more answers arrived at the same moment
		if a.op == protocol.Acquire && a.at <= decided && !rule.won(counted) {
			fence, counted = max(fence, a.fence), counted.With(a.node)
		}
	}
	var yes, behind quorum.Set
	for _, a := range answers {
		switch {
		case a.op == protocol.Acquire && a.fence < fence:
			behind = behind.With(a.node)
		case a.op == protocol.Acquire && a.at <= last, a.op == protocol.Extend && a.fence >= fence && behind.Has(a.node):
			if yes = yes.With(a.node); rule.won(yes) {
				return yes, max(a.at, decided)
			}
		}
	}
	return yes, never
}

// A clockToken records that a node relied on its clock for a fencing token. Either the clock was ahead of the counter, or
// the counter came from an earlier incarnation, and may have lost writes.
type clockToken struct {
	at    time.Duration
	floor int64 // the greater of the clock and the counter
}

// clockWasBehind reports whether the clock of a node explains why the second fencing token is not greater than the
// first one. This is the case if a node relied on its clock while both the clock and the counter were less than the
// first token. Such a token counts only if the node issued it after the first client had asked for the lock, and before
// the second client had acquired it.
func (j *judge) clockWasBehind(lock int, first, second fencedLock) bool {
	for _, a := range j.clockTokens[lock] {
		if first.asked <= a.at && a.at <= second.acquired && uint64(a.floor) < first.fence {
			j.clocksBehind++
			return true
		}
	}
	return false
}

// checkFences checks that each holder of a lock has a greater fencing token than all earlier holders. If a client asks
// for a lock after another client has acquired it, the second token must be greater even if nodes have lost data. If
// both clients ask at the same time, the tokens are allowed to be out of order if a node has lost data: see
// keysUnreliable. A token that is too low because a node's clock was behind is never reported, because fencing tokens
// are only guaranteed to rise if the clocks are correct.
func (j *judge) checkFences() {
	for lock := range j.fences {
		byTime := slices.Clone(j.fences[lock])
		slices.SortStableFunc(byTime, func(a, b fencedLock) int { return cmp.Compare(a.acquired, b.acquired) })
		for i, second := range byTime {
			for _, first := range byTime[:i] {
				if first.fence < second.fence || first.acquired > second.asked && j.keysUnreliable(first, second) || j.clockWasBehind(lock, first, second) {
					continue
				}
				if (!j.world.s.guarded || len(j.world.servers) > 1) && j.world.hadTwoMasters(first.acquired, second.asked) {
					continue // an old master does not learn the tokens that its successor issues or confirms
				}
				j.report(ruleFence, "%s acquired %q as %s with the fencing token %d at %v, and then %s as %s with %d at %v (requested at %v)",
					first.client, lockNames[lock], first.value, first.fence, first.acquired, second.client, second.value, second.fence, second.acquired, second.asked)
			}
		}
	}
}

// keysUnreliable reports whether a node had lost a key of one of the two clients before the second client acquired the
// lock. It also returns true if a key may have expired too early or too late, or if a fault may have restored it.
func (j *judge) keysUnreliable(first, second fencedLock) bool {
	for i, s := range j.world.servers {
		if s.spec.wrongRate || j.world.s.mayRestoreKeys(i, second.acquired) {
			return true
		}
		for _, change := range s.changes {
			if change.value == "" && change.lost != "" && (change.lost == first.value || change.lost == second.value) && change.at <= second.acquired {
				return true
			}
		}
	}
	return false
}
