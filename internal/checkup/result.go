package checkup

import (
	"slices"

	"github.com/redlatch/redlatch/check"
)

// A result is a report in the making.
type result struct {
	check.Report
	nodes []nodeResult // Report.Nodes has their public parts
}

// A nodeResult is the report of one node, with the details from which the findings follow.
type nodeResult struct {
	check.NodeReport

	err      error          // the cause of Error
	mute     bool           // the server has met the first request with silence, or by closing the connection
	targets  []targetReport // one report for each checked lock name or prefix
	moved    bool           // this client knows only one server of a Redis Cluster
	rehashes bool           // see protocol.Rehasher
	homes    bool           // the client rehashes, but its driver fails the calls for a moved name
	guard    check.Ability  // the restart guard, for the targets that are not untagged
}

// A targetReport tells which features one node supports for one lock name or prefix.
type targetReport struct {
	lock, queue, fences check.Ability
	untagged            bool // the lock is not in the slot of the restart guard's record
}

// summarize sets each of n.Locks, n.Queue, n.Fences and n.Guard to the worst result among the checked locks.
func (n *nodeResult) summarize() {
	n.Locks, n.Queue, n.Fences = n.targets[0].lock, n.targets[0].queue, n.targets[0].fences
	for _, t := range n.targets[1:] {
		n.Locks, n.Queue, n.Fences = worse(n.Locks, t.lock), worse(n.Queue, t.queue), worse(n.Fences, t.fences)
	}
	n.Guard = n.guard
	if slices.ContainsFunc(n.targets, func(t targetReport) bool { return t.untagged }) {
		n.Guard = check.Ability{State: check.AbilityNo, Why: needsTag}
	}
}

// inCluster reports whether n belongs to a Redis Cluster. A server that denies INFO shows that by refusing the guard.
func (n *nodeResult) inCluster() bool {
	return n.Mode == "cluster" || (n.Mode == "" && n.Guard.Why == needsTag)
}

func worse(a, b check.Ability) check.Ability {
	if a.State == check.AbilityYes || a.State == check.AbilityUnknown && b.State == check.AbilityNo {
		return b
	}
	return a
}

// guarded reports whether the node currently grants the locks of a target with WithRestartGuard. It returns "no" while
// the node must wait, for example after a restart. The field n.Guard is "yes" even then, because that field only says
// whether the node supports the option.
func (n *nodeResult) guarded(target int) check.Ability {
	switch {
	case n.targets[target].untagged:
		return check.Ability{State: check.AbilityNo, Why: needsTag}
	case n.guard.State == check.AbilityYes && n.guard.Why != "":
		return check.Ability{State: check.AbilityNo, Why: n.guard.Why}
	}
	return n.guard
}
