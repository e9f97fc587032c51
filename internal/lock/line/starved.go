package line

import "time"

// A node reserves a lock for a client that listens. If that client's process is starved of processor time, the lock is
// idle until the process runs again, and the calls of all other processes wait. A starved process therefore polls.
//
// starvedFor is how long a process polls after a late wake-up. Clients that listen overtake it meanwhile, so a single
// pause must not count for long. A process that stays starved wakes up late again, and keeps polling.
const starvedFor = time.Second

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
