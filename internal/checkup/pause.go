package checkup

import (
	"context"
	"strings"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// This file finds out which protection a node has. The default pause needs a server that tells scripts who it is.

// These values of Protection.Why do not come from a server.
const (
	turnedOff    = "it is turned off"
	infoDenied   = "scripts may not run INFO"
	tellsNothing = "the server does not report its run id and its replication id"
	unrecognized = "redlatch does not recognize the pool, or the client inside a wrapper"
	eitherCause  = "the server does not tell scripts who it is, or " + unrecognized
)

// noServer is a [protocol.Request.Look] that lists no server. A server that tells who it is then does not run the acquire.
const noServer = "-"

// findProtection returns the protection that the node has with the options of the locks. It needs the result of tryGuard.
func (c *checker) findProtection() check.Protection {
	c.report.summarize()
	switch s, guard := c.setup, c.report.Guard; {
	case s.Guard > 0 && guard.State == check.AbilityYes:
		return check.Protection{Kind: check.ProtectionGuard}
	case s.StartDelay > 0:
		return check.Protection{Kind: check.ProtectionDelay}
	case s.Guard > 0 && guard.State == check.AbilityNo:
		return check.Protection{Kind: check.ProtectionNone, Why: "the restart guard does not work: " + guard.Why}
	case s.Guard == 0 && s.Pause == 0:
		return check.Protection{Kind: check.ProtectionNone, Why: turnedOff}
	case s.Guard > 0, c.unresponsive:
		return check.Protection{Kind: check.ProtectionUnknown}
	case strings.HasPrefix(guard.Why, "UNGUARDED"):
		return check.Protection{Kind: check.ProtectionNone, Why: tellsNothing}
	case strings.HasPrefix(guard.Why, "NOPERM this user may not run") && strings.Contains(guard.Why, "INFO"):
		return check.Protection{Kind: check.ProtectionNone, Why: infoDenied}
	}
	return c.tryLook()
}

// tryLook asks the node who it is, as an acquire does. The test of the guard cannot replace that. It fails for other reasons
// too, such as a denied key, and it passes through a client that sends only SET NX for an acquire.
func (c *checker) tryLook() check.Protection {
	req := c.acquire(c.targets[0].otherSlots[0]) // no client uses this name
	req.Look = noServer
	a, err := inTime(c, 2, func(ctx context.Context) (protocol.Answer, error) {
		a, err := c.pool.Ask(ctx, req)
		if a.State == protocol.Yes || err != nil && !request.NoEffect(err) {
			c.release(ctx, req)
		}
		return a, err
	})
	known, _ := protocol.Remedy(err)
	switch {
	case err != nil && known == "" && request.Refused(err) && c.report.Locks.State == check.AbilityYes:
		return check.Protection{Kind: check.ProtectionNone, Why: "the server refuses the script that asks who it is: " + c.ability(err).Why}
	case err != nil:
		return check.Protection{Kind: check.ProtectionUnknown, Why: c.ability(err).Why}
	case a.Server != "":
		return check.Protection{Kind: check.ProtectionPause}
	case c.report.guard.State == check.AbilityYes: // so scripts can read the server's ids
		return check.Protection{Kind: check.ProtectionNone, Why: unrecognized}
	}
	return check.Protection{Kind: check.ProtectionNone, Why: eitherCause}
}

// pause is a step of the check that adds a finding if locks without a protection of their own lack the default pause on n.
func (f *finder) pause(n *nodeResult) {
	if n.Protection.Kind == check.ProtectionNone && !f.setup.hasProtection() {
		f.add(check.SeverityNote, n.Node, "locks have no default pause after a restart or a failover: %s", n.Protection.Why)
	}
}

// pauseCovers reports whether the default pause of n prevents a second holder after a loss. The text names what the pause
// leaves out.
func (f *finder) pauseCovers(n *nodeResult, l loss) (text string, covered bool) {
	advice := f.advice(n, l)
	switch s := f.setup; {
	case l == failover:
		return "the default pause holds back only some calls: " + advice, false
	case l == lostTail:
		return "the default pause does not cover a start from the log: " + advice, false
	case l == eviction:
		return advice, false
	case s.guard().lifetime > s.Pause:
		return f.style.Sprintf("the default pause of %v ends before such a lock does: %s", s.Pause, advice), false
	}
	return "the default pause prevents a second holder, except for some calls of a new process: for those, " + advice, true
}
