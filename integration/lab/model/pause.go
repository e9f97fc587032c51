package model

// By default, a client that has seen a node before its restart gives that node no vote for one expiry. After a failover, only
// a patient client pauses, and for one tick longer. Unlike the restart guard, the pause applies only to tries: a holder extends
// and sets its keys at any time.
//
// A client that has not seen the node before makes at most the short pause: see standin.go. If it makes none and is watchful, as
// Lead is, it delays its work by a tick on a node that has just started. The heartbeat shows a holder within a tick that it has
// lost its keys.

// A protection tells what a client does about restarts with default settings.
type protection int8

const (
	unprotected protection = iota // the client is new, or the node tells nothing
	impatient                     // the client pauses after a restart
	patient                       // the client also pauses after a failover
	watchful                      // the client is new, and leads
	defending                     // the client is new, has one node, and makes the short pause
)

// heartbeat is the time in which a holder notices a loss, and overlap is the time for which an old master is assumed to serve.
const heartbeat, overlap = 1, 1

var (
	restartFromLog = rule{"{node} restarts from its append-only file", "", func(s *step) bool {
		if s.LogEndsPause {
			s.node.dataAge = minHold
		}
		return true
	}}
	restartFromShortLog = rule{"{node} restarts from an append-only file that lacks the latest writes", "", loseData.do}
	restartFromSnapshot = rule{"{node} restarts from a snapshot that has an old key of {client}", "", promote.do}

	// A restartBetweenTries takes longer than any try that the node has granted before.
	restartBetweenTries = rule{restartEmpty.text, "", func(s *step) bool {
		for i, c := range s.clients {
			if c.phase == asking && s.node.answers[i].yes {
				return false
			}
		}
		return restartEmpty.do(s)
	}}

	pausingRestarts = []rule{restart, restartEmpty, restartFromSnapshot, restartFromLog}

	// In a lossyFailover, the replica may lack the key.
	lossyFailover = append([]rule{
		{"the replica of {node} is promoted without the key, and the old master still serves", "", func(s *step) bool {
			possible := s.promoteReplica()
			s.node.loseData()
			return possible
		}},
	}, failover...)
)

func everyone(p protection) [3]protection { return [3]protection{p, p, p} }

// paused reports whether the node has no vote for a try of the client. No world has both restarts and failovers.
func (s *step) paused() bool {
	p := s.Protections[s.clientID-1]
	switch {
	case p == defending:
		return s.node.dataAge < shortPause
	case p != impatient && p != patient:
		return false
	case s.node.old.role == absent:
		return s.node.dataAge < s.expiry()-s.PauseEndsEarly
	}
	return p == patient && s.node.dataAge < s.expiry()+overlap-s.PauseEndsEarly
}

// workDelay returns the ticks between the client's acquisition and its work.
func (s *step) workDelay() int8 {
	if s.Protections[s.clientID-1] != watchful || s.NoYoungDelay {
		return s.Delays[s.clientID-1]
	}
	for i := range s.nodes {
		if s.nodes[i].dataAge < heartbeat {
			return heartbeat
		}
	}
	return 0
}

// beat is called before a tick. The heartbeat of each watchful or defending holder reads its keys.
func (s *step) beat() {
	for i := range s.clients {
		if s.clients[i].phase != holding || s.NoHeartbeat {
			continue
		}
		s.client, s.clientID = &s.clients[i], int8(i+1)
		switch s.Protections[i] {
		case watchful:
			s.watch()
		case defending:
			s.defend()
		}
	}
}

// watch is the heartbeat of a watchful holder. If a key is missing, the holder renews the others, and ends its lock if they are
// no quorum.
func (s *step) watch() {
	hasKey := func(n *node) bool { return n.owner == s.clientID }
	missing := false
	for i := range s.nodes {
		missing = missing || s.Configurations[s.client.config].has(i) && !hasKey(&s.nodes[i])
	}
	for i := range s.nodes {
		if n := &s.nodes[i]; missing && hasKey(n) {
			n.ttl = s.expiry()
		}
	}
	if !s.quorumOfNodes(hasKey) {
		s.endLock()
	}
}

// Pauses lists the worlds in which clients rely on their default settings.
var Pauses = []Scenario{
	{"one node, pause", false, World{Clients: 3, Configurations: one, Protections: everyone(impatient), OldKeys: true, Faults: pausingRestarts}, ""},
	{"one node, pause, late renewals and acquires", false, World{Clients: 2, Configurations: one, Thirds: true, Protections: everyone(impatient), OldKeys: true, Faults: pausingRestarts}, ""},
	{"one node, pause, late extensions", false, World{Clients: 2, Configurations: one, ExtendsLate: true, Protections: everyone(impatient), OldKeys: true, Faults: pausingRestarts}, ""},
	{"one node, pause, bookings", true, World{Clients: 3, Configurations: one, Protections: everyone(impatient), Faults: withBookings(restartEmpty)}, ""},
	{"one node, pause, readers", true, World{Clients: 3, Configurations: one, Protections: everyone(impatient), Faults: withReaders(restartEmpty)}, ""},
	{"three nodes, pause", false, World{Clients: 2, Configurations: three, Protections: everyone(impatient), Faults: []rule{restartBetweenTries}}, ""},
	{"three nodes, pause, top-ups", true, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, Protections: everyone(impatient), Faults: []rule{restartBetweenTries}}, ""},
	{"one node, patient clients, failover", false, World{Clients: 3, Configurations: one, OldMasterServes: overlap, Protections: everyone(patient), Faults: lossyFailover}, ""},
	{"one node, new leaders", true, World{Clients: 3, Configurations: one, Thirds: true, NoLateAcquires: true, Protections: everyone(watchful), Faults: []rule{restartBetweenTries}}, ""},
	{"three nodes, new leaders", true, World{Clients: 2, Configurations: three, NoLateAcquires: true, Protections: everyone(watchful), Faults: []rule{restartBetweenTries}}, ""},

	// Gaps, for which users need the restart guard, the start delay or fencing tokens.
	{"A new client acquires the lock after a restart", false, World{Clients: 2, Configurations: one, Protections: [3]protection{impatient, unprotected}, Faults: []rule{restartEmpty}}, TwoHolders},
	{"A new leader meets a holder that is not watchful", false, World{Clients: 2, Configurations: one, NoLateAcquires: true, Protections: [3]protection{impatient, watchful}, Faults: []rule{restartBetweenTries}}, TwoHolders},
	{"A failover loses a write, and the rival has little time", false, World{Clients: 2, Configurations: one, Protections: [3]protection{patient, impatient}, Faults: lossyFailover}, TwoHolders},
	{"An old master serves for longer than the pause assumes", false, World{Clients: 2, Configurations: one, OldMasterServes: overlap + 1, Protections: everyone(patient), Faults: failover}, TwoHolders},
	{"The rival has a shorter expiry than the holder", false, World{Clients: 2, Configurations: one, ShorterExpiry: true, Protections: everyone(impatient), Faults: []rule{restartEmpty}}, TwoHolders},
	{"A minimum hold outlasts the pause", false, World{Clients: 2, Configurations: one, Retains: true, Protections: everyone(impatient), Faults: []rule{restartEmpty}}, NotRetained},
	{"An append-only file has lost writes", false, World{Clients: 2, Configurations: one, Protections: everyone(impatient), Faults: []rule{restartFromShortLog}}, TwoHolders},

	// Limits. Each needs a message that is slower than a restart, or a key that expires while an old master serves.
	{"A try outlasts the restart of a node, on which the holder then sets its key", false, World{Clients: 2, Configurations: three, Protections: everyone(impatient), Faults: []rule{restartEmpty}}, TwoHolders},
	{"The request of `WithSetNXOnExtend` outlasts the validity and a restart", false, World{Clients: 2, Configurations: one, ExtendsLate: true, SetNXOnExtend: true, Protections: everyone(impatient), Faults: []rule{restartEmpty}}, TwoHolders},
	{"A leader learns of its lock only after the restart and the delay of its rival", false, World{Clients: 2, Configurations: one, NoLateAcquires: true, Protections: everyone(watchful), Faults: []rule{restartEmpty}}, TwoHolders},
	{"A promoted replica grants a booking, and the released key expires on the old master", true, World{Clients: 3, Configurations: one, OldMasterServes: overlap, NoLateAcquires: true, Protections: everyone(patient), Faults: withBookings(failover...)}, TwoHolders},

	// Deliberate errors. Without any pause, see Assumptions.
	{"the pause after a restart ends early", false, World{Clients: 2, Configurations: one, Protections: everyone(impatient), PauseEndsEarly: 1, Faults: []rule{restartEmpty}}, TwoHolders},
	{"the pause after a failover does not cover the old master", false, World{Clients: 2, Configurations: one, OldMasterServes: overlap, Protections: everyone(patient), PauseEndsEarly: overlap, Faults: failover}, TwoHolders},
	{"a restart from an append-only file ends an earlier pause", false, World{Clients: 2, Configurations: one, Protections: everyone(impatient), LogEndsPause: true, Faults: []rule{restartEmpty, restartFromLog}}, TwoHolders},
	{"a new leader works at once on a young node", false, World{Clients: 2, Configurations: one, NoLateAcquires: true, Protections: everyone(watchful), NoYoungDelay: true, Faults: []rule{restartBetweenTries}}, TwoHolders},
	{"a leader has no heartbeat", false, World{Clients: 2, Configurations: one, NoLateAcquires: true, Protections: everyone(watchful), NoHeartbeat: true, Faults: []rule{restartBetweenTries}}, TwoHolders},
}
