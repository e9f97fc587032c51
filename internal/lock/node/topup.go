package node

import (
	"container/list"
	"sync"
	"time"
)

// A top-up sets or lengthens the key of a lock on a server that has missed a request. This file decides when each top-up runs,
// and package round sends the requests.
//
// The top-ups of a client wait in one queue. The first one runs alone, as a scout, and the others follow once the scout has
// found that the server works. A dead server therefore receives about one request a second, however many locks are held.

const (
	// After a failure, the queue pauses. The pause doubles with each scout that fails, within these bounds.
	minTopUpPause = 100 * time.Millisecond
	maxTopUpPause = time.Second

	// maxTopUps limits the queue, which drops its oldest member. A program that lets long locks expire would otherwise run
	// out of memory beside a dead server.
	maxTopUps = 20_000
)

// A Progress is the result of one attempt of a [TopUpJob].
type Progress uint8

const (
	Complete Progress = 1 + iota // the server has the key
	Occupied                     // the server works, but another key must go first
	Obsolete                     // the lock has ended, or its client is closed
	Failed                       // a server has not replied, or has replied with an error
)

// A Role tells an [Attempt] what is known about its server.
type Role uint8

const (
	Follower  Role = 1 + iota // the server has just served another attempt
	Scout                     // the server may be dead
	LastScout                 // the same, but Close cannot wait for a probe, so even a silent server must be asked
)

// An Attempt tries once to set or lengthen a key. With [Occupied], it also returns the time until the next attempt.
type Attempt func(Role) (Progress, time.Duration)

// A TopUpJob repeats an [Attempt] for one lock on one node. It is safe for concurrent use.
type TopUpJob struct {
	node    *Node
	attempt Attempt
	limit   int  // how many attempts may be under way together with this one
	sparing bool // see Node.Examine

	// The mu of the node's topUpQueue guards these fields.
	stage topUpStage
	timer *time.Timer   // ends the stage topUpWaits
	place *list.Element // in the stage topUpIsDue
	last  bool          // the Locker is closed, and waits for one more result
}

type topUpStage uint8

const (
	topUpWaits topUpStage = 1 + iota
	topUpIsDue
	topUpRuns
	topUpIsOver
)

// A topUpQueue contains the top-ups of one client that are due. The zero value is ready for use.
type topUpQueue struct {
	// mu guards the fields below.
	mu      sync.Mutex
	due     list.List     // of *TopUpJob; the last attempts come first
	running int           // the attempts under way
	works   bool          // the server has served the latest attempt, and the queue has not been idle since
	pause   time.Duration // the length of the latest pause; 0 after a success
	resume  time.Time     // the end of that pause
}

// TopUp begins a top-up after the given delay. It runs as one of at most limit attempts. TopUp does not block.
func (n *Node) TopUp(delay time.Duration, limit int, attempt Attempt) *TopUpJob {
	q := &n.topUpQueue
	q.mu.Lock()
	defer q.mu.Unlock()
	t := &TopUpJob{node: n, attempt: attempt, limit: limit}
	if n.topUps == nil {
		n.topUps = make(map[*TopUpJob]struct{})
	}
	n.topUps[t] = struct{}{}
	q.addAfter(t, delay)
	if n.closed {
		q.makeLast(t)
		q.dispatch()
	}
	return t
}

// CloseTopUps gives each present and future top-up of n one last attempt, as a task of the background group.
func (n *Node) CloseTopUps() {
	q := &n.topUpQueue
	q.mu.Lock()
	defer q.mu.Unlock()
	if n.closed {
		return
	}
	n.closed = true
	for t := range n.topUps {
		q.makeLast(t)
	}
	q.dispatch()
}

// Closed reports whether [Node.CloseTopUps] was called.
func (n *Node) Closed() bool {
	n.topUpQueue.mu.Lock()
	defer n.topUpQueue.mu.Unlock()
	return n.closed
}

// Stop prevents further attempts. It does not wait for a running one. The receiver may be nil.
func (t *TopUpJob) Stop() {
	if t == nil {
		return
	}
	q := &t.node.topUpQueue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.end(t)
}

// addAfter makes t due after the given delay. The caller holds mu.
func (q *topUpQueue) addAfter(t *TopUpJob, delay time.Duration) {
	q.move(t, topUpWaits)
	t.timer = time.AfterFunc(delay, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if t.stage == topUpWaits {
			q.add(t)
			q.dispatch()
		}
	})
}

// add makes t due. The caller holds mu.
func (q *topUpQueue) add(t *TopUpJob) {
	if q.due.Len() >= maxTopUps {
		q.end(q.first())
	}
	q.move(t, topUpIsDue)
	t.place = q.due.PushBack(t)
}

// makeLast makes Close wait for the next result of t. The caller holds mu.
func (q *topUpQueue) makeLast(t *TopUpJob) {
	t.last = true
	t.node.background.Begin()
	if t.stage != topUpRuns {
		q.move(t, topUpIsDue)
		t.place = q.due.PushFront(t)
	}
}

// dispatch starts the attempts that may run now. The caller holds mu.
func (q *topUpQueue) dispatch() {
	for q.due.Len() > 0 && q.admits(q.first()) {
		t := q.first()
		q.move(t, topUpRuns)
		q.running++
		go q.run(t, q.roleOf(t))
	}
	if q.running == 0 { // the server can die before the next top-up is due
		q.works = false
	}
}

// admits reports whether t may run now. The caller holds mu.
func (q *topUpQueue) admits(t *TopUpJob) bool {
	if q.works {
		return q.running < t.limit && !(t.sparing && q.suffices(t.node))
	}
	pauses := time.Now().Before(q.resume) && !t.last
	return q.running == 0 && !pauses
}

// roleOf returns the role of t if it runs now. The caller holds mu.
func (q *topUpQueue) roleOf(t *TopUpJob) Role {
	switch {
	case q.works:
		return Follower
	case t.last:
		return LastScout
	}
	return Scout
}

// run makes one attempt, and decides what follows.
func (q *topUpQueue) run(t *TopUpJob, role Role) {
	progress, delay := t.attempt(role)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running--
	switch {
	case progress == Complete, progress == Obsolete, t.last, t.stage == topUpIsOver:
		q.end(t)
	case progress == Occupied:
		q.addAfter(t, delay)
	default:
		q.add(t)
	}
	switch progress {
	case Complete, Occupied:
		q.works = true
		q.pause = 0
	case Failed:
		q.works = false
		if role != Follower {
			q.backOff()
		}
	}
	q.dispatch()
}

// backOff pauses the queue after a scout has failed. Close does not wait for the end of a pause. The caller holds mu.
func (q *topUpQueue) backOff() {
	for q.due.Len() > 0 && q.first().last {
		q.end(q.first())
	}
	q.pause = min(max(2*q.pause, minTopUpPause), maxTopUpPause)
	q.resume = time.Now().Add(q.pause)
	time.AfterFunc(q.pause, func() { // no goroutine waits, because it would outlive a client that is closed
		q.mu.Lock()
		defer q.mu.Unlock()
		q.dispatch()
	})
}

// end ends t for good. The caller holds mu.
func (q *topUpQueue) end(t *TopUpJob) {
	q.move(t, topUpIsOver)
	delete(t.node.topUps, t)
	if t.last {
		t.last = false
		t.node.background.End()
	}
}

// move takes t out of its present stage, and records the next one. The caller holds mu.
func (q *topUpQueue) move(t *TopUpJob, next topUpStage) {
	switch t.stage {
	case topUpWaits:
		t.timer.Stop()
	case topUpIsDue:
		q.due.Remove(t.place)
	}
	t.stage = next
}

// first returns the top-up at the front of the queue, which is not empty. The caller holds mu.
func (q *topUpQueue) first() *TopUpJob { return q.due.Front().Value.(*TopUpJob) }
