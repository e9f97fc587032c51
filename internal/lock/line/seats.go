package line

import (
	"cmp"
	"container/list"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// A lockQueue contains the goroutines that wait for the same lock, and decides which of them have a seat. Only those ask
// the nodes. The mu of the processQueue guards the fields.
//
// Without an overload, all goroutines are patient, and receive the seats in the order of arrival. During an overload:
//
//   - Patient and pressed goroutines take turns.
//   - Among the pressed ones, the oldest that is still fresh comes first. If none is fresh, the newest comes first.
//   - A pressed goroutine that has used half of its time gives its seat to a patient one whose turn it is, or else to a
//     fresh one. If neither sort waits, it moves to the end of the nodes' queues.
type lockQueue struct {
	name  string // of the lock
	mode  string // see Settings.mode
	seats int

	seated  places
	patient places
	fresh   places // pressed; goroutines that are no longer fresh are removed when they reach the front
	late    places // pressed, and no longer fresh

	patientsTurn bool // the latest goroutine to acquire the lock was pressed

	failure *lease.Failure // the failure of the latest attempt
	refused bool           // a quorum of the nodes has answered that attempt
	values  []string       // the latest unique values that identify the lock: see processQueue.remember
}

// A place represents one waiting goroutine in a processQueue.
type place struct {
	*Settings

	changed chan struct{} // signals that the goroutine must look at its turn again; has room for one signal
	prompt  chan struct{} // signals that the lock may be free; has room for one signal
	follows atomic.Bool   // see followRelease; the goroutine resets it

	// The mu of the processQueue guards these fields.
	scopedName
	queue *lockQueue
	list  *places       // the list of queue that contains the place; nil after the place was removed
	entry *list.Element // in list
	rank  time.Time     // see turn.rank

	behindReaders bool // the goroutine is a writer, and readers held the lock at its latest request
}

// A turn tells a goroutine what it may do.
type turn struct {
	// rank is the time since which the goroutine counts as waiting in the nodes' queues. It is zero if the goroutine has no
	// seat. When the rank changes, the goroutine must leave those queues.
	rank time.Time

	first   bool // no goroutine has had its seat for longer
	crowded bool // the goroutine has no seat, and the lock is probably taken
	refused bool // the goroutine has no seat, and the nodes have refused one that has
}

func (t turn) seated() bool { return !t.rank.IsZero() }

// places is a list of *place.
type places struct{ list.List }

// first returns the first place, or nil.
func (ps *places) first() *place { return placeIn(ps.Front()) }

// next returns the place that follows p in its list, or nil.
func (p *place) next() *place { return placeIn(p.entry.Next()) }

func placeIn(e *list.Element) *place {
	if e == nil {
		return nil
	}
	return e.Value.(*place)
}

// moveTo removes p from its list, and appends it to the given list, unless that is nil.
func (p *place) moveTo(ps *places) {
	if p.list != nil {
		p.list.Remove(p.entry)
	}
	p.list, p.rank = ps, time.Time{}
	if ps != nil {
		p.entry = ps.PushBack(p)
	}
}

// setRank changes the turn of the goroutine.
func (p *place) setRank(rank time.Time) {
	if !rank.Equal(p.rank) {
		p.rank = rank
		signal(p.changed)
	}
}

// followRelease tells the goroutine that a holder of its Locker begins to release the lock.
func (p *place) followRelease() {
	p.follows.Store(true)
	signal(p.changed)
}

// stale reports whether the goroutine must give way to others. A writer that waits for readers stays, because further
// readers would enter at once, and the next writer would have to wait for them.
func (p *place) stale(o overload, now time.Time) bool {
	return o.presses(p.Span) && !p.KeepsValue && !p.behindReaders && !now.Before(p.Span.halfway())
}

func (l *lockQueue) len() int { return l.seated.Len() + l.patient.Len() + l.fresh.Len() + l.late.Len() }

// all returns all places. Without an overload, they are in the order of arrival.
func (l *lockQueue) all() (all []*place) {
	for _, ps := range []*places{&l.seated, &l.patient, &l.late, &l.fresh} {
		for p := ps.first(); p != nil; p = p.next() {
			all = append(all, p)
		}
	}
	return all
}

// add appends p, which has no seat until the next call of assignSeats.
func (l *lockQueue) add(p *place, o overload) {
	p.queue = l
	if o.presses(p.Span) {
		p.moveTo(&l.fresh)
	} else {
		p.moveTo(&l.patient)
	}
}

// assignSeats fills the free seats, and takes the seats of stale goroutines.
func (l *lockQueue) assignSeats(o overload, now time.Time) {
	first := l.seated.first()
	l.fillSeats(l.seats, o, now)
	if !o.over(now) {
		l.replaceStale(o, now)
	}
	if p := l.seated.first(); p != nil && p != first {
		signal(p.changed)
	}
}

// fillSeats seats goroutines until the given number of them has a seat.
func (l *lockQueue) fillSeats(seats int, o overload, now time.Time) {
	for l.seated.Len() < seats {
		l.sort(o, now)
		patient, pressed := l.patient.first(), cmp.Or(l.fresh.first(), placeIn(l.late.Back()))
		next := cmp.Or(pressed, patient)
		if l.patientsTurn {
			next = cmp.Or(patient, pressed)
		}
		if next == nil {
			return
		}
		l.seat(next, o)
	}
}

// callReaders makes up to the given number of readers ask the nodes, because one of them has acquired the lock.
func (l *lockQueue) callReaders(seats int, o overload) {
	for p := l.seated.first(); p != nil; p = p.next() {
		signal(p.prompt)
	}
	l.fillSeats(seats, o, time.Now())
}

func (l *lockQueue) replaceStale(o overload, now time.Time) {
	var next *place
	for p := l.seated.first(); p != nil; p = next {
		next = p.next()
		if !p.stale(o, now) {
			continue
		}
		l.sort(o, now)
		switch {
		case l.patientsTurn && l.patient.Len() > 0 && l.seats == 1:
			// A pressed goroutine can still win just after losing its seat to p. With permits, this one turn would give
			// all stale seats to patient goroutines.
			l.replace(p, l.patient.first(), o)
		case l.fresh.Len() > 0:
			l.replace(p, l.fresh.first(), o)
		case l.patient.Len() == 0:
			p.setRank(p.Span.deadline) // behind each client that comes in time
		case p.rank.After(now): // at the end of the nodes' queues, p cannot stand in for a patient goroutine
			l.replace(p, l.patient.first(), o)
		}
	}
}

// replace gives the seat of p to its successor.
func (l *lockQueue) replace(p, successor *place, o overload) {
	p.moveTo(&l.late)
	signal(p.changed)
	l.seat(successor, o)
}

// sort makes sure that the first goroutine of each list without seats still belongs there.
func (l *lockQueue) sort(o overload, now time.Time) {
	for p := l.patient.first(); p != nil && o.presses(p.Span); p = l.patient.first() {
		p.moveTo(&l.fresh) // p has come before the process noticed the overload
	}
	for p := l.fresh.first(); p != nil && !p.Span.fresh(now); p = l.fresh.first() {
		p.moveTo(&l.late)
	}
	for p := l.late.first(); p != nil && p.Span.misjudged(); p = l.late.first() {
		p.moveTo(&l.patient)
	}
}

// seat gives a seat to p. A pressed goroutine also stands in for the patient ones, which must not lose their order.
func (l *lockQueue) seat(p *place, o overload) {
	p.moveTo(&l.seated)
	rank := p.Span.since
	if o.presses(p.Span) {
		rank = earliest(rank, o.since)
		if patient := l.patient.first(); patient != nil {
			rank = earliest(rank, patient.Span.since)
		}
	}
	p.setRank(rank)
}
