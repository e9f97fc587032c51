package sim

import (
	"slices"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
)

// This file checks that a release which was sent twice hides no change of master.

// A releaseDoubt tells whether the client can know that a new master has answered its release.
type releaseDoubt uint8

const (
	noDoubt      releaseDoubt = iota
	owedLoss                  // a master that has never had the key has answered the second copy
	askingMaster              // the client has asked who the master is, and has received no answer
)

// masterAsked records a request that asks who the master is.
func (j *judge) masterAsked(req protocol.Request) {
	if t := j.tries[req.Value]; t != nil && req.Identifies && t.doubt == owedLoss {
		t.doubt = askingMaster
	}
}

// recordDoubt records the answer to a release, or to the question after that release.
func (j *judge) recordDoubt(l *link, r *requestContext, req protocol.Request, a protocol.Answer) {
	t := j.tries[req.Value]
	if t == nil || !t.mutex.alone() || r.last == nil || r.last.servedBy == nil {
		return
	}
	masters := j.recordOf(l.client, req.Value).masters
	isNew := masters != nil && !slices.Contains(masters, r.last.servedBy.id)
	switch {
	case req.Op != protocol.Release:
		if t.doubt == askingMaster && a.Server != "" && isNew {
			t.doubt = owedLoss
		}
	case a.State == protocol.Yes:
		t.doubt = noDoubt
	case a.State != 0 && a.Resent && isNew && t.unlockCalls == 1:
		t.doubt = owedLoss
	}
}

// checkDoubtReported checks that Unlock fails if its release has found only a new master without the key.
func (j *judge) checkDoubtReported(t *try, call history.Call) {
	c := t.mutex.client
	if call.Op == history.Unlock && call.OK && t.doubt == owedLoss && c.pausedFor(call.Start, call.End) == 0 {
		j.report(ruleStandIn, "%s's Unlock of %s succeeded, although a new master without the key has answered the release", c.name, t.value)
	}
}
