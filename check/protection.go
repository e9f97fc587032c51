package check

import (
	"cmp"
	"time"

	"github.com/redlatch/redlatch/internal/message"
)

const protectionGuide = "https://github.com/redlatch/redlatch/blob/main/docs/operating.md#choosing-a-protection"

// A loss is an event in which a server forgets locks that clients still hold.
type loss int

const (
	restart  loss = iota + 1
	failover      // the old master can keep granting locks for a while
	eviction      // the restart guard does not notice it
)

// A protection is an option that makes the next holder wait until a forgotten lock has expired.
type protection struct {
	name     string
	option   option
	length   time.Duration // 0 if the locks do not use the option
	lifetime time.Duration // how long a forgotten lock can remain valid
	most     time.Duration // the longest life of an old master that the option can cover, whatever its length
}

// risk adds a finding that n can lose locks. The finding is a note if the options prevent a second holder. If they do
// not, it has the given severity.
func (f *finder) risk(s Severity, n *NodeReport, l loss, format string, args ...any) {
	advice, protected := f.protection(n, l)
	if protected {
		s = SeverityNote
	}
	f.unprotected = f.unprotected || !protected
	f.add(s, n.Node, "%s %s", f.style.Sprintf(format, args...), advice)
}

// protection reports whether the options prevent a second holder after a loss on n. The text names the option that
// does so, or else the option to use.
func (f *finder) protection(n *NodeReport, l loss) (text string, protected bool) {
	if n.rehashes {
		return "no option prevents a second holder with this client", false
	}
	// If a holder moves to the new master, its key expires on the old master. The guard does not stop that server.
	keyLasts := (f.setup.Expiry * 2 / 3).Truncate(100 * time.Millisecond)
	guard := protection{"the restart guard", withGuard, f.setup.Guard, max(f.setup.Expiry, f.setup.MinHold), keyLasts}
	delay := protection{"the start delay", withDelay, f.setup.StartDelay, f.setup.Expiry, f.setup.StartDelay}
	usable := []protection{delay} // the first one is the best
	if n.Guard.State == AbilityYes && l != eviction {
		usable = []protection{guard, delay}
	}
	for _, p := range usable {
		switch margin := p.length - p.lifetime; {
		case p.length == 0, margin < 0:
		case l != failover:
			return p.name + " prevents a second holder", true
		case n.stopsWithin(margin):
			return f.style.Sprintf("%s prevents a second holder if an old master stops within %v of the promotion", p.name, min(margin, p.most)), true
		}
	}
	for _, p := range usable {
		if p.length > 0 {
			return f.style.Sprintf("%s is too short for an old master to stop%s and its locks to expire: use %v", p.name, n.stopsAfter(), p.enoughFor(n)), false
		}
	}
	switch {
	case l == eviction:
	case n.Guard.State == AbilityUnknown && guard.length > 0:
		return f.style.Sprintf("it is not known whether the restart guard works here: if it does not, use %v", delay.enoughFor(n)), false
	case n.Guard.Why == needsTag && l == failover && n.Server != "": // the guard also needs INFO
		return f.style.Sprintf("use %v, or %v with all locks on one shard: %v", delay.enoughFor(n), guard.enoughFor(n), message.Constant(addTag)), false
	}
	return f.style.Sprintf("use %v", usable[0].enoughFor(n)), false
}

// enoughFor returns the option with the shortest duration that covers each kind of loss on n.
func (p protection) enoughFor(n *NodeReport) message.Func {
	overlap, unknown := n.overlap()
	return func(s message.Style) string {
		if unknown != "" {
			return s.Sprintf(string(p.option)+" with at least %v plus %s", p.lifetime+overlap, unknown)
		}
		return s.Sprintf(string(p.option)+"(%v) or longer", p.lifetime+overlap)
	}
}

const (
	// lagMargin is how long a master can still accept writes after min-replicas-max-lag has passed. The master measures
	// the lag in whole seconds, and only once a second.
	lagMargin = 2 * time.Second

	defaultClusterTimeout = 15 * time.Second // of cluster-node-timeout
)

// overlap returns how long n can keep granting locks after a replica has replaced it. The check cannot know how long a
// failover takes, so it assumes that Sentinel promotes a replica at once. The text names a further time that the check
// cannot read, if there is one.
func (n *NodeReport) overlap() (d time.Duration, unknown string) {
	switch m := n.MinReplicas; {
	case n.inCluster(): // even without replicas, because the other masters can have some
		half := cmp.Or(n.ClusterTimeout, defaultClusterTimeout) / 2
		return (half + time.Second - 1).Truncate(time.Second), ""
	case n.Replicas == 0:
		return 0, ""
	case n.Replicas < 0:
		return 0, "the time for which an old master can outlive a failover"
	case m == nil || m.MaxLag == 0:
		return lagMargin, "min-replicas-max-lag"
	}
	return n.MinReplicas.MaxLag + lagMargin, ""
}

// stopsAfter names the setting that determines the overlap of n, in parentheses. It returns "" if there is none.
func (n *NodeReport) stopsAfter() string {
	switch {
	case n.inCluster():
		return " (see cluster-node-timeout)"
	case n.Replicas > 0:
		return " (see min-replicas-max-lag)"
	}
	return ""
}

// stopsWithin reports whether n can be expected to stop within the given time after a replica has replaced it.
func (n *NodeReport) stopsWithin(margin time.Duration) bool {
	overlap, unknown := n.overlap()
	return margin >= overlap && (margin > 0 || unknown == "")
}

// guide is a step of the check that points to the table of protections if another step has found an unprotected risk.
func (f *finder) guide() {
	if f.unprotected {
		f.add(SeverityNote, -1, "if a rare second holder does no harm, locks need no protection; the start delay suits leaders, cron jobs and migrations, and short locks can use the restart guard or fencing tokens: see %s", protectionGuide)
	}
}
