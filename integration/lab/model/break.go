package model

// The command "redlatch break" takes the lock from client 1. It replaces the value on some or all nodes, and adds a tick to
// the time to live. If a quorum has answered, it waits for the longest previous time to live, and releases its own value.
// Its requests arrive before the next tick or never, because the added time covers their timeout.
//
// With --now, the command releases the holder's value at once. That admits a second holder on purpose, so the worlds with
// breakNow have one client.

// breaker is the owner of a key whose value break has replaced.
const breaker = 5

var (
	breaks = []rule{
		{"break replaces the value of client 1 on {node}", "internal/protocol/scripts/forcerelease.lua", (*step).forceRelease},
		{"break has waited, and releases its value on {node}", "internal/protocol/scripts/release.lua", (*step).releaseBroken},
	}

	breakNow = rule{"break --now deletes the key of client 1 on {node}", "", func(s *step) bool {
		possible := s.mayBreak()
		s.node.deleteKey()
		return possible
	}}
)

// The forced type records the answer of a node to ForceRelease.
type forced struct {
	answered bool
	wait     int8 // ticks until the holder's key would have expired
}

// mayBreak reports whether client 1 has finished asking for the lock, and the node has its key.
func (s *step) mayBreak() bool { return s.client.phase >= holding && s.hasKey() }

func (s *step) forceRelease() bool {
	if !s.mayBreak() || s.breakSent {
		return false
	}
	s.node.forced = forced{answered: true, wait: s.node.ttl}
	s.node.owner = breaker
	s.node.ttl++
	return true
}

func (s *step) releaseBroken() bool {
	waited := func(n *node) bool { return n.forced.answered && n.forced.wait == 0 }
	if s.node.owner != breaker || !s.quorumOfNodes(waited) {
		return false
	}
	s.node.deleteKey()
	return true
}

// tickBreak lets a tick of the wait for n pass.
func (s *step) tickBreak(n *node) {
	n.forced.wait = max(0, n.forced.wait-1)
	s.breakSent = s.breakSent || n.forced.answered
}
