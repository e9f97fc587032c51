package model

// With World.TakesOver, client 1 passes its value to client 2, which uses WithValue. Client 1 then stops its work, and
// never unlocks. It tops up until its validity ends. Client 2 can extend or release the lock at any later time. These
// worlds have no fencing tokens.
//
// With World.Detaches, client 1 first retains the lock, and passes the new value. Its earlier requests keep the old value.

const successor = 2 // the number of the client that receives the value

var passValue = rule{"client 1 stops its work, and passes its value to client 2", "", func(s *step) bool {
	if s.Detaches {
		return s.passRetainedValue()
	}
	if s.client.phase != holding {
		return false
	}
	s.client.phase = passed
	s.client.nextUntil = 0
	s.forgetAnswers()
	s.clients[successor-1].phase = inheriting
	for i := range s.nodes {
		if n := &s.nodes[i]; n.owner == 1 {
			n.owner = successor
		}
	}
	return true
}}

// passRetainedValue changes no key, because setRetainedKey has already used the value of the successor.
func (s *step) passRetainedValue() bool {
	if s.client.phase != retained {
		return false
	}
	s.client.phase, s.clients[successor-1].phase = passed, inheriting
	return true
}

// detaches reports whether the client calls Detach before it passes its value.
func (s *step) detaches() bool { return s.Detaches && s.clientID == 1 }

// value returns the owner of the keys that the requests of the client set and match.
func (s *step) value() int8 {
	if s.TakesOver && !s.Detaches && s.clientID == 1 && s.clients[successor-1].phase != idle {
		return successor
	}
	return s.clientID
}

// mayStart reports whether the client may ask for the lock. To shorten the search, clients start in order.
func (s *step) mayStart() bool {
	if s.TakesOver {
		return s.clientID != successor
	}
	return s.clientID == 1 || s.clients[s.clientID-2].phase != idle
}
