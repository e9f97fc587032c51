package model

// With WithStartDelay, a client holds and extends its lock for some ticks before it begins its work. Two clients may then
// hold the lock at the same time, but only one of them may work.

// loseDataBetweenDelays is like loseData, but spares the clients that wait for their start delay.
var loseDataBetweenDelays = rule{loseData.text, "", func(s *step) bool {
	for _, c := range s.clients {
		if c.delaying {
			return false
		}
	}
	return loseData.do(s)
}}

// beginDelay begins the start delay of a client that has just acquired the lock.
func (s *step) beginDelay() {
	s.client.delaying, s.client.delay = true, s.workDelay()
	if s.DelaysFromRequest {
		s.client.delay -= s.expiry() - s.client.until
	}
}

// beginWork ends the start delay. In redlatch, Hold returns at this moment, and Do calls its function.
func (s *step) beginWork() bool {
	if !s.client.delaying || s.client.delay > 0 {
		return false
	}
	s.checkOtherHolders()
	s.client.delaying = false
	return true
}
