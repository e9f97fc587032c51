package round

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/stack"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// Lanes contains one command queue (a lane) for each node. After a mutex releases a lock, it reuses the lanes for its
// next attempt to acquire the lock.
type Lanes []lane

// A lane is a queue of commands for one node. A goroutine sends the commands one at a time, in the order in which they
// were added, so a release never overtakes the acquire of the same lock. The goroutine ends when the queue is empty.
type lane struct {
	mu    sync.Mutex
	busy  bool   // the goroutine is running; guarded by mu
	queue []task // the next tasks of the goroutine; guarded by mu
	idle  func() // see whenIdle; guarded by mu

	// releasedValue is the lock value in the latest release that the node has confirmed. It is cleared when the node
	// grants the lock again, because the new lock might have the same value. It is guarded by mu.
	releasedValue string
}

// A task is a request that a lane sends to its node.
type task struct {
	*Round
	repair func() // sets a missing key; nil if the task is the request of the Round
	done   func() // called after a release; nil for other requests

	request *request.Request // that of the Round, behind the barrier of the node; nil for a repair
}

var errNothingToRelease = pool.NotSent(errors.New("nothing to release: the lock was not acquired on this server"))

var errSlow = pool.NotSent(errors.New("not asked: it has not answered earlier requests"))

// sendTo sends the request to node i, after all earlier commands of the lane. The answer arrives on r.answers. If there
// is a reason not to send the request, sendTo returns this reason, and done is true.
func (r *Round) sendTo(i int) (err error, done bool) {
	l := &r.claim.Lanes[i]
	l.mu.Lock()
	defer l.mu.Unlock()
	// If the lane is busy, a release joins the queue even if the node does not respond. The request that acquires the
	// lock may still be queued or under way, so it is too early to tell whether there is a key to delete. That is
	// checked when the release reaches the front of the queue.
	if !l.busy || !r.q.CleansUp() {
		if err := r.reasonNotToSend(i); err != nil {
			return err, true
		}
	}
	t := task{Round: r, request: &r.q}
	if r.q.Op == pool.Release {
		t.done = r.beginCleanup(i)
	} else {
		t.request = r.q.Behind(r.nodes.All[i].Barriers.Before(&r.q))
	}
	r.enqueue(i, t)
	return nil, false
}

// repair runs setKey after all earlier commands in the lane of node i, which lacks the key. The node does not count toward
// the quorum of r, but it can count the next time the lock is extended.
func (r *Round) repair(i int, setKey func()) {
	l := &r.claim.Lanes[i]
	l.mu.Lock()
	defer l.mu.Unlock()
	r.enqueue(i, task{Round: r, repair: setKey})
}

// enqueue adds t to the lane of node i. The caller holds the lane's mu.
func (r *Round) enqueue(i int, t task) {
	l := &r.claim.Lanes[i]
	if n := len(l.queue); n > 0 && l.queue[n-1].repeatedBy(t) { // only the latest try needs to be sent
		l.queue[n-1] = t
		return
	}
	if l.busy {
		l.queue = append(l.queue, t)
		return
	}
	l.busy = true
	r.nodes.Background.Begin()
	go l.work(i, t)
}

// repeatedBy reports whether a later task replaces this one, because both are tries of the same waiting client. An
// extension also replaces an earlier one whose answer is no longer needed.
func (t task) repeatedBy(later task) bool {
	extends := t.q.Op == pool.Extend && later.q.Op == pool.Extend && t.repair == nil && later.repair == nil
	return t.claim == later.claim && (t.q.Wait && later.q.Wait || extends && !t.q.Hard && t.need.load() == needsNothing)
}

// work runs t, and then the other tasks in the lane of node i.
func (l *lane) work(i int, t task) {
	stack.Reserve() // a request just fits: if larger frames make the stack grow again, free locks lose about 7 % of their rate
	defer t.nodes.Background.End()
	for {
		t.do(i)
		l.mu.Lock()
		if len(l.queue) == 0 {
			l.unlockAndRest()
			return
		}
		t = l.queue[0]
		l.queue = slices.Delete(l.queue, 0, 1)
		l.mu.Unlock()
	}
}

// unlockAndRest records that the lane has no work, unlocks mu, and calls the function of whenIdle.
func (l *lane) unlockAndRest() {
	idle := l.idle
	l.idle = nil
	l.busy = false
	l.mu.Unlock()
	if idle != nil {
		idle()
	}
}

// whenIdle calls f as soon as the lane has no work. It replaces an earlier function that is still waiting.
func (l *lane) whenIdle(f func()) {
	l.mu.Lock()
	l.idle = f
	if l.busy {
		l.mu.Unlock()
		return
	}
	l.unlockAndRest()
}

// do runs one task in the lane of node i.
func (t task) do(i int) {
	if t.repair != nil {
		t.repair()
		return
	}
	a, err := t.ask(i, t.request)
	if t.done != nil {
		t.done()
	}
	if t.ctx.Err() == nil || errors.Is(err, pool.ErrNoAnswer) { // a cancellation says nothing about the node
		t.observe(t.ctx, i, err) // hooks must receive the error before the call can return it
	}
	t.answers <- answer{t.Round, i, a, err}
	if err == nil && a.State == pool.Absent && t.recordMissingKey(i) {
		t.restore(i)
	}
}

// reasonNotToSend returns the reason why the request must not be sent to node i, or nil if it must be sent. The caller
// holds the lane's mu.
func (r *Round) reasonNotToSend(i int) error {
	n := r.nodes.All[i]
	if r.q.Op == pool.Release && r.nothingToRelease(i) {
		return errNothingToRelease
	}
	var err error
	if !r.insists.Load() && !r.lastChance(i) {
		if err = n.Unavailable(r.ctx, &r.q); err == nil && r.slow.Has(i) && !r.keepsKey(i) {
			err = errSlow
		}
	}
	if err != nil {
		r.skip(i)
	} else if limit := r.limit(); !r.q.CleansUp() && time.Since(r.start) >= limit {
		err = pool.NotSent(pool.NoAnswer(limit)) // the request has waited in the lane until now
	}
	return err
}

// ask sends q, the request of a task, to node i, and records the result.
func (r *Round) ask(i int, q *request.Request) (pool.Answer, error) {
	l := &r.claim.Lanes[i]
	l.mu.Lock()
	err := r.reasonNotToSend(i)
	l.mu.Unlock()
	if err != nil {
		return pool.Answer{}, err
	}
	if r.q.RestoreGuard > 0 && l.hasReleased(r.claim.Value) {
		// The node has already confirmed a release of this value. If it still has the key, there are two possible
		// reasons. Either the node has handed the lock to this client, or it was replaced by a replica that missed the
		// release. Such a replica may also be unaware that the old server has since granted the lock to another client.
		// Therefore, first send an acquire request, which fails if the restart guard forbids the node to vote.
		if a, err := r.restore(i); err != nil || a.State == pool.Absent {
			return a, err
		}
		if !r.claim.Owner.Holds() { // the lock has ended during that acquire
			return pool.Answer{State: pool.Absent}, nil
		}
	}
	// The request gets the full node timeout, even if it has waited in the lane. With a shorter timeout, a missing
	// answer would not show that the node is unresponsive. The round has its own timer.
	a, err := r.sendInLane(i, q)
	if err == nil && r.claim.restores(q, a) {
		return r.restore(i)
	}
	return a, err
}

// sendInLane sends q to node i from the goroutine of the node's lane.
func (r *Round) sendInLane(i int, q *request.Request) (pool.Answer, error) {
	a, err := r.claim.ask(r.ctx, r.nodes.All[i], i, q, r)
	if err != nil {
		return a, err
	}
	switch l := &r.claim.Lanes[i]; {
	case q.Op == pool.Release:
		l.recordReleased(r.claim.Value)
	case q.Op == pool.Acquire && a.State == pool.Yes:
		l.recordReleased("")
	}
	if a.State == pool.Yes {
		r.confirm(i)
	}
	return a, noVote(&q.Request, a)
}

// restore sets the key again on node i, which has lost it. It does nothing if the lock is no longer held. It runs in
// the node's lane, so a later release is sent after this request.
func (r *Round) restore(i int) (pool.Answer, error) { return r.restoreFor(i, r.q.Expiry) }

// restoreFor is like restore, with the given time to live.
func (r *Round) restoreFor(i int, ttl time.Duration) (pool.Answer, error) {
	q := r.q.Restoration().Expiring(ttl).As(request.Taking)
	// Unlock marks the lock as released before it sends the release. As a result, if the lock is still marked as held
	// here, the release will be sent after this request.
	if !r.claim.Owner.Holds() {
		return pool.Answer{State: pool.Absent}, nil
	}
	defer r.claim.Owner.ForfeitIfExpired()
	return r.sendInLane(i, &q)
}

// nothingToRelease reports whether node i can do without the release r.
func (r *Round) nothingToRelease(i int) bool {
	l := r.claim.ledger(i)
	return l.Owed(&r.q).Paid() || (r.q.Recurrence == request.Undoing && l.Undone())
}

// keepsKey reports whether even a slow node must receive r, because its key would otherwise expire before the others. No
// top-up can prevent that. But a node that hangs must not cost a connection for each lock.
func (r *Round) keepsKey(i int) bool {
	return r.q.Op == pool.Extend && r.nodes.All[i].Absorbs() && !r.claim.ledger(i).Missed()
}

// lastChance reports whether even a silent node must receive r, because r is a release that cannot become pending. A
// silent node receives few acquires, so only the releases of inherited values need a limit.
func (r *Round) lastChance(i int) bool {
	return r.q.IsLastRelease() && (r.claim.account.opened || !r.nodes.All[i].Barriers.Many())
}

// recordReleased sets releasedValue.
func (l *lane) recordReleased(value string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.releasedValue = value
}

// hasReleased reports whether the node has confirmed a release of the value, and has not granted the lock since.
func (l *lane) hasReleased(value string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.releasedValue == value
}

// confirm records that node i has answered Yes, even if the round is already decided.
func (r *Round) confirm(i int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confirmed = r.confirmed.With(i)
}

// confirmedNodes returns the nodes that confirm has recorded.
func (r *Round) confirmedNodes() quorum.Set {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.confirmed
}

// recordMissingKey records that node i had no key to extend. It returns true if the other nodes have already extended
// the lock. The caller must then set the key on node i again.
func (r *Round) recordMissingKey(i int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = r.lost.With(i)
	return r.won
}

// end records whether the round has extended the lock, and returns the nodes on which the key must be set again.
func (r *Round) end(won bool) quorum.Set {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.won = won
	if !won {
		return 0
	}
	return r.lost
}
