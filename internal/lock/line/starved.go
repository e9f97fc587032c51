package line

import "time"

// A node reserves a lock for a client that listens. If that client's process is starved of processor time, the lock is
// idle until the process runs again, and the calls of all other processes wait. A starved process therefore polls.
const (
	starvedFrom = 100 * time.Millisecond // the delay of a timer that shows a starved process
	starvedFor  = 10 * time.Second
)

// recordWakeUp records that a waiting goroutine has woken up so much later than it had planned.
func (l *Line) recordWakeUp(delay time.Duration) {
	if delay > starvedFrom {
		l.clients[0].starvedUntil.Store(time.Now().Add(starvedFor).UnixNano())
	}
}

// starved reports whether this process is probably too slow to use a reservation.
func (l *Line) starved() bool { return time.Now().UnixNano() < l.clients[0].starvedUntil.Load() }
