package demo

import (
	"fmt"
	"time"
)

// An event is a step of the demo that a view can show.
type event struct {
	kind     kind
	at       time.Duration // the time since the start of the demo
	replica  int           // the number of the replica, from 1; 0 if the event is not about a replica
	node     int           // the number of the server, from 1; 0 if the event is not about a server
	duration time.Duration // the wait time of an "acquired" event, or the hold time of a "released" event
	text     string        // details, such as the reason for a failure
}

type kind uint8

const (
	waiting     kind = iota + 1 // a replica waits for the lock
	acquired                    // a replica has acquired the lock, and its turn begins
	released                    // a turn has ended
	lost                        // a lock has expired during a turn
	overlapped                  // a turn has begun during the turn of another replica
	ended                       // a replica will not acquire the lock again
	failed                      // a replica has failed
	unconfirmed                 // the servers have not confirmed the release of a lock
	stderrLine                  // a replica has written a line to stderr
	nodeDown                    // a server was stopped
	nodeUp                      // the server was started again
	notice                      // any other message
)

// String describes the event in a sentence that does not contain the time.
func (e event) String() string {
	switch e.kind {
	case acquired:
		return fmt.Sprintf("replica %d acquired the lock (waited %s)", e.replica, elapsed(e.duration, 3))
	case released:
		return fmt.Sprintf("replica %d released the lock (held %s)", e.replica, elapsed(e.duration, 3))
	case lost:
		return fmt.Sprintf("replica %d lost the lock: it expired during the turn", e.replica)
	case overlapped:
		return fmt.Sprintf("OVERLAP: replica %d acquired the lock while %s held it", e.replica, e.text)
	case unconfirmed:
		return fmt.Sprintf("replica %d may not have released the lock: %s", e.replica, e.text)
	case failed, stderrLine:
		return fmt.Sprintf("replica %d: %s", e.replica, e.text)
	}
	return e.text
}
