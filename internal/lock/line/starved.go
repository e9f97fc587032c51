package line

import "time"

// A node reserves a lock for a client that listens. If that client's process is starved of processor time, the lock is
// idle until the process runs again, and the calls of all other processes wait. A starved process therefore polls.
const starvedFor = 10 * time.Second

// StarvedFrom is the delay of a timer that shows a starved process. Only tests with the real clock change it, before their
// first lock.
var StarvedFrom = 100 * time.Millisecond

// recordWakeUp records that a waiting goroutine has woken up so much later than it had planned.
func (l *Line) recordWakeUp(delay time.Duration) {
	if delay > StarvedFrom {
		l.clients[0].starvedUntil.Store(time.Now().Add(starvedFor).UnixNano())
	}
}

// starved reports whether this process is probably too slow to use a reservation.
func (l *Line) starved() bool { return time.Now().UnixNano() < l.clients[0].starvedUntil.Load() }
