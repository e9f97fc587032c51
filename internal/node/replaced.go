package node

import (
	"time"

	"github.com/redlatch/redlatch/pool"
)

const (
	// confirmedTTL is how long a Node remembers a confirmed release. When a replica is promoted, it may have missed the
	// releases of the last second. Clients notice the failover up to a second later.
	confirmedTTL = 3 * time.Second

	// maxConfirmed is the maximum number of confirmed releases that a Node remembers. If a promoted replica has missed
	// older releases, their keys remain until they expire.
	maxConfirmed = 256
)

// A confirmedRelease is a release that the node has confirmed.
type confirmedRelease struct {
	req pool.Request
	at  time.Time
}

// RecordRelease records a confirmed release, so that Replaced can repeat it. The released value must never be reused.
func (n *Node) RecordRelease(req pool.Request) {
	if !n.Notifies.Load() { // without notifications, the client does not notice that the server was replaced
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	d := confirmedRelease{req, time.Now()}
	if len(n.confirmed) < maxConfirmed {
		n.confirmed = append(n.confirmed, d)
		return
	}
	n.confirmed[n.oldest] = d
	n.oldest = (n.oldest + 1) % maxConfirmed
}

// Replaced is called when another server has replaced the node's server, for example when a replica was promoted. The
// new server may have missed the latest releases, so Replaced sends them again. Otherwise, the released locks would
// stay taken until they expire.
func (n *Node) Replaced() {
	n.mu.Lock()
	again := n.confirmed
	n.confirmed, n.oldest = nil, 0
	n.mu.Unlock()
	for _, d := range again {
		if time.Since(d.at) < confirmedTTL {
			n.Release(d.req, Once, 0)
		}
	}
}
