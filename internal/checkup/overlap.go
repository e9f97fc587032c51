package checkup

import (
	"cmp"
	"fmt"
	"time"
)

const (
	// lagMargin is how long a master can still accept writes after min-replicas-max-lag has passed. The master measures
	// the lag in whole seconds, and only once a second.
	lagMargin = 2 * time.Second

	// leastOverlap is the shortest overlap for which the check advises a setting. It results from a lag of one second.
	leastOverlap = time.Second + lagMargin

	defaultLag            = 10 * time.Second // of min-replicas-max-lag
	defaultClusterTimeout = 15 * time.Second // of cluster-node-timeout
)

// overlap returns how long n can keep granting locks after a replica has replaced it. The check cannot know how long a
// failover takes, so it assumes that Sentinel promotes a replica at once. If the setting that limits the overlap is not
// known, d results from the default of that setting.
func (n *nodeResult) overlap() (d time.Duration, known bool) {
	switch m := n.MinReplicas; {
	case n.inCluster(): // even without replicas, because the other masters can have some
		return cmp.Or(n.ClusterTimeout, defaultClusterTimeout) / 2, n.ClusterTimeout > 0
	case n.Replicas == 0:
		return 0, true
	case m == nil || m.MaxLag == 0:
		return defaultLag + lagMargin, false
	}
	return n.MinReplicas.MaxLag + lagMargin, true
}

// settingFor returns the setting that gives n an overlap of whole seconds, such as "min-replicas-max-lag to 3".
func (n *nodeResult) settingFor(overlap time.Duration) string {
	if n.inCluster() {
		return fmt.Sprintf("cluster-node-timeout to %d", 2*overlap.Milliseconds())
	}
	return fmt.Sprintf("min-replicas-max-lag to %d", (overlap-lagMargin)/time.Second)
}

// stopsAfter names the setting that determines the overlap of n, in parentheses. It returns "" if there is none.
func (n *nodeResult) stopsAfter() string {
	switch {
	case n.inCluster():
		return " (see cluster-node-timeout)"
	case n.Replicas > 0:
		return " (see min-replicas-max-lag)"
	}
	return ""
}
