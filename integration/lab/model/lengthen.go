package model

// Each top-up begins with a lengthening: a node raises the time to live of the holder's own key to the rest of the expiry.
// The key can also be a reservation, an old key on a promoted replica, or the entry of a reader. A lengthening needs neither
// a quorum nor the restart guard, teaches no fencing token, and is not a vote. A value that can recur is not lengthened.
//
// The model does not record these requests. Once a client has finished asking for the lock, each node can add a tick to the
// key at any time, up to the whole expiry or retention. That covers every delay and every rest of the expiry.

var lengthening = rule{"{node} lengthens the key of {client}", "internal/protocol/scripts/check.lua", func(s *step) bool { return s.lengthen(heldValue) }}

// These constants describe the harmless effects that checkLengthening detects.
const (
	Outlasts       = "a key is lengthened beyond the expiry of its holder"
	LengthenedLost = "a key is lengthened although its lock was lost before the top-up began"
)

// lengthen adds a tick to the key that has the given value of the client, or to the entry of a reader.
func (s *step) lengthen(kind valueKind) bool {
	limit := s.expiry()
	if kind == retainedValue {
		limit = s.retention()
	}
	recurs := s.firstUse.held && s.firstUse.callReturned && s.node.owner == 2 // the node cannot tell the two holders apart
	switch {
	case !s.mayLengthen():
		return false
	case s.hasEntry():
		s.setEntry(min(s.node.readers[s.clientID-1]+1, limit))
		return true
	case s.node.owner == 0 && s.LengtheningCreates:
		s.setKey(1)
		return true
	case !s.matches(s.node, kind) && !recurs:
		return false
	case s.LengtheningShortens, s.LengtheningVotes, s.LengtheningMovesUntil:
		return s.lengthenWrongly()
	case s.node.ttl >= limit:
		return false
	}
	s.node.ttl++
	if s.OldKeys {
		s.node.oldKeys[s.clientID-1] = s.node.ttl
	}
	s.checkLengthening()
	return true
}

// mayLengthen reports whether a lengthening of the client can be under way.
func (s *step) mayLengthen() bool {
	sends := s.Lengthens || s.clientID <= s.TopsUp
	return sends && s.client.phase >= holding && (!s.ValueRecurs || s.LengthensRecurring)
}

// lengthenWrongly applies a deliberate error to a request for one tick, which would otherwise change nothing.
func (s *step) lengthenWrongly() bool {
	switch {
	case s.LengtheningShortens:
		s.node.ttl = 1
	case s.LengtheningVotes:
		s.confirm()
	case s.client.phase == holding:
		s.client.until = s.expiry()
	}
	return true
}

// checkLengthening sets s.broken if the key now blocks the lock for longer than its holder needs, and the world asks for it.
func (s *step) checkLengthening() {
	switch {
	case !s.ChecksLengthening:
	case s.client.topUp == readingLost:
		s.broken = LengthenedLost
	case s.clients[s.node.owner-1].phase == holding && s.node.ttl > s.expiryOf(s.node.owner):
		s.broken = Outlasts
	}
}
