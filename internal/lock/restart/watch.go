// Package restart remembers which servers a Redis client has reached, and decides whether a server may have lost locks that are
// still valid. It sends nothing, and stores nothing on the servers: see [protocol.Request.Look].
//
//	what the client sees                                 who pauses                  for how long
//	a restart without an append-only file                every call                  one expiry from the server's start
//	a replacement that has never copied the old master   every call                  one expiry from the meeting, or the start
//	the successor of a master that it has just used      calls that can outwait it   one expiry and a second
//	any other successor of a Locker's only server        calls that can outwait it   the short pause, from the meeting
//	a Locker's first and only server                     calls that can outwait it   the short pause, from the server's start
//	a first server that has just started                 a watchful holder's work    a second, unless the call has paused
//	a server that tells nothing                          no call
//
// It also remembers for a few seconds whether a server has room. Otherwise, each try reads the server's memory.
//
// Invariant: no pause lasts longer than [MaxPause] and a second, by the client's own clock.
package restart

import (
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

const (
	// MaxPause limits the pause of a lock with a long expiry.
	MaxPause = 30 * time.Second

	// ShortPause is the time in which the holders set their keys again on a new master. Go-redis may need a second to dial again.
	ShortPause = 2 * time.Second

	// Youth is the time in which the heartbeat shows a watchful holder the loss of its key, and its work stops.
	Youth = time.Second

	// keptFor is how long a master that is no longer seen is remembered at least.
	keptFor = time.Hour

	// maxDoubt limits how long acquires do not look after looks have failed for an unknown reason.
	maxDoubt = time.Minute
)

// A Call describes the call that an acquire belongs to.
type Call struct {
	Pause        time.Duration // the expiry of the lock, at most MaxPause; 0 if the call does not look
	PatientUntil time.Time     // until when the call can wait; zero if it waits for no pause
	TriesTake    time.Duration // the time of all its tries; 0 if their number is not limited
	Alone        bool          // the Locker has only one pool, so holders set their keys again in the short pause

	// NestedUntil is zero unless the client holds another lock, which a pause would use up. Until that time, the call makes the
	// short pause, and waits for slow or failing servers that could complete a quorum without the paused ones.
	NestedUntil time.Time
}

// outwaits reports whether c has time for a pause that ends at the given time. It returns false if that pause is over.
func (c Call) outwaits(ends, now time.Time) bool {
	return ends.After(now) && ends.Sub(now) <= c.PatientUntil.Sub(now)/patientShare
}

// Overdue reports whether the call is nested, and its NestedUntil has passed.
func (c Call) Overdue() bool { return !c.NestedUntil.IsZero() && time.Now().After(c.NestedUntil) }

// A Watch contains what one client has seen. The client can have several masters. The zero value is ready for use, and is safe
// for concurrent use.
type Watch struct {
	// mu guards the fields below.
	mu      sync.Mutex
	masters []*master
	first   time.Time // when the first look that has succeeded was sent
	latest  string    // the id of the master that has answered the latest look
	all     string    // the protocol.Request.Look that lists all masters; empty if it must be built again
	allEnds time.Time // when the first reading in all is outdated; zero if no master has room
	guarded reading   // see GuardedHasRoom
	young   time.Time // until when a server that has no pause is younger than Youth

	blind   bool      // the server has never told who it is, and will not
	refused time.Time // when a look first failed for an unknown reason
	doubted time.Time // until when acquires do not look
}

// Look returns the [protocol.Request.Look] for an acquire of the call c. It is empty if the acquire must not look.
func (w *Watch) Look(c Call, now time.Time) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	pauses := func(m *master) bool { return m.pause(c, now).Left > 0 }
	switch {
	case !w.looks(now):
		return ""
	case w.masters == nil:
		return protocol.AnyServer
	case slices.ContainsFunc(w.masters, pauses):
		look, _ := list(slices.DeleteFunc(slices.Clone(w.masters), pauses), now)
		return look
	case w.all == "", !w.allEnds.IsZero() && !now.Before(w.allEnds):
		w.all, w.allEnds = list(w.masters, now)
	}
	return w.all
}

// looks reports whether acquires ask who the server is. The caller holds mu.
func (w *Watch) looks(now time.Time) bool { return !w.blind && !now.Before(w.doubted) }

// list returns the protocol.Request.Look that lets the given masters grant a lock, unless they are about to evict it. The result is
// right until the time ends, or for ever if that is zero.
func list(masters []*master, now time.Time) (look string, ends time.Time) {
	ids, questions := "-", ""
	for _, m := range masters {
		ids += " " + m.id
		switch {
		case !m.memory.hasRoom(now):
			questions += " " + m.id + "=" + protocol.MemoryUnknown
		case ends.IsZero() || m.memory.ends.Before(ends):
			ends = m.memory.ends
		}
	}
	return ids + questions, ends
}

// A Sighting is the answer to an acquire that has looked.
type Sighting struct {
	Server string           // see [protocol.Answer]
	Origin *protocol.Origin // see [protocol.Answer]
	Full   bool             // the server is nearly full, whether or not it has refused the acquire for that reason
	Look   string           // of the acquire
	Name   string           // of the lock
	Sent   time.Time        // read before the acquire was sent
	At     time.Time        // read after the answer has arrived

	Renames  bool // the client reads a value of the call's context, from which a hook may derive a prefix
	Rehashes bool // the client moves names between independent servers: see [protocol.Rehasher]
}

// Judge records s. It returns a [*Pause] if the server has no vote for the call c, and otherwise nil.
func (w *Watch) Judge(s Sighting, c Call) *Pause {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.Server == "" {
		w.blind = w.masters == nil // a server that has told before may do so again
		return nil
	}
	m := w.find(s.Server)
	if m == nil && s.Origin == nil { // the request has listed a master that was forgotten since
		return nil
	}
	if m == nil {
		m = w.meet(s)
	}
	w.latest = m.id
	if !s.Sent.Before(m.seen) { // Exclusion: after a slow answer, s.At could make a restart look like a failover
		m.seen, m.name = s.Sent, s.Name
	}
	if s.readsMemory() {
		m.memory.record(s.Full, s.Sent)
		w.all = ""
	}
	if p := m.pause(c, s.At); p.Left > 0 {
		pause := p // only this copy escapes to the heap
		return &pause
	}
	return nil
}

// find returns the master with the given id, or nil. The caller holds mu.
func (w *Watch) find(id string) *master {
	for _, m := range w.masters {
		if m.id == id {
			return m
		}
	}
	return nil
}

// add remembers m, and forgets the masters that have been gone for long. The caller holds mu.
func (w *Watch) add(m *master, now time.Time) {
	w.masters = slices.DeleteFunc(w.masters, func(old *master) bool { return now.Sub(old.seen) > keptFor })
	w.masters = append(w.masters, m)
	w.all = ""
	w.blind, w.doubted = false, time.Time{}
}

// Works reports whether a look has ever succeeded.
func (w *Watch) Works() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.masters != nil
}

// Refuse records that the server has served an acquire only without a look. A definite refusal lasts for the life of the
// client. Any other one may be an accident, so it lasts only as long as such refusals have been going on. Refuse does nothing
// once a look has succeeded.
func (w *Watch) Refuse(definite bool, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.masters != nil:
	case definite:
		w.blind = true
	case w.refused.IsZero():
		w.refused = now
	default:
		w.doubted = now.Add(min(now.Sub(w.refused), maxDoubt))
	}
}

// Latest returns the id of the master that has answered the latest look, or "". The second result is false if the server is known
// not to tell who it is.
func (w *Watch) Latest(now time.Time) (server string, mayTell bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.latest, w.looks(now)
}

// Young reports whether a server has just started, and the client cannot tell whether it has replaced another one.
func (w *Watch) Young(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Before(w.young)
}
