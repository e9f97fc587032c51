package check

import (
	"fmt"
	"time"

	"github.com/redlatch/redlatch/pool"
)

const failoverGuide = "https://github.com/redlatch/redlatch/blob/main/docs/operating.md#replicas-and-failovers"

// lagMargin is how long a master can still accept writes after min-replicas-max-lag has passed. The master measures the
// lag in whole seconds, and only once a second.
const lagMargin = 2 * time.Second

// role is a step of the check that adds findings about the risks of replication and sharding.
func (f *finder) role(n *NodeReport) {
	switch {
	case n.Mode == "cluster":
		f.add(SeverityWarning, n.Node, "this is a Redis Cluster, and this report covers one of its servers: a failover may lose locks, and the restart guard does not work; use standalone servers")
	case n.Role == "replica":
		f.add(SeverityError, n.Node, "this server is a replica: it cannot vote, and may lack the latest locks; use its master")
	case n.Replicas > 0:
		f.failover(n)
		if n.Guard.State != AbilityNo { // without the guard, no setting prevents a second holder
			f.cutOffMaster(n)
		}
		f.promotedReplica(n)
	case n.Replicas < 0 && n.Server != "":
		f.add(SeverityNote, n.Node, "the server does not report its replicas: if it has any, see %s", failoverGuide)
	}
}

// failover adds the finding that a promoted replica of n can lack locks.
func (f *finder) failover(n *NodeReport) {
	s, advice := f.unguarded(n), f.guardAdvice(n)
	if f.protects(n) {
		advice = "the restart guard protects locks from that if the old master stops in time"
		if f.setup.Guard < f.setup.lifetime()+lagMargin {
			s, advice = SeverityWarning, "the restart guard is too short, because the old master still grants locks for a moment even in a planned failover; "+f.useGuard(n)
		}
	}
	f.add(s, n.Node, "the server has %s: a failover loses the locks that are not replicated yet; %s", plural(n.Replicas, "replica"), advice)
}

// cutOffMaster adds a finding if locks of n might still be valid when its successor begins to grant locks.
func (f *finder) cutOffMaster(n *NodeReport) {
	warn := func(format string, args ...any) {
		f.add(SeverityWarning, n.Node, "%s; see %s", f.style.Sprintf(format, args...), failoverGuide)
	}
	const unlimited = "a master that is cut off from its replicas keeps granting locks, which the restart guard cannot prevent"
	enough := (n.Replicas + 1) / 2 // with their master, these replicas are a majority of the servers
	switch m := n.MinReplicas; {
	case scriptsIgnoreReplicas(n):
		warn("%s, and scripts can ignore min-replicas-to-write and min-replicas-max-lag before Redis 7.0: upgrade the server", unlimited)
	case m == nil:
		warn("the check cannot read min-replicas-to-write and min-replicas-max-lag with CONFIG GET: unless both are set, %s", unlimited)
	case !limitsWrites(m) && n.Replicas == 1:
		warn("%s: add a second replica, and then set min-replicas-to-write 1 and a min-replicas-max-lag above 0", unlimited)
	case !limitsWrites(m):
		warn("%s: set min-replicas-to-write %d and a min-replicas-max-lag above 0", unlimited, enough)
	case m.ToWrite < enough:
		warn("with min-replicas-to-write %d and %d replicas, a network split can leave two masters that grant locks: set min-replicas-to-write %d", m.ToWrite, n.Replicas, enough)
	case f.setup.Guard > 0 && f.setup.Guard < f.setup.guardFor(m):
		warn("with min-replicas-max-lag %.0f, the locks of a master that is cut off from its replicas can outlast the restart guard, unless a failover takes more than %v: %s",
			m.MaxLag.Seconds(), f.setup.guardFor(m)-f.setup.Guard, f.useGuard(n))
	}
}

// promotedReplica adds a finding if the successor of n would have too few replicas to accept writes.
func (f *finder) promotedReplica(n *NodeReport) {
	if m := n.MinReplicas; limitsWrites(m) && m.ToWrite >= n.Replicas {
		stops := "all locking stops"
		if scriptsIgnoreReplicas(n) {
			stops = "calls can fail"
		}
		f.add(SeverityWarning, n.Node, "with min-replicas-to-write %d and %s, %s when a replica fails, or is promoted with the same setting: use at least %d replicas",
			m.ToWrite, plural(n.Replicas, "replica"), stops, m.ToWrite+1)
	}
}

// scriptsIgnoreReplicas reports whether n might let a script write although min-replicas-to-write forbids writes.
func scriptsIgnoreReplicas(n *NodeReport) bool { return n.Server == "redis" && n.before(version{7, 0}) }

// limitsWrites reports whether a master is known to refuse writes when it has lost its replicas.
func limitsWrites(m *pool.MinReplicas) bool { return m != nil && m.ToWrite > 0 && m.MaxLag > 0 }

// guardFor returns the shortest restart guard that outlasts the locks of a cut-off master. The check cannot know how
// long a failover takes, so guardFor assumes that a replica is promoted at once.
func (s *Setup) guardFor(m *pool.MinReplicas) time.Duration {
	return s.lifetime() + m.MaxLag + lagMargin
}

// lifetime returns how long one command can keep a lock taken.
func (s *Setup) lifetime() time.Duration { return max(s.Expiry, s.MinHold) }

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
