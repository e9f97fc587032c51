package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// An oldMaster is a server that clients can still reach after its replica was promoted. It accepts writes for the
// duration fault.extent. Then it is a replica that has not synchronized, until the end of the fault.
type oldMaster struct {
	*server
	fault *fault
}

// demotedAt returns when the old master stops accepting writes.
func (o *oldMaster) demotedAt() time.Duration { return o.fault.at + o.fault.extent }

// failOver promotes the replica of a node without closing any connection. Subscriptions stay on the old master.
func (w *world) failOver(f *fault, now time.Duration) {
	if w.down[f.node] {
		return
	}
	w.countFault(f.kind)
	old := w.servers[f.node].split(now)
	subscriptions := w.subscriptions[f.node]
	w.subscriptions[f.node] = nil
	old.subscribers = func(channel string) int { return w.subscribers(subscriptions, channel) }
	old.publish = func(channel, payload string, t time.Duration) int {
		return w.publish(subscriptions, channel, payload, t)
	}
	w.oldMasters[f.node] = &oldMaster{old, f}
}

// split turns s into a promoted replica that has all writes, and returns the old master.
func (s *server) split(t time.Duration) *server {
	old := *s
	old.past, old.changes = slices.Clone(s.past), slices.Clone(s.changes)
	old.permits = s.permits.clone()
	old.keyGone = func(key, time.Duration) {} // clients need not clean up a server that is being replaced
	s.promoteReplica(t, s.data(t))
	return &old
}

// serverFor returns the server that receives m. If the failover has a fault.chance, this share of all connections leads
// to the old master. Otherwise, each client moves all its connections to the new master at a time of its own.
func (w *world) serverFor(m *message, now time.Duration) *server {
	old := w.oldMasters[m.node]
	if old == nil || !w.isActive(old.fault, now) {
		return w.servers[m.node]
	}
	f := old.fault
	stale := uniform(m.key, 100+uint64(f.part)) < f.chance
	if f.chance == 0 {
		stale = now < f.at+time.Duration(uniform(w.s.seed, f.key()+uint64(m.client.id))*float64(f.d))
	}
	if !stale {
		return w.servers[m.node]
	}
	old.replica = now >= old.demotedAt()
	return old.server
}

// serversOf returns the master of a node, and its old master if there is one.
func (w *world) serversOf(node int) []*server {
	if old := w.oldMasters[node]; old != nil {
		return []*server{w.servers[node], old.server}
	}
	return []*server{w.servers[node]}
}

// errReadOnly is the error that a driver returns if a replica refuses a write: see [protocol.Commander].
var errReadOnly = errors.Join(&pool.ServerError{Message: "READONLY You can't write against a read only replica."}, pool.ErrClosed)

// refusesAsReplica reports whether a replica answers a script with READONLY. All scripts try to write before they
// report that the client lacks the key. Only a check that finds the key does not write, and beat.lua refuses even that.
func (s *server) refusesAsReplica(t time.Duration, script string, args []any) bool {
	return script != "check" || s.find(lockIndex(args[3]), t).value != args[4] || len(args) > 5 // a check that lengthens
}

// strandsOwnKey reports whether a node has the key of an earlier round of t in the given period, after an old master may have
// answered the release. The release of a value that can recur is never repeated, so that key stays until it expires.
func (j *judge) strandsOwnKey(t *try, node int, from, to time.Duration) bool {
	old := j.world.oldMasters[node]
	if old == nil || !t.mutex.client.spec.oneValue || len(t.rounds) == 0 {
		return false
	}
	servedMeanwhile := old.fault.at < from && t.rounds[0].start < old.demotedAt()
	return servedMeanwhile && !j.world.servers[node].wasFree(t.mutex.lock, "", from, to)
}
