package model

// WithMinHold and Detach retain a lock under a new value. Once a quorum has confirmed that, the client tops up under the new
// value until the retention ends. The requests of its earlier top-ups keep the old value, and can still arrive.

var retainedTopUpRules = []rule{
	{"{node} receives the top-up of the lock that {client} has retained", "internal/protocol/scripts/vote.lua", func(s *step) bool { return s.receiveTopUp(retainedValue) }},
	{"{node} lengthens the key that {client} has retained", "internal/protocol/scripts/check.lua", func(s *step) bool { return s.lengthen(retainedValue) }},
}

// A valueKind tells which of a client's two values a request carries.
type valueKind int8

const (
	heldValue     valueKind = iota // the value with which the client has acquired the lock
	retainedValue                  // the value that replaces it in a retaining release
	valueKinds
)

// hasRetained reports whether a quorum has confirmed the client's retaining release, and the retention still lasts.
func (s *step) hasRetained() bool {
	return s.client.phase == retained || s.client.phase == passed && s.detaches()
}

// currentValue returns the value under which the client tops up now.
func (s *step) currentValue() valueKind {
	if s.hasRetained() && !s.TopsUpOldValue {
		return retainedValue
	}
	return heldValue
}

// matches reports whether the key on n has the given value of the client.
func (s *step) matches(n *node, kind valueKind) bool {
	if kind == retainedValue && s.detaches() {
		return n.owner == successor
	}
	return n.owner == s.value() && n.retained == (kind == retainedValue)
}

// setRetainedKey sets the key to the client's new value. After Detach, that is the value of the successor.
func (s *step) setRetainedKey(ttl int8) {
	s.setKey(ttl)
	if s.detaches() {
		s.node.owner = successor
	} else {
		s.node.retained = !s.RetainsOldValue
	}
}

// retention returns the number of ticks for which the client retains its lock.
func (s *step) retention() int8 {
	if s.detaches() {
		return s.expiry()
	}
	return s.expiry() + minHold - expiry
}
