package model

// A request can arrive after the release of its client, and even after the next holder has acquired the lock. This file
// checks the consequences for the keys.

// These constants describe the violations that checkKeys detects.
const (
	Revived   = "the key of a released lock is set again"
	Shortened = "the key of a retained lock expires too early"
)

// checkKeys checks the keys after each step, if the world asks for it.
func (s *step) checkKeys() {
	for i := range s.Clients {
		switch id := int8(i + 1); {
		case s.ChecksRelease && s.revived(id):
			s.broken = Revived
		case s.ChecksRetention && s.clients[i].phase == retained && s.shortened(id):
			s.broken = Shortened
		}
	}
}

// revived reports whether a key has the value of a client, although the node has run the last release of this client.
func (s *step) revived(client int8) bool {
	for _, n := range s.nodes {
		if n.releasedForGood[client-1] && n.owner == client && !n.retained {
			return true
		}
	}
	return false
}

// shortened reports whether too few nodes keep the key of a client for as long as the client has retained the lock.
func (s *step) shortened(client int8) bool {
	c := s.clients[client-1]
	for _, group := range s.Configurations[c.config] {
		keep := 0
		for _, name := range group {
			if n := s.nodes[name-'a']; n.owner == client && n.ttl >= c.until {
				keep++
			}
		}
		if keep <= len(group)/2 {
			return true
		}
	}
	return false
}

// recordRelease records that the node deletes, hands over or retains its key, and that the owner no longer asks for the
// lock. Worlds that do not need this record have fewer states without it.
func (s *step) recordRelease() {
	s.succeed()
	s.cancelBooking(s.node.owner)
	s.drainLane(s.node.owner)
	s.node.releasedForGood[s.node.owner-1] = s.ChecksRelease || s.AcquiresInOrder
}

// acquireIsOver reports whether no further acquire of the client can arrive at the node.
func (s *step) acquireIsOver() bool {
	return s.AcquiresInOrder && s.node.releasedForGood[s.value()-1]
}
