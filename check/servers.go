package check

import (
	"strings"
	"time"
)

// Two clocks must differ by at least clockTolerance before the check reports the difference.
const clockTolerance = time.Second

// unguarded returns the severity to report if n could lose locks in a restart or a failover. That is only a note if
// WithRestartGuard protects the locks on n. Without this protection, it is a warning.
func (f *finder) unguarded(n *NodeReport) Severity {
	if f.protects(n) {
		return SeverityNote
	}
	return SeverityWarning
}

// guardAdvice returns the advice about WithRestartGuard for a node that could lose locks in a restart or a failover.
func (f *finder) guardAdvice(n *NodeReport) string {
	switch {
	case n.Guard.State == AbilityNo:
		return "the restart guard, which protects locks from that, does not work here"
	case n.Guard.State == AbilityUnknown:
		return "it is not known whether the restart guard works here"
	case f.protects(n):
		return "the restart guard protects locks from that"
	}
	return f.useGuard(n)
}

// protects reports whether the locks use the restart guard, and the check has seen the guard work on n.
func (f *finder) protects(n *NodeReport) bool {
	return f.setup.Guard > 0 && n.Guard.State == AbilityYes
}

// useGuard returns the advice on how long the restart guard must be for n.
func (f *finder) useGuard(n *NodeReport) string {
	d := f.setup.lifetime()
	if n.Replicas > 0 {
		if n.MinReplicas == nil || n.MinReplicas.MaxLag == 0 {
			return f.style.Sprintf("use WithRestartGuard with at least %v plus min-replicas-max-lag", d+lagMargin)
		}
		d = f.setup.guardFor(n.MinReplicas)
	}
	return f.style.Sprintf("use WithRestartGuard(%v) or longer", d)
}

// memory is a step of the check that adds a finding if the server might evict locks, or reject them because its memory
// is full.
func (f *finder) memory(n *NodeReport) {
	policy := n.Memory.Policy
	// The volatile-* policies can evict locks too: they evict keys that have an expiry, and every lock has one.
	evicts := strings.HasPrefix(policy, "allkeys-") || strings.HasPrefix(policy, "volatile-")
	switch {
	case evicts && n.Memory.Max != 0: // an unknown limit is negative
		f.add(SeverityWarning, n.Node, "with maxmemory-policy %s, the server may evict locks when its memory is full: set it to noeviction, and keep other data elsewhere", policy)
	case evicts:
		f.add(SeverityNote, n.Node, "the server would evict locks (maxmemory-policy %s) if it had a maxmemory: set the policy to noeviction first", policy)
	case policy == "" && n.Server != "" && n.Memory.Max != 0:
		f.add(SeverityWarning, n.Node, "the server does not report maxmemory-policy: unless that is noeviction, the server may evict locks when its memory is full")
	case policy == "noeviction" && n.Memory.Max > 0 && n.Memory.Used > n.Memory.Max/10*9:
		f.add(SeverityWarning, n.Node, "the server's memory is almost full, and a full server refuses every lock: raise maxmemory, or keep other data elsewhere")
	}
}

// persistence adds a finding if the server can lose locks when it restarts.
func (f *finder) persistence(n *NodeReport) {
	p := n.Persistence
	switch {
	case p.Log == "yes" && p.Fsync == "always", n.Server == "memory":
	case p.Log == "yes" && p.Fsync == "":
		f.add(SeverityNote, n.Node, "the server does not report appendfsync: unless that is always, a crash of the machine loses the latest locks; %s", f.guardAdvice(n))
	case p.Log == "yes":
		f.add(f.unguarded(n), n.Node, "the server answers before its log is on disk (appendfsync %s): a crash of the machine loses the latest locks; %s", p.Fsync, f.guardAdvice(n))
	case n.Server == "":
		f.add(SeverityNote, n.Node, "the check cannot read the server's INFO, so this report does not cover the version, replication, eviction and persistence: the user, the driver and any proxy must allow the command")
	case p.Log == "":
		f.add(SeverityNote, n.Node, "the server does not report its persistence: a restart may lose locks; %s", f.guardAdvice(n))
	case p.Snapshots == "no":
		f.add(f.unguarded(n), n.Node, "the server stores nothing on disk: a restart loses every lock; %s", f.guardAdvice(n))
	case p.Snapshots == "":
		f.add(f.unguarded(n), n.Node, "the server writes no log, and the check cannot read whether it saves snapshots: a restart loses some or all locks; %s", f.guardAdvice(n))
	default:
		f.add(f.unguarded(n), n.Node, "the server stores snapshots and no log: a restart loses every lock since the last snapshot; %s", f.guardAdvice(n))
	}
}

// clock is a step of the check that adds a finding if a server's clock differs from the clock of this machine.
func (f *finder) clock(n *NodeReport) {
	if n.Clock == nil || n.Clock.Offset.Abs()-n.Clock.Error < clockTolerance {
		return
	}
	where := "ahead of"
	if n.Clock.Offset < 0 {
		where = "behind"
	}
	f.add(SeverityNote, n.Node, "the server's clock is %s %s the clock of this machine: that does not affect when locks expire", brief(n.Clock.Offset.Abs()), where)
}

// clocks is a step of the check that adds a finding if the clocks of two servers differ too much. It reports only the
// pair with the largest difference.
func (f *finder) clocks() {
	var first, last *NodeReport
	for i := range f.report.Nodes {
		n := &f.report.Nodes[i]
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
	s := SeverityNote
	if f.setup.Fence {
		s = SeverityWarning
	}
	f.add(s, last.Node, "the server's clock is %s ahead of that of #%d: after a loss of data, fencing tokens may go backwards; synchronize the clocks", brief(apart), first.Node)
}
