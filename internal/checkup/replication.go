package checkup

import (
	"fmt"

	"github.com/redlatch/redlatch/check"
)

const failoverGuide = "https://github.com/redlatch/redlatch/blob/main/docs/operating.md#replicas-and-failovers"

// role is a step of the check that adds findings about the risks of replication and sharding.
func (f *finder) role(n *nodeResult) {
	switch {
	case n.inCluster():
		f.risk(check.SeverityWarning, n, failover, "this is a Redis Cluster, and this report covers one of its servers: a failover may lose locks;")
		if n.ClusterTimeout == 0 && f.setup.hasProtection() {
			f.add(check.SeverityNote, n.Node, "the check cannot read cluster-node-timeout with CONFIG GET, and assumes %v: an old master can outlive a failover by half of that time, so a longer timeout needs a longer protection", defaultClusterTimeout)
		}
	case n.Role == "replica":
		f.add(check.SeverityError, n.Node, "this server is a replica: it cannot vote, and may lack the latest locks; use its master")
	case n.Replicas > 0:
		f.risk(check.SeverityWarning, n, failover, "the server has %s: a failover loses the locks that are not replicated yet;", plural(n.Replicas, "replica"))
		if !n.rehashes { // with such a client, no setting prevents a second holder
			f.cutOffMaster(n)
		}
		f.promotedReplica(n)
	case n.Replicas < 0 && n.Server != "":
		f.risk(check.SeverityNote, n, failover, "the server does not report its replicas: if it has any, follow %s, because a failover may lose locks;", failoverGuide)
	}
}

// cutOffMaster adds a finding if n might keep granting locks without limit after a replica has replaced it.
func (f *finder) cutOffMaster(n *nodeResult) {
	warn := func(format string, args ...any) {
		f.add(check.SeverityWarning, n.Node, "%s; see %s", f.style.Sprintf(format, args...), failoverGuide)
	}
	const unlimited = "a master that is cut off from its replicas keeps granting locks, which neither the restart guard nor the start delay can prevent"
	enough := (n.Replicas + 1) / 2 // with their master, these replicas are a majority of the servers
	switch m := n.MinReplicas; {
	case scriptsIgnoreReplicas(n):
		warn("%s, and scripts can ignore min-replicas-to-write and min-replicas-max-lag before Redis 7.0: upgrade the server", unlimited)
	case m == nil:
		warn("the check cannot read min-replicas-to-write and min-replicas-max-lag with CONFIG GET: unless both are set, %s", unlimited)
	case !m.LimitsWrites() && n.Replicas == 1:
		warn("%s: add a second replica, and then set min-replicas-to-write 1 and a min-replicas-max-lag above 0", unlimited)
	case !m.LimitsWrites():
		warn("%s: set min-replicas-to-write %d and a min-replicas-max-lag above 0", unlimited, enough)
	case m.ToWrite < enough:
		warn("with min-replicas-to-write %d and %d replicas, a network split can leave two masters that grant locks: set min-replicas-to-write %d", m.ToWrite, n.Replicas, enough)
	}
}

// promotedReplica adds a finding if the successor of n would have too few replicas to accept writes.
func (f *finder) promotedReplica(n *nodeResult) {
	if m := n.MinReplicas; m.LimitsWrites() && m.ToWrite >= n.Replicas {
		stops := "all locking stops"
		if scriptsIgnoreReplicas(n) {
			stops = "calls can fail"
		}
		f.add(check.SeverityWarning, n.Node, "with min-replicas-to-write %d and %s, %s when a replica fails, or is promoted with the same setting: use at least %d replicas",
			m.ToWrite, plural(n.Replicas, "replica"), stops, m.ToWrite+1)
	}
}

// scriptsIgnoreReplicas reports whether n might let a script write although min-replicas-to-write forbids writes.
func scriptsIgnoreReplicas(n *nodeResult) bool { return n.Server == "redis" && n.before(version{7, 0}) }

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
