package sim

import (
	"cmp"
	"fmt"
	"time"
)

// An incarnation is the part of a server's state that changes when the server restarts or is promoted. It consists of
// the ids that the server reports, and of the data that the server keeps only in memory.
type incarnation struct {
	runID         string // the run id, which changes at each start
	replID        string // the replication id, which changes each time that the server becomes a master
	secondOffset  int64  // the offset at which an earlier replication id ended (second_repl_offset); -1: none
	masterChanges int64  // how often a command has changed the server's master
	number        int    // the number of earlier incarnations of the node

	guardedSince time.Duration // when the restart guard first recorded this incarnation, or never

	identity *identity
	scripts  scriptSet
}

// helperKeys are the keys that a server stores in addition to the keys of the locks.
type helperKeys struct {
	fences [numLocks]counter
	guard  guardRecord
}

// A counter stores the latest fencing token of a lock.
type counter struct {
	token   int64  // the greatest token that the server has issued
	replID  string // the server's replication id when it issued the token; empty if there is no counter
	expires int64  // when the counter expires, in milliseconds on the server's clock
}

// A guardRecord is the record that the restart guard stores on a server. It contains the ids of the server, and the
// number of commands that have changed the server's master. The "since" field is the time at which the waiting time of
// the guard began, in milliseconds on the server's clock.
type guardRecord struct {
	runID, replID        string
	masterChanges, since int64
}

// firstStart initializes a server at the beginning of a scenario. If spec.guardAge is set, the server starts with a
// restart guard record of that age. If spec.fenceAge is set, it starts with fencing token counters of that age.
func (s *server) firstStart() {
	s.incarnation = incarnation{runID: "run0", replID: "id0", secondOffset: -1, guardedSince: never}
	started := -cmp.Or(s.spec.age, oldAge)
	s.assume(s.boot(started), started)
	if age := s.spec.guardAge; age > 0 {
		s.incarnation.guardedSince = -age
		s.helpers.guard = guardRecord{s.incarnation.runID, s.incarnation.replID, 0, s.milliseconds(-age)}
	}
	if age := s.spec.fenceAge; age > 0 {
		for lock := range s.helpers.fences {
			s.storeFence(lock, s.microseconds(-age), -age)
		}
	}
	s.saveSnapshot(0)
}

// restart starts the server again at the time t. For continues, see replaceProcess. If loaded is true, the server has read its
// data from an append-only file.
func (s *server) restart(t time.Duration, continues, loaded bool) {
	next := s.boot(t)
	next.restarted, next.loaded, next.promotions = true, loaded, s.incarnation.identity.promotions
	s.replaceProcess(t, next, continues)
}

// replace puts an empty server in the place of s at the time t. That server has been running since the given time.
func (s *server) replace(t, started time.Duration) {
	next := s.boot(started)
	next.promotions = s.incarnation.identity.promotions
	s.replaceProcess(t, next, false)
}

// replaceProcess gives the server new ids and clears its script cache. If continues is true, the server reports that it
// continues an earlier replication history. In Redis, a promoted replica always reports such a history, and a master
// that restarts with its data sometimes does.
func (s *server) replaceProcess(t time.Duration, next identity, continues bool) {
	previous := s.incarnation.replID
	s.incarnation.number++
	n := s.incarnation.number
	s.incarnation = incarnation{runID: fmt.Sprint("run", n), replID: fmt.Sprint("id", n), secondOffset: -1, number: n, guardedSince: never}
	if continues {
		s.incarnation.secondOffset, next.predecessor = 1, previous
	}
	s.assume(next, t)
}

// promoteReplica replaces the server with a replica that has the data of the given snapshot.
func (s *server) promoteReplica(t time.Duration, data snapshot) {
	s.previous = s.incarnation
	next := s.boot(-oldAge)
	next.fed, next.promotions = true, s.incarnation.identity.promotions+1
	s.replaceProcess(t, next, true)
	s.loseData(t, data, true)
}

// failBack replaces the promoted replica with the original master, which gets the data of the given snapshot. If
// newBacklog is true, the server has also created a new replication backlog, so its ids no longer show that it was
// promoted.
func (s *server) failBack(t time.Duration, data snapshot, newBacklog bool) {
	n := s.incarnation.number + 1
	next := *s.previous.identity
	next.fed, next.predecessor, next.promotions = true, s.incarnation.replID, s.incarnation.identity.promotions+1
	s.incarnation = s.previous
	s.incarnation.number, s.incarnation.replID, s.incarnation.secondOffset, s.incarnation.guardedSince = n, fmt.Sprint("id", n), 1, never
	s.incarnation.masterChanges += 2
	s.assume(next, t)
	if newBacklog {
		s.changeReplID(t)
	}
	s.loseData(t, data, true)
}

// changeReplID gives the server another replication id, as if it had created or freed a replication backlog.
func (s *server) changeReplID(t time.Duration) {
	s.incarnation.number++
	s.incarnation.replID, s.incarnation.secondOffset = fmt.Sprint("id", s.incarnation.number), -1
	next := *s.incarnation.identity
	next.predecessor = ""
	s.assume(next, t)
}

// grantsFrom returns the time by which a restart guard of the given duration must have stopped refusing locks on the
// server. The result includes a tolerance for slow clocks.
func (s *server) grantsFrom(guard time.Duration) time.Duration {
	switch {
	case guard == 0:
		return -never
	case s.spec.wrongRate, s.offset != 0, s.incarnation.guardedSince == never:
		return never
	}
	return s.incarnation.guardedSince + guard*5/4
}
