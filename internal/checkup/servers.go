package checkup

import (
	"strings"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/display"
)

// Two clocks must differ by at least clockTolerance before the check reports the difference.
const clockTolerance = time.Second

// memory is a step of the check that adds a finding if the server might evict locks, or reject them because its memory
// is full.
func (f *finder) memory(n *nodeResult) {
	policy := n.Memory.Policy
	// The volatile-* policies can evict locks too: they evict keys that have an expiry, and every lock has one.
	evicts := strings.HasPrefix(policy, "allkeys-") || strings.HasPrefix(policy, "volatile-")
	switch {
	case evicts && n.Memory.Max != 0: // an unknown limit is negative
		f.risk(check.SeverityWarning, n, eviction, "with maxmemory-policy %s, the server may evict locks when its memory is full: set it to noeviction, and keep other data elsewhere; until then,", policy)
	case evicts:
		f.add(check.SeverityNote, n.Node, "the server would evict locks (maxmemory-policy %s) if it had a maxmemory: set the policy to noeviction first", policy)
	case policy == "" && n.Server != "" && n.Memory.Max != 0:
		f.risk(check.SeverityWarning, n, eviction, "the server does not report maxmemory-policy: unless that is noeviction, the server may evict locks when its memory is full;")
	case policy == "noeviction" && n.Memory.Max > 0 && n.Memory.Used > n.Memory.Max/10*9:
		f.add(check.SeverityWarning, n.Node, "the server's memory is almost full, and a full server refuses every lock: raise maxmemory, or keep other data elsewhere")
	}
}

// persistence adds a finding if the server can lose locks when it restarts.
func (f *finder) persistence(n *nodeResult) {
	p := n.Persistence
	switch {
	case p.Log == "yes" && p.Fsync == "always", n.Server == "memory":
	case p.Log == "yes" && p.Fsync == "":
		f.risk(check.SeverityNote, n, lostTail, "the server does not report appendfsync: unless that is always, a crash of the machine loses the latest locks;")
	case p.Log == "yes":
		f.risk(check.SeverityWarning, n, lostTail, "the server answers before its log is on disk (appendfsync %s): a crash of the machine loses the latest locks;", p.Fsync)
	case n.Server == "":
		f.risk(check.SeverityNote, n, failover, "the check cannot read the server's INFO, so this report does not cover the version, replication, eviction and persistence: the user, the driver and any proxy must allow the command; if the server can lose locks,")
	case p.Log == "":
		f.risk(check.SeverityNote, n, lostTail, "the server does not report its persistence: a restart may lose locks;")
	case p.Snapshots == "no":
		f.risk(check.SeverityWarning, n, restart, "the server stores nothing on disk: a restart loses every lock;")
	case p.Snapshots == "":
		f.risk(check.SeverityWarning, n, restart, "the server writes no log, and the check cannot read whether it saves snapshots: a restart loses some or all locks;")
	default:
		f.risk(check.SeverityWarning, n, restart, "the server stores snapshots and no log: a restart loses every lock since the last snapshot;")
	}
}

// clock is a step of the check that adds a finding if a server's clock differs from the clock of this machine.
func (f *finder) clock(n *nodeResult) {
	if n.Clock == nil || n.Clock.Offset.Abs()-n.Clock.Error < clockTolerance {
		return
	}
	where := "ahead of"
	if n.Clock.Offset < 0 {
		where = "behind"
	}
	f.add(check.SeverityNote, n.Node, "the server's clock is %s %s the clock of this machine: that does not affect when locks expire", display.Duration(n.Clock.Offset.Abs()), where)
}

// clocks is a step of the check that adds a finding if the clocks of two servers differ too much. It reports only the
// pair with the largest difference.
func (f *finder) clocks() {
	var first, last *nodeResult
	for i := range f.report.nodes {
		n := &f.report.nodes[i]
		if n.Clock == nil {
			continue
		}
		if first == nil || n.Clock.Offset < first.Clock.Offset {
			first = n
		}
		if last == nil || n.Clock.Offset > last.Clock.Offset {
			last = n
		}
	}
	if first == nil {
		return
	}
	apart := last.Clock.Offset - first.Clock.Offset
	if apart-first.Clock.Error-last.Clock.Error < clockTolerance {
		return
	}
	s := check.SeverityNote
	if f.setup.Fence {
		s = check.SeverityWarning
	}
	f.add(s, last.Node, "the server's clock is %s ahead of that of #%d: after a loss of data, fencing tokens may go backwards; synchronize the clocks", display.Duration(apart), first.Node)
}
