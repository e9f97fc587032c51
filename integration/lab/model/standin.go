package model

// If a new master lacks the key of a holder, that holder sets a stand-in: a key with a new value, which it renews until its work
// has stopped. The work may go on for any time, as that of a Mutex does. Only a client with one node has a stand-in.
//
// The model allows a stand-in whenever the key is missing, which includes each change of master. A rival may have held the lock in
// between, so two holders can overlap. The promise is that at least one of them learns of that: see succeed.

// BothSucceed describes the violation that succeed detects.
const BothSucceed = "two holders overlap, and an extension or a release succeeds for each of them afterwards"

// shortPause is the time for which a defending client gives a new master no vote, so that the holders can return.
const shortPause = heartbeat

var standInRules = []rule{
	{"{client} finds that {node} lacks its key", "internal/lock/lease/ward.go examine", (*step).findLoss},
	{"{node} sets or renews the stand-in of {client}", "internal/lock/lease/standin.go defend", (*step).setStandIn},
}

// An overlaps value records which holders have overlapped. Each array is indexed by two clients, from 0.
type overlaps struct {
	met       [3][3]bool // both have held the lock at the same time
	succeeded [3][3]bool // the node has confirmed an extension or the release of the first one since then
}

func (s *step) findLoss() bool {
	if !s.client.mayExtend() || s.hasKey() {
		return false
	}
	s.client.standsIn = true
	return true
}

// setStandIn can happen even after the release, because the request can be late.
func (s *step) setStandIn() bool {
	own := s.node.standIn && s.node.owner == s.clientID
	if !s.client.standsIn || s.node.owner != 0 && !own {
		return false
	}
	s.setKey(s.expiry())
	s.node.standIn = !s.StandInKeepsValue
	if s.client.phase == holding {
		s.client.until = s.expiry() // the work goes on
	}
	return true
}

// defend is the heartbeat of a defending holder.
func (s *step) defend() {
	s.node = &s.nodes[0]
	if s.StandsIn && s.findLoss() {
		s.setStandIn()
	}
}

// recordOverlaps records the holders beside which the client begins to hold the lock.
func (s *step) recordOverlaps() {
	own := s.clientID - 1
	for i := range s.clients {
		if s.StandsIn && s.clients[i].mayExtend() {
			s.overlaps.met[own][i], s.overlaps.met[i][own] = true, true
		}
	}
}

// succeed records that the node confirms an extension or the release of its key. The release of a stand-in reports the loss.
func (s *step) succeed() {
	if !s.StandsIn || s.node.standIn && !s.ReleaseHidesLoss {
		return
	}
	own := s.node.owner - 1
	s.overlaps.succeeded[own] = s.overlaps.met[own]
	for other, met := range s.overlaps.met[own] {
		if met && s.overlaps.succeeded[other][own] {
			s.broken = BothSucceed
		}
	}
}

// StandIns lists the worlds in which holders set stand-ins.
var StandIns = []Scenario{
	{"one node, stand-ins, rivals without a pause", true, World{Clients: 3, Configurations: one, StandsIn: true, Overlap: true, NoLateAcquires: true, Faults: []rule{restartEmpty}}, ""},
	{"one node, stand-ins, rivals without a pause, late renewals and extensions", false, World{Clients: 2, Configurations: one, StandsIn: true, Overlap: true, Thirds: true, ExtendsLate: true, NoLateAcquires: true, Faults: []rule{restartEmpty}}, ""},
	{"one node, a stand-in keeps a rival out after the short pause", false, World{Clients: 2, Configurations: one, StandsIn: true, Thirds: true, Protections: everyone(defending), Faults: []rule{restartBetweenTries}}, ""},

	// Gaps, for which users need the restart guard, the start delay or fencing tokens.
	{"A rival without a pause arrives before the stand-in", false, World{Clients: 2, Configurations: one, StandsIn: true, Protections: [3]protection{defending, unprotected}, Faults: []rule{restartBetweenTries}}, TwoHolders},
	{"The heartbeat of a holder is later than the short pause", false, World{Clients: 2, Configurations: one, StandsIn: true, NoHeartbeat: true, Protections: everyone(defending), Faults: []rule{restartBetweenTries}}, TwoHolders},
	{"`WithSetNXOnExtend` restores the key after a rival's turn", false, World{Clients: 2, Configurations: one, StandsIn: true, Overlap: true, SetNXOnExtend: true, NoLateAcquires: true, Faults: []rule{restartEmpty}}, BothSucceed},

	// Limits. Each needs a request that is slower than a restart.
	{"A late acquire restores the key after a rival's turn", false, World{Clients: 2, Configurations: one, StandsIn: true, Overlap: true, Faults: []rule{restartEmpty}}, BothSucceed},
	{"The late stand-in of a released lock keeps that of the holder out", false, World{Clients: 3, Configurations: one, StandsIn: true, NoLateAcquires: true, Protections: everyone(defending), Faults: []rule{restartBetweenTries}}, TwoHolders},

	// Deliberate errors.
	{"a stand-in has the value of the lost lock", false, World{Clients: 2, Configurations: one, StandsIn: true, Overlap: true, NoLateAcquires: true, StandInKeepsValue: true, Faults: []rule{restartEmpty}}, BothSucceed},
	{"the release of a stand-in hides the loss", false, World{Clients: 2, Configurations: one, StandsIn: true, Overlap: true, NoLateAcquires: true, ReleaseHidesLoss: true, Faults: []rule{restartEmpty}}, BothSucceed},
	{"a holder relies on the short pause, and sets no stand-in", false, World{Clients: 2, Configurations: one, Protections: everyone(defending), Faults: []rule{restartBetweenTries}}, TwoHolders},
}
