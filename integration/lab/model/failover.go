package model

// In a planned failover, a replica is promoted first, and the old master is demoted later. In between, both servers
// accept writes, and each message can reach either of them. Clients take both servers for the same node. Each node
// fails over at most once.

// An oldMaster is the server that was the master of a node before a failover.
type oldMaster struct {
	data
	role role

	// released[i] is true if either server has confirmed a release of client i+1 since the promotion.
	released [3]bool
}

type role int8

const (
	absent  role = iota // the node has not failed over
	serving             // the old master still accepts writes
	demoted             // the old master is a replica that keeps its connections, and has not synchronized yet
)

// LostNeedlessly describes the violation that refuseExtension detects.
const LostNeedlessly = "a client abandons a valid lock although the master has its key"

var (
	oldMasterRules = []rule{
		{"the old master of {node} grants the lock to {client}", "", onOldMaster((*step).grant)},
		{"the old master of {node} extends the lock of {client}", "", onOldMaster((*step).extend)},
		{"the old master of {node} lacks the key of {client}, which sets it again", "", onOldMaster((*step).restore)},
		{"the old master of {node} receives the release of {client}", "", onOldMaster((*step).release)},
		{"the old master of {node} receives the release of its key, and reserves the lock for {client}", "", onOldMaster((*step).handOver)},
	}

	// A failover can begin at any time.
	failover = append([]rule{
		{"the replica of {node} is promoted, and the old master still serves", "", (*step).promoteReplica},
	}, oldMasterRules...)

	// A failoverWhileHeld begins just after a client has acquired or extended the lock, as is usual for a busy lock.
	// The replica's copy of the key then excludes other clients for one expiry, even without the restart guard.
	failoverWhileHeld = append([]rule{
		{"the replica of {node} is promoted with a new key of {client}, and the old master still serves", "", func(s *step) bool {
			return s.client.phase == holding && s.hasKey() && s.node.ttl == expiry && s.promoteReplica()
		}},
	}, oldMasterRules...)

	// In a failoverWithRefusals, the old master also answers the extensions of keys that it lacks.
	failoverWithRefusals = append([]rule{
		{"the old master of {node} refuses to extend the lock of {client}", "", (*step).refuseExtension},
	}, failover...)
)

// promoteReplica promotes a replica that has all writes of the master.
func (s *step) promoteReplica() bool {
	if s.node.old.role != absent {
		return false
	}
	s.node.old = oldMaster{data: s.node.data, role: serving}
	s.node.dataAge = 0
	return true
}

// onOldMaster returns a function that applies an event to the old master instead of the new one.
func onOldMaster(do func(*step) bool) func(*step) bool {
	return func(s *step) bool {
		n := s.node
		if n.old.role != serving {
			return false
		}
		n.data, n.old.data = n.old.data, n.data
		possible := do(s)
		n.data, n.old.data = n.old.data, n.data
		return possible
	}
}

// tickOldMaster lets a tick pass on the old master of n, and demotes it when its time is over.
//
// The restart guard does not stop a holder from extending its lock on the new master. The key then expires on the old
// master, which can grant the lock again. No duration of the guard prevents that, so the old master must be demoted
// before the key expires.
func (w *World) tickOldMaster(n *node) {
	keyExpires := n.old.ttl == 1 && n.old.owner == n.owner
	timeOver := n.dataAge > w.OldMasterServes // the new master's dataAge counts from the promotion
	if n.old.role == serving && (timeOver || keyExpires && !w.ServesPastKey) {
		n.old.role = demoted
	}
	n.old.tick()
}

// confirmRelease records that a server releases its key. It returns false if the owner no longer sends the release,
// because one of the node's two servers has already confirmed it.
func (s *step) confirmRelease() bool {
	if s.node.old.role == absent || s.RepeatsRelease || s.LosesConfirmation {
		return true
	}
	released := &s.node.old.released[s.node.owner-1]
	if *released {
		return false
	}
	*released = true
	return true
}

// refuseExtension ends a lock because the old master lacks its key. A demoted master answers READONLY instead, which
// changes nothing. The rule is only for worlds with one node, where a single answer decides.
func (s *step) refuseExtension() bool {
	counts := s.node.old.role == serving || s.node.old.role == demoted && s.CountsReplica
	if !counts || s.client.phase != holding || s.client.nextUntil == 0 || s.node.old.owner == s.clientID {
		return false
	}
	if s.hasKey() {
		s.broken = LostNeedlessly
	}
	return s.endLock()
}
