package demo

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A referee finds out whether two replicas hold the lock at the same time. It uses only the messages that the replicas
// send, and never inspects the lock itself. A replica reports the beginning of its turn after it has acquired the lock,
// and the end of its turn before it releases the lock. After each report, the replica waits for a confirmation. Two
// turns therefore overlap only if two replicas hold the lock at the same time.
//
// A referee is not safe for concurrent use. All times are measured from the start of the demo. Each method returns the
// events that result from the call.
type referee struct {
	replicas []replicaState // one for each replica
	overlaps int            // how many turns began during the turn of another replica
}

// A replicaState is the state of one replica.
type replicaState struct {
	waiting   bool
	holding   bool
	ended     bool
	since     time.Duration   // when the current wait or turn began
	until     time.Duration   // when the lock of the current turn expires
	waits     []time.Duration // how long the replica waited before each of its turns, including the current turn
	lastWait  time.Duration   // if the replica exited while waiting for the lock, how long it had waited; otherwise 0
	lost      int             // how often the lock expired during a turn
	lockError string          // why the last attempt to acquire the lock failed
	failure   string          // the first failure of the replica, or ""
}

func newReferee(replicas int) *referee { return &referee{replicas: make([]replicaState, replicas)} }

// wait records that a replica waits for the lock.
func (r *referee) wait(replica int, now time.Duration) []event {
	s := &r.replicas[replica-1]
	s.waiting, s.since = true, now
	return []event{{kind: waiting, at: now, replica: replica}}
}

// enter records that a turn begins. The lock expires at now+valid.
func (r *referee) enter(replica int, now, valid time.Duration) []event {
	events := r.expire(now)
	s := &r.replicas[replica-1]
	others := r.holders()
	waited := now - s.since
	s.waits = append(s.waits, waited)
	s.waiting, s.holding, s.since, s.until = false, true, now, now+valid
	events = append(events, event{kind: acquired, at: now, replica: replica, duration: waited})
	if len(others) > 0 {
		r.overlaps++
		events = append(events, event{kind: overlapped, at: now, replica: replica, text: strings.Join(others, " and ")})
	}
	return events
}

// leave records that a turn ends. If lockLost is true, the lock has expired during the turn.
func (r *referee) leave(replica int, now time.Duration, lockLost bool) []event {
	events := r.expire(now)
	s := &r.replicas[replica-1]
	switch {
	case !s.holding: // r.expire has already recorded the end of this turn
	case lockLost:
		events = append(events, r.lose(replica, now))
	default:
		s.holding = false
		events = append(events, event{kind: released, at: now, replica: replica, duration: now - s.since})
	}
	return events
}

// end records that a replica will not acquire the lock again. If the replica has failed, the last argument is the
// reason. A second call for the same replica records only the failure.
func (r *referee) end(replica int, now time.Duration, failure string) []event {
	events := r.expire(now)
	s := &r.replicas[replica-1]
	if failure != "" {
		if s.holding {
			failure += "; other replicas can acquire the lock when it expires"
		}
		events = append(events, r.fail(replica, now, failure))
	}
	if s.ended {
		return events
	}
	if s.waiting {
		s.lastWait = now - s.since
	}
	s.waiting, s.holding, s.ended = false, false, true
	return append(events, event{kind: ended, at: now, replica: replica})
}

// allEnded reports whether all replicas have ended.
func (r *referee) allEnded() bool {
	return !slices.ContainsFunc(r.replicas, func(s replicaState) bool { return !s.ended })
}

// fail records a failure of a replica.
func (r *referee) fail(replica int, now time.Duration, failure string) event {
	if s := &r.replicas[replica-1]; s.failure == "" {
		s.failure = failure
	}
	return event{kind: failed, at: now, replica: replica, text: failure}
}

// expire ends the turns of replicas whose lock has expired. If another replica acquires the lock afterwards, that does
// not count as an overlap.
func (r *referee) expire(now time.Duration) []event {
	var events []event
	for i, s := range r.replicas {
		if s.holding && now >= s.until {
			events = append(events, r.lose(i+1, s.until))
		}
	}
	return events
}

func (r *referee) lose(replica int, at time.Duration) event {
	s := &r.replicas[replica-1]
	s.holding = false
	s.lost++
	return event{kind: lost, at: at, replica: replica}
}

func (r *referee) holders() []string {
	var holders []string
	for i, s := range r.replicas {
		if s.holding {
			holders = append(holders, fmt.Sprintf("replica %d", i+1))
		}
	}
	return holders
}
