package model

// With World.Ticks, the clients call Once. Each call may belong to a new tick, so a retained key excludes no call. The promise is
// that the runs of the job never overlap.
//
// The call of a new tick gives a retained key its own value. Neither the restart guard nor the pause applies to that request, so
// it is no vote, and one of several nodes must pass the guard before it extends that key.
//
// Any client that knows of a finished job can set its retained key again. The model allows that at any later time, and even
// during the restart guard, which also covers a replica that still has the key.

var tickRules = []rule{
	{"{node} gives a retained key the value of {client}", "internal/lock/round/replace.go replace", (*step).replaceRetainedKey},
	{"{node} receives the retained key of {client} again", "internal/lock/lease/dormant.go restore", (*step).restoreRetainedKey},
	{"{node} receives the retained key of an earlier tick again", "internal/lock/lease/dormant.go restore", (*step).restoreEarlierKey},
}

// replaceRetainedKey can happen even after the try, because the request can be late.
func (s *step) replaceRetainedKey() bool {
	replaceable := s.node.retained || s.ReplacesAnyKey && s.node.owner != 0
	if s.client.phase == idle || !s.usesNode() || !replaceable {
		return false
	}
	s.setKey(s.expiry())
	alone := !s.Configurations[s.client.config].has(1)
	s.node.unguarded[s.clientID-1] = s.Guards[s.clientID-1] > 0 && !alone && !s.ExtendsReplacedKey
	if s.ReplacementVotes && s.client.phase == asking {
		s.answer().yes = true
	}
	return true
}

// restoreRetainedKey sets the key on a node that has none, or has missed only the retention.
func (s *step) restoreRetainedKey() bool {
	if !s.client.finished || !s.usesNode() || s.node.owner != 0 && !s.hasKey() {
		return false
	}
	s.setRetainedKey(s.retention())
	return true
}

// earlierClient is the number of a client that has finished its job before a world with fewer clients begins.
const earlierClient = 3

// restoreEarlierKey spares a large world the states of that client.
func (s *step) restoreEarlierKey() bool {
	if s.Clients >= earlierClient || s.node.owner != 0 {
		return false
	}
	s.node.owner = earlierClient
	s.node.retained = true
	s.node.ttl = 1 // the key can return after each tick
	return true
}

// Ticks lists the worlds in which clients replace retained keys, and set them again.
var Ticks = []Scenario{
	{"one node, ticks", true, World{Clients: 3, Configurations: one, Retains: true, Ticks: true}, ""},
	{"one node, ticks, restart guard", false, World{Clients: 2, Configurations: one, Retains: true, Ticks: true, Guards: guards(expiry), OldKeys: true, Faults: restarts}, ""},
	{"one node, ticks, default pause", false, World{Clients: 2, Configurations: one, Retains: true, Ticks: true, Protections: everyone(impatient), Faults: []rule{restartEmpty}}, ""},
	{"one node, ticks, fencing tokens", false, World{Clients: 2, Configurations: one, Retains: true, Ticks: true, Tokens: 4}, ""},
	{"three nodes, ticks", false, World{Clients: 2, Configurations: three, Ticks: true}, ""},
	{"three nodes, ticks, restart guard", true, World{Clients: 2, Configurations: three, Ticks: true, Guards: guards(expiry), Faults: []rule{restartEmpty}}, ""},

	// Deliberate errors.
	{"a replaced key is a vote despite the restart guard", false, World{Clients: 2, Configurations: one, Ticks: true, ReplacementVotes: true, Guards: guards(expiry), Faults: []rule{restartEmpty}}, TwoHolders},
	{"a replaced key is a vote despite the default pause", false, World{Clients: 2, Configurations: one, Ticks: true, ReplacementVotes: true, Protections: everyone(impatient), Faults: []rule{restartEmpty}}, TwoHolders},
	{"a replaced key is extended despite the restart guard", true, World{Clients: 2, Configurations: three, Ticks: true, ExtendsReplacedKey: true, Guards: guards(expiry), Faults: []rule{restartEmpty}}, TwoHolders},
	{"a new tick replaces the key of a holder", false, World{Clients: 2, Configurations: one, Ticks: true, ReplacesAnyKey: true}, TwoHolders},
}
