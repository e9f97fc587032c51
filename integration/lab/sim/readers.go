package sim

import (
	"regexp"
	"strings"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A reader is a composite call with WithShared. Only the seeds from firstReaderSeed on have readers. All other calls of
// their scenarios are writers.

// firstReaderSeed is greater than the seed of any other scenario.
const firstReaderSeed = 2 * firstCompositeSeed

// readerPlan plans a reader of one or several names, or a writer of several names.
func (g *generator) readerPlan(s *scenario, cy *cycle) {
	cy.plan.reads = g.chance(0.75)
	if !cy.plan.reads || g.chance(0.25) {
		g.groupPlan(s, cy)
	}
}

// staleMarker is like outdatedKey, but the first and the third client are readers. The third client finds the marker of the
// first one on the promoted replicas, while the second client writes.
func (g *generator) staleMarker(s *scenario) {
	g.outdatedKey(s)
	for _, i := range []int{0, 2} {
		cy := &s.clients[i].workers[0].cycles[0]
		cy.method, cy.plan = pick(g, byDo, byHold), compositePlan{reads: true}
	}
}

// adaptToReaders removes the fencing tokens of clients that have readers, and aims the evictions at the readers' keys.
func (g *generator) adaptToReaders(s *scenario) {
	for i := range s.clients {
		c := &s.clients[i]
		for _, w := range c.workers {
			for _, cy := range w.cycles {
				c.reads = c.reads || cy.plan.reads
			}
		}
		c.fenced = c.fenced && !c.reads
	}
	for i := range s.faults {
		if f := &s.faults[i]; f.kind == evict {
			f.lock, f.sparesMarker = g.lock(), g.chance(0.5)
		}
	}
}

// readerOwners matches the owner in a reader's value. The rest of such a value differs in each replay.
var readerOwners = regexp.MustCompile(`(reader-[0-9p.]+)\S*\+reads=`)

// isReader reports whether a value is that of a reader.
func isReader(value string) bool { return strings.HasSuffix(value, protocol.ReaderSuffix) }

// readerOwner returns the part of a reader's value that identifies the call and the lock.
func readerOwner(value string) string {
	owner, _, _ := strings.Cut(value, "/")
	return owner
}

// makeReader makes one Mutex of the call a reader. The caller holds the world's mu.
func (k *compositeCall) makeReader(m *mutex) {
	owner := "reader-" + k.owner(m.lock)
	redlatch.WithShared()(private.Of(m.Mutex))
	redlatch.WithOwner(owner)(private.Of(m.Mutex))
	k.client.world.judge.readers[owner] = k
}

// checkReaderAdmitted checks that lock 0 was not free for long while the reader k waited until the given time.
func (j *judge) checkReaderAdmitted(k *compositeCall, waited time.Duration) {
	s := j.world.s
	from, to := j.longestFree(k.mutexes[0], history.Call{Start: k.start, End: waited}, s.old|s.new)
	if to-from > j.maxIdle(k.client) {
		j.report(ruleIdle, "%v waited from %v to %v, although the lock was free from %v to %v", k, k.start, waited, from, to)
	}
}
