package model

// A value from WithGenValueFunc can recur. With World.ValueRecurs, client 2 has the value of client 1, and asks for the
// lock only after the last call of client 1 has returned. A release of client 1 then also matches the key of client 2.
//
// The Redis client can send that release until it has returned the command. Unlock waits for that, and so does each later
// acquire through the same Redis client. Unlock does not wait for a minority, whose release is like that of LeavesRelease.

// recurrence contains the rules for a world with ValueRecurs.
var recurrence = []rule{
	{"the last call of {client} returns", "", (*step).returnFromCall},
	{"the Redis client returns the release of {client}", "", (*step).returnRelease},
	{"{node} receives a late release of {client}", "", (*step).releaseLate},
}

// A firstUse describes how far client 1 has come with the recurring value.
type firstUse struct {
	held            bool // so the last call is Unlock, and not Lock
	callReturned    bool
	releaseReturned bool
}

// waitsForValue reports whether the client must not ask yet, because of the previous user of its value.
func (s *step) waitsForValue() bool {
	if !s.ValueRecurs || s.clientID != 2 {
		return false
	}
	behindRelease := s.OneRedisClient && !s.OvertakesRelease && !s.firstUse.releaseReturned
	return !s.firstUse.callReturned || behindRelease
}

// recordFirstHolder is called when a client has acquired the lock.
func (s *step) recordFirstHolder() {
	if s.ValueRecurs && s.clientID == 1 {
		s.firstUse.held = true
	}
}

// returnFromCall ends the call in which client 1 has unlocked or given up.
func (s *step) returnFromCall() bool {
	early := s.LeavesRelease
	if s.firstUse.held {
		early = s.UnlocksEarly
	}
	s.firstUse.callReturned = true
	return s.clientID == 1 && s.client.phase == ended && (early || s.firstUse.releaseReturned)
}

// returnRelease ends the release of client 1, whether or not it has arrived.
func (s *step) returnRelease() bool {
	s.firstUse.releaseReturned = true
	return s.clientID == 1 && s.client.phase == ended
}

// releaseLate deletes the key of client 2 with a release of client 1.
func (s *step) releaseLate() bool {
	possible := !s.firstUse.releaseReturned || s.ReleaseOnTheWire || s.RetriesRelease
	if !possible || s.clientID != 1 || s.node.owner != 2 {
		return false
	}
	s.node.deleteKey()
	return true
}
