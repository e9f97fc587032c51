package restart

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

const (
	// overlap is how long an old master is assumed to go on serving beside its successor.
	overlap = time.Second

	// A call can outwait a pause that takes at most 1/patientShare of its remaining time. It needs the rest for its turn.
	patientShare = 2

	// coarseness is how much later than its true start a server can seem to have started.
	coarseness = 2 * time.Second
)

// Patience returns how much time a call with the given [Call.Pause] needs to outwait a whole pause after a failover.
func Patience(pause time.Duration) time.Duration { return patientShare * (overlap + pause) }

// A master is a server under one [protocol.Answer.Server].
type master struct {
	id, run  string
	seen     time.Time // when the latest look that it has answered was sent
	name     string    // the lock of that look
	replaced bool      // the client has met its successor
	memory   reading

	losses
}

// losses tells which locks a master may lack. Each time is zero if there is no such suspicion.
type losses struct {
	restarted time.Time // a restart has lost the locks from before this time
	succeeded time.Time // the client has found the master in the place of another one, which usually loses nothing
	lastUsed  time.Time // when the client last saw that other master
}

// pause returns how long m still has no vote for the call c. The result has a Left of at most 0 if m has a vote.
func (m *master) pause(c Call, now time.Time) Pause {
	p := Pause{ends: m.restarted.Add(c.Pause)}
	if ends := m.succeeded.Add(overlap + c.Pause); ends.After(p.ends) && m.concerns(c, ends.Sub(now), now) {
		p = Pause{Failover: true, ends: ends}
	}
	if p.ends.After(now) {
		p.Left = p.ends.Sub(now)
	}
	return p
}

// concerns reports whether the call c waits for the given rest of the pause after a failover.
func (m *master) concerns(c Call, left time.Duration, now time.Time) bool {
	justUsed := m.succeeded.Sub(m.lastUsed) < overlap+c.Pause
	return left > 0 && justUsed && left <= c.PatientUntil.Sub(now)/patientShare
}

// meet judges and remembers a master that the client sees for the first time. The caller holds mu.
//
// Exclusion: the times of its losses must not be earlier than the last grant of the server that it has replaced.
func (w *Watch) meet(s Sighting) *master {
	m := &master{id: s.Server, run: s.Origin.Run}
	started := s.At.Add(-s.Origin.Age) // at the latest
	witnessed := w.witnessed(s, started)
	old := w.predecessor(s, witnessed)
	if old != nil {
		old.replaced = true
		m.losses = old.losses
	}

	switch {
	case old != nil && old.run == m.run && s.Origin.Predecessor == "": // it has only created or freed its replication backlog
	case old != nil && old.ranBeside(s.Origin, started):
		m.succeeded, m.lastUsed = s.At, old.seen
	case s.Origin.Loaded:
	case witnessed || old != nil:
		m.restarted = started
	case started.Add(Youth).After(w.young):
		w.young = started.Add(Youth)
	}

	if w.masters == nil {
		w.first = s.Sent
	}
	w.add(m, s.At)
	return m
}

// ranBeside reports whether m was still running when its successor had started, which rules out a restart. The predecessor of
// the origin alone does not show that, because a server that restarts from a snapshot has one too.
func (m *master) ranBeside(successor *protocol.Origin, started time.Time) bool {
	return m.seen.After(started) || successor.Fed && successor.Predecessor == m.id
}

// witnessed reports whether a server has started after the client's first look. An older one may be another shard. The caller
// holds mu.
func (w *Watch) witnessed(s Sighting, started time.Time) bool {
	if s.Rehashes { // such a client can meet its servers just after their start, unlike that of a Redis Cluster
		started = started.Add(-coarseness)
	}
	return w.masters != nil && !started.Before(w.first)
}

// predecessor returns the master whose place the server of s has taken, or nil if that is unknown. The caller holds mu.
func (w *Watch) predecessor(s Sighting, witnessed bool) *master {
	if named := w.find(s.Origin.Predecessor); named != nil {
		return named
	}
	var current []*master
	for _, m := range w.masters {
		if m.replaced {
			continue
		}
		hadTheName := m.name == s.Name && !s.Origin.Cluster // in a Redis Cluster, a name moves together with its keys
		if m.run == s.Origin.Run || hadTheName {
			return m
		}
		current = append(current, m)
	}
	if witnessed && len(current) == 1 && !s.Origin.Cluster && !s.Rehashes {
		return current[0]
	}
	return nil
}
