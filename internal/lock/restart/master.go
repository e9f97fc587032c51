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
	opened    time.Time // from about this time on, the holders can have reached the master
}

// pause returns how long m still has no vote for the call c. The result has a Left of 0 if m has a vote. A further pause can
// follow that of a restart.
func (m *master) pause(c Call, now time.Time) Pause {
	restart := m.restarted.Add(c.Pause)
	failover := m.succeeded.Add(overlap + c.Pause)
	short := m.opened.Add(min(ShortPause, c.Pause))
	justUsed := m.succeeded.Sub(m.lastUsed) < overlap+c.Pause

	// A call with few tries skips even the end of the long pause, because it needs those tries for its turn on a busy lock.
	hasTries := c.TriesTake == 0 || c.TriesTake >= patientShare*(overlap+c.Pause)
	nested := !c.NestedUntil.IsZero()
	switch {
	case restart.After(now):
		return newPause(Restart, restart, now)
	case c.outwaits(failover, now) && justUsed && hasTries && !nested:
		return newPause(Failover, failover, now)
	case c.outwaits(short, now) && c.Alone && (!nested || short.Before(c.NestedUntil)):
		return newPause(NewMaster, short, now)
	}
	return Pause{}
}

// meet judges and remembers a master that the client sees for the first time. The caller holds mu.
//
// Exclusion: the times of its losses must not be earlier than the last grant of the server that it has replaced.
func (w *Watch) meet(s Sighting) *master {
	m := &master{id: s.Server, run: s.Origin.Run}
	started := s.At.Add(-s.Origin.Age) // at the latest
	witnessed := w.witnessed(s, started)
	old := w.predecessor(s, witnessed)
	m.opened = started
	if old != nil {
		old.replaced = true
		m.losses = old.losses
		m.opened = s.At // the address may have led elsewhere until now
	}

	// If a hook may have renamed the lock, an older server with the same name may be the shard of another tenant.
	mayBeShard := s.Renames && !witnessed

	switch {
	case old != nil && old.run == m.run && s.Origin.Predecessor == "": // it has only created or freed its replication backlog
		m.opened = old.opened
	case old != nil && (old.wasCopied(s.Origin, started) || mayBeShard):
		m.succeeded, m.lastUsed = s.At, old.seen
	case old != nil && old.seen.After(started): // a replacement, which lacks all that the old master has granted beside it
		m.restarted = started
		if s.At.Sub(old.seen) < MaxPause {
			m.restarted = s.At
		}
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

// wasCopied reports whether the successor of m has been a replica. Its predecessor alone does not show that, because a server that
// restarts from a snapshot has one too. If the successor does not tell, it must have run beside m.
func (m *master) wasCopied(successor *protocol.Origin, started time.Time) bool {
	return successor.Fed || !successor.Unfed && successor.Predecessor != "" && m.seen.After(started)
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
