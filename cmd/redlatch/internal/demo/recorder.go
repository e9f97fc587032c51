package demo

import (
	"sync"
	"time"
)

// A recorder collects the events of the demo. One goroutine per replica adds that replica's messages. A separate
// goroutine drains and displays the events, so a slow display never delays a replica. A recorder is safe for concurrent
// use.
type recorder struct {
	start time.Time // the start of the demo; the times of events are relative to it

	mu      sync.Mutex
	referee *referee      // guarded by mu
	events  []event       // the events since the last call of drain; guarded by mu
	endedAt time.Duration // when the last replica ended, or 0 before that; guarded by mu
}

func newRecorder(replicas int) *recorder {
	return &recorder{start: time.Now(), referee: newReferee(replicas)}
}

// addMessage records a message of a replica. It reports whether the replica waits for a confirmation.
func (r *recorder) addMessage(replica int, m message) (confirm bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Since(r.start) // read the clock while mu is held, so that the events are sorted by time
	switch m.Say {
	case sayWait:
		r.add(r.referee.wait(replica, now)...)
	case sayEnter:
		r.add(r.referee.enter(replica, now, time.Duration(m.LeftMS)*time.Millisecond)...)
		return true
	case sayLeave, sayLost:
		r.add(r.referee.leave(replica, now, m.Say == sayLost)...)
		return true
	case sayUnsure:
		// An unconfirmed release is not a failure. If a server has just stopped, too few servers may be left to confirm
		// the release. If the lock was in fact not released, the other replicas wait until it expires.
		r.add(event{kind: unconfirmed, at: now, replica: replica, text: m.Error})
	case sayDone:
		r.referee.replicas[replica-1].lockError = m.Error
		r.end(replica, now, "")
	}
	return false
}

// addExit records that the process of a replica has ended. A nil err means a normal exit.
func (r *recorder) addExit(replica int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	failure := ""
	if err != nil {
		failure = err.Error()
	}
	r.end(replica, time.Since(r.start), failure)
}

// end records that a replica has finished. The caller holds mu.
func (r *recorder) end(replica int, now time.Duration, failure string) {
	r.add(r.referee.end(replica, now, failure)...)
	if r.endedAt == 0 && r.referee.allEnded() {
		r.endedAt = now
	}
}

// addStderr records a line that a replica has written to stderr.
func (r *recorder) addStderr(replica int, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.add(event{kind: stderrLine, at: time.Since(r.start), replica: replica, text: text})
}

// addNodeEvent records an event that concerns a server, such as a stop or a restart.
func (r *recorder) addNodeEvent(k kind, node int, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.add(event{kind: k, at: time.Since(r.start), node: node, text: text})
}

// add records events. The caller holds mu.
func (r *recorder) add(events ...event) { r.events = append(r.events, events...) }

// drain returns the events since the last call, and the current time. The result includes every event that was recorded
// before this time. After the last replica has ended, the returned time stops advancing.
func (r *recorder) drain() ([]event, time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	events := r.events
	r.events = nil
	if r.endedAt > 0 {
		return events, r.endedAt
	}
	return events, time.Since(r.start)
}

// summary returns the results of the demo. Call it after the last replica has ended.
func (r *recorder) summary() summary {
	r.mu.Lock()
	defer r.mu.Unlock()
	return summary{replicas: r.referee.replicas, overlaps: r.referee.overlaps, duration: r.endedAt}
}
