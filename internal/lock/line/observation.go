package line

import (
	"cmp"
	"strings"
	"sync"
	"time"
)

// An observation records what this process has recently found out about a lock that is in demand. It affects only how
// calls wait, so it can be forgotten at any time.
type observation struct {
	contended period // the lock is probably taken
	polled    period // other clients probably poll for the lock
	gap       period // this process has left the lock free, although another client was in its wait queue

	// See compat.recordRelease for these fields.
	suspect period // the latest release that this process has waited for was silent
	silent  period // two releases in a row were silent

	// See Line.finished for these fields.
	outlived bool      // a holder has released the lock before its caller left
	hungUpAt time.Time // when the caller of the latest call that has waited hung up; zero if that caller has stayed
}

// A period has already begun. The zero value is over.
type period struct{ end time.Time }

func periodOf(d time.Duration) period { return period{time.Now().Add(d)} }

// lasts reports whether the period is still running. It reads no clock for the zero value.
func (p period) lasts() bool { return !p.end.IsZero() && time.Now().Before(p.end) }

const (
	generationBytes  = 256 << 10 // enough for more than 1,000 usual names
	observationBytes = 208       // an observation and its slot in a map, without the name

	// maxNameBytes is how much of a name identifies its observation. Longer names have no wait queues, and poll anyway.
	maxNameBytes = 2 << 10
)

// observations contains an observation for each of the latest names, in two generations. When the young generation is
// full, it replaces the old one. The zero value is ready for use.
type observations struct {
	mu         sync.Mutex
	young, old map[string]*observation // guarded by mu, as are the observations
	room       int                     // how many more bytes fit into young; guarded by mu
}

// of returns the observation of a lock, or the zero value.
func (all *observations) of(name string) (seen observation) {
	all.amend(name, func(o *observation) { seen = *o })
	return seen
}

// open makes sure that a lock has an observation.
func (all *observations) open(name string) { all.record(name, func(*observation) {}) }

// amend changes the observation of a lock, if it has one. It never allocates, so calls for a free lock can use it.
func (all *observations) amend(name string, change func(*observation)) {
	key := observationKey(name)
	all.mu.Lock()
	defer all.mu.Unlock()
	if o := cmp.Or(all.young[key], all.old[key]); o != nil {
		change(o)
	}
}

// record changes or creates the observation of a lock, which then stays for at least one more generation.
func (all *observations) record(name string, change func(*observation)) {
	key := observationKey(name)
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.young[key] == nil {
		all.add(key, cmp.Or(all.old[key], new(observation)))
	}
	change(all.young[key])
}

// add puts o into the young generation. The caller holds mu.
func (all *observations) add(key string, o *observation) {
	size := observationBytes + len(key)
	if size > all.room {
		all.old = all.young
		all.young = make(map[string]*observation)
		all.room = generationBytes
	}
	all.young[strings.Clone(key)] = o // the caller may reuse the bytes of the name
	all.room -= size
}

func observationKey(name string) string { return name[:min(len(name), maxNameBytes)] }

// observations returns the observations of the Locker, which has at least one node.
func (l *Line) observations() *observations { return &l.clients[0].observations }

// contentionTTL is how long a lock counts as busy after a goroutine had to wait for it.
const contentionTTL = 10 * time.Second

// contended reports whether a goroutine has recently had to wait for the lock.
func (l *Line) contended(name string) bool { return l.observations().of(name).contended.lasts() }

// recordWait records whether the latest call in the queue with the given name had to wait.
func (l *Line) recordWait(name string, waited bool) {
	if waited {
		l.observations().record(name, func(o *observation) { o.contended = periodOf(contentionTTL) })
	} else {
		l.observations().amend(name, func(o *observation) { o.contended = period{} })
	}
}
