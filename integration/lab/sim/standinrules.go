package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
)

// This file checks ruleStandIn.

// recordMaster records which server has answered an acquire or the heartbeat, and whether the heartbeat has missed the key.
func (j *judge) recordMaster(l *link, req protocol.Request, a protocol.Answer, err error) {
	if err != nil || a.Server == "" && !req.Identifies {
		return
	}
	r := j.recordOf(l.client, req.Value)
	if !slices.Contains(r.masters, a.Server) {
		r.masters = append(r.masters, a.Server)
	}
	if req.Identifies && a.State != protocol.Yes {
		r.denied = min(r.denied, j.world.now())
		l.client.standIns.deny(req.Value)
	}
}

// checkStandInRequest checks req if it sets or lengthens a stand-in. The pool has received it at the time issued. The caller
// must not hold the world's mu.
func (j *judge) checkStandInRequest(l *link, req protocol.Request, issued time.Duration) {
	c := l.client
	s := c.standIns.of(req)
	if s == nil || !keepsKey(req) {
		return
	}
	j.world.mu.Lock()
	defer j.world.mu.Unlock()
	if s.value == "" {
		s.value = req.Value
		j.standIns++
		j.checkStandInAllowed(s)
	}

	// A request can wait for a connection, or for the end of a pause.
	if c.spec.poolSize > 0 || j.world.s.fullLinks || c.clockChanges() || c.pausedFor(s.since, issued) > 0 {
		return
	}
	drift := c.spec.expiry - c.validity()
	if needed := j.lastNeeded(s, issued); issued+req.Expiry > needed+c.spec.expiry+drift+slack {
		j.report(ruleStandIn, "%s keeps the stand-in for %s until %v, but has last needed the key at %v", c.name, s.lost, issued+req.Expiry, needed)
	}
}

// checkStandInAllowed checks the first request of s.
func (j *judge) checkStandInAllowed(s *standIn) {
	c, t := s.mutex.client, j.tries[s.lost]
	switch {
	case !s.mutex.defends():
		j.report(ruleStandIn, "%s sets a stand-in for %s, although its settings allow none", c.name, s.lost)
	case len(j.recordOf(c, s.lost).masters) < 2:
		j.report(ruleStandIn, "%s sets a stand-in for %s on the server that has granted the lock", c.name, s.lost)
	case s.value == s.lost && !c.spec.setNX:
		j.report(ruleStandIn, "%s sets %s again, which hides the loss from its later requests", c.name, s.lost)
	case t != nil && t.function != nil && !isDone(t.function.ctx.Done()):
		j.report(ruleStandIn, "%s sets a stand-in for %s, but has not cancelled its work", c.name, s.lost)
	}
}

func isDone(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// lastNeeded returns the latest time up to now at which the holder of s may have asked for a whole expiry.
func (j *judge) lastNeeded(s *standIn, now time.Duration) time.Duration {
	if k := s.mutex.call; k != nil {
		return min(now, k.returned)
	}
	t := j.tries[s.lost]
	renewed := time.Duration(0)
	if s.mutex.renewed() {
		renewed = min(now, t.ended, j.maxHoldEnd(s.mutex, s.lost))
	}
	return max(renewed, t.lastRound().start, t.extendCalled)
}

// maxHoldEnd returns when WithMaxHold ends the renewals of the lock of m with the given value, or the constant "never".
func (j *judge) maxHoldEnd(m *mutex, value string) time.Duration {
	a := j.acquisitions[value]
	if a == nil {
		return never
	}
	f := function{client: m.client, started: a.at}
	return f.maxHoldEnd()
}

// checkStandInReleased is called when a key is released or expires. It checks that no stand-in has outlasted the release of
// its lock on a healthy node.
func (j *judge) checkStandInReleased(node int, value string, at time.Duration) {
	for _, c := range j.world.clients {
		s := c.standIns.withValue(value)
		if s == nil || c.killed || c.spec.poolSize == 1 {
			continue
		}
		ended := never
		if k := s.mutex.call; k != nil {
			ended = k.returned
		} else if t := j.tries[s.lost]; t.unlockCalls > 0 {
			ended = t.ended
		}
		if ended == never {
			return
		}
		soon := ended + 4*c.maxResponseTime() + overtakeTolerance // the release may have overtaken the key
		if at > soon && !c.excusesBeside(j.world.s.latestNewMaster(node, s.since), node, s.since, at) {
			j.report(ruleStandIn, "the stand-in for %s was on node %d until %v, although the lock was released at %v", s.lost, node, at, ended)
		}
	}
}

// owesLoss reports whether the call fails although a node may have a key with the value of t, because the lock has a stand-in.
// With WithSetNXOnExtend, a successful extension turns the stand-in into the lock.
func (j *judge) owesLoss(t *try, call history.Call) bool {
	c := t.mutex.client
	s := c.standIns.forLock(t.value)
	return s != nil && !(c.spec.setNX && (call.Op == history.Extend || t.extended > s.since))
}

// checkLossReported checks that no Extend, Valid or Unlock succeeds after the lock of t has got a stand-in.
func (j *judge) checkLossReported(t *try, call history.Call) {
	c := t.mutex.client
	s := c.standIns.forLock(t.value)
	reports := call.Op == history.Extend || call.Op == history.Valid || call.Op == history.Unlock && t.unlockCalls == 1
	if reports && call.OK && j.owesLoss(t, call) && s.since < call.Start {
		j.report(ruleStandIn, "%s's %s of %s succeeded, although the lock has had a stand-in since %v", c.name, call.Op, t.value, s.since)
	}
}

// checkWorkReportsLoss checks the result of a call whose work under the lock with the given value has ended at the given time.
func (j *judge) checkWorkReportsLoss(c *client, value string, ended time.Duration, err error) {
	if s := c.standIns.forLock(value); s != nil && s.since < ended && !c.killed && !errors.Is(err, redlatch.ErrLost) {
		j.report(ruleStandIn, "%s's call returned %v, although %s has had a stand-in since %v", c.name, err, value, s.since)
	}
}
