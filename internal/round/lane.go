package round

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/node"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// Lanes contains one command queue (a lane) for each node. After a mutex releases a lock, it reuses the lanes for its
// next attempt to acquire the lock. Attempts that use the same lock value also share their lanes.
type Lanes []lane

// A lane is a queue of commands for one node. A goroutine sends the commands one at a time, in the order in which they
// were added, so a release never overtakes the acquire of the same lock. The goroutine ends when the queue is empty.
type lane struct {
	mu    sync.Mutex
	busy  bool   // the goroutine is running; guarded by mu
	queue []task // the next tasks of the goroutine; guarded by mu

	// These fields record the latest attempt to acquire the lock on this node, and its result. Together, they show
	// whether there may be a key to release. They are guarded by mu.
	claim *Claim
	state state

	queued  bool // the claim's value may be in the node's wait queue; guarded by mu
	granted bool // according to the node's latest answer, the claim has the key; guarded by mu

	// releasedValue is the lock value in the latest release that the node has confirmed. It is cleared when the node
	// grants the lock again, because the new lock might have the same value. It is guarded by mu.
	releasedValue string
}

// A task is a request that a lane sends to its node. If repair is true, the request is an acquire that sets a lost key
// again. Otherwise, it is the request of the Round.
type task struct {
	*Round
	repair bool
}

// A state describes how one node has responded to a request to acquire the lock.
type state uint8

const (
	stateGranted state = iota // the node has granted the lock, or another lane has sent the acquire
	stateUnknown              // the node has not answered in time, or not yet
	stateNothing              // the node has refused the lock, or was not asked
	stateRefused              // the node has returned an error; behind a proxy, the command may still have run
)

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
	if !l.busy || r.q.Op != pool.Release {
		if err := r.reasonNotToSend(i); err != nil {
			return err, true
		}
	} else if r.q.Final && !l.nothingToRelease(r) { // a pending release must not overtake this one while it waits
		r.nodes.All[i].Supersede(r.ctx, r.q.Request)
	}
	r.enqueue(i, task{Round: r})
	return nil, false
}

// repair sets the key again on node i, which had no key when the other nodes extended the lock. The request is sent
// after all earlier commands in the node's lane. The node does not count toward the quorum for this extension, but it
// can count the next time the lock is extended.
func (r *Round) repair(i int) {
	l := &r.claim.Lanes[i]
	l.mu.Lock()
	defer l.mu.Unlock()
	r.enqueue(i, task{r, true})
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
	extends := t.q.Op == pool.Extend && later.q.Op == pool.Extend && !t.repair && !later.repair
	return t.claim == later.claim && (t.q.Wait && later.q.Wait || extends && t.q.Patience > 0 && !t.needs.Load())
}

// work runs t, and then the other tasks in the lane of node i.
func (l *lane) work(i int, t task) {
	defer t.nodes.Background.End()
	for {
		t.do(i)
		l.mu.Lock()
		if len(l.queue) == 0 {
			l.busy = false
			l.mu.Unlock()
			return
		}
		t = l.queue[0]
		l.queue = slices.Delete(l.queue, 0, 1)
		l.mu.Unlock()
	}
}

// do runs one task in the lane of node i.
func (t task) do(i int) {
	if t.repair {
		t.restore(i)
		return
	}
	a, err := t.ask(i)
	t.observe(t.ctx, i, err) // hooks must receive the error before the call can return it
	t.answers <- answer{t.Round, i, a, err}
	if t.q.Op == pool.Extend && err == nil && a.State == pool.Absent && t.recordMissingKey(i) {
		t.restore(i)
	}
}

// reasonNotToSend returns the reason why the request must not be sent to node i, or nil if it must be sent. The caller
// holds the lane's mu.
func (r *Round) reasonNotToSend(i int) error {
	l, n := &r.claim.Lanes[i], r.nodes.All[i]
	state := l.stateOf(r.claim)
	if r.q.Op == pool.Release && l.nothingToRelease(r) {
		return errNothingToRelease
	}
	if r.q.Final {
		n.Supersede(r.ctx, r.q.Request)
	}
	var err error
	if !r.insists.Load() {
		if err = n.Unavailable(r.ctx, &r.q.Request); err == nil && r.slow.Has(i) {
			err = errSlow
		}
	}
	if err != nil {
		r.skip(i, state)
	} else if limit := r.limit(); r.q.Op != pool.Release && time.Since(r.start) >= limit {
		err = pool.NotSent(pool.NoAnswer(limit)) // the request has waited in the lane until now
	}
	if err != nil && r.q.Op == pool.Acquire && l.claim != r.claim { // otherwise the state of the previous acquire remains
		l.claim, l.state = r.claim, stateNothing
	}
	return err
}

// ask sends the request to node i, and records the result.
func (r *Round) ask(i int) (pool.Answer, error) {
	l, n := &r.claim.Lanes[i], r.nodes.All[i]
	l.mu.Lock()
	state := l.stateOf(r.claim)
	if err := r.reasonNotToSend(i); err != nil {
		l.mu.Unlock()
		return pool.Answer{}, err
	}
	before := stateNothing
	if r.q.Op == pool.Acquire {
		if l.claim == r.claim { // a waiting client sends several acquires
			before = l.state
		}
		l.claim, l.state = r.claim, stateUnknown
	}
	l.mu.Unlock()
	if r.q.Op == pool.Extend && r.q.RestoreGuard > 0 && l.hasReleased(r.claim.Value) {
		// The node has already confirmed a release of this value. If it still has the key, there are two possible
		// reasons. Either the node has handed the lock to this client, or it was replaced by a replica that missed the
		// release. Such a replica may also be unaware that the old server has since granted the lock to another client.
		// Therefore, first send an acquire request, which fails if the restart guard forbids the node to vote.
		if a, err := r.restore(i); err != nil {
			return a, err
		}
	}
	req := r.q.Request

	// The request gets the full node timeout, even if it has waited in the lane. With a shorter timeout, a missing
	// answer would not show that the node is unresponsive. The round has its own timer.
	a, err := r.q.send(r.ctx, n, r)
	switch r.q.Op {
	case pool.Acquire:
		l.recordAcquire(r.claim, before, a, err)
		if r.q.Wait && !node.NoEffect(err) && n.Queue() != node.QueueMissing {
			l.recordQueued()
		}
		if err == nil {
			err = noVote(&req, a)
		}
	case pool.Extend:
		// Valid returns false if the expiry of the lock is unknown. Extend then does not set the key again.
		if r.q.Restore && err == nil && a.State == pool.Absent && r.claim.Owner.Valid() {
			a, err = r.restore(i)
		}
	case pool.Release:
		if err == nil {
			l.recordReleased(r.claim.Value)
		}
		a = r.claim.correctRelease(a)
		r.confirm(n, state, a, err)
		if err == nil {
			err = noVote(&req, a)
		}
	}
	return a, err
}

// confirm repeats a release in the background if the node may still have the key, or may set it later. The arguments
// tell how the node responded to the acquire request and to the release request.
func (r *Round) confirm(n *node.Node, acquire state, a pool.Answer, err error) {
	switch {
	case r.q.Final && err == nil && a.State == pool.Yes:
	case err != nil || a.Queued:
		n.Release(r.ctx, r.q.pending(), acquire.confirmations(), 0)
	case acquire != stateUnknown || a.State == pool.Yes && !r.queued:
	case r.q.Reused:
		n.Release(r.ctx, r.q.pending(), node.Thrice, min(node.Reordered, r.q.Timeout))
	default:
		n.Release(r.ctx, r.q.pending(), node.Once, r.q.Timeout)
	}
}

// restore sets the key again on node i, which has lost it. It does nothing if the lock is no longer held. It runs in
// the node's lane, so a later release is sent after this request.
func (r *Round) restore(i int) (pool.Answer, error) {
	req := r.q.restoreRequest()
	l := &r.claim.Lanes[i]
	l.mu.Lock()
	before := l.stateOf(r.claim)
	l.claim, l.state = r.claim, stateUnknown // this state remains if the node does not answer
	l.mu.Unlock()
	// Unlock marks the lock as released before it sends the release. As a result, if the lock is still marked as held
	// here, the release will be sent after this request.
	if !r.claim.Owner.Holds() {
		return pool.Answer{State: pool.Absent}, nil
	}
	a, err := r.nodes.All[i].Ask(r.ctx, r.q.forNode(req, r))
	// If the node refuses the request because the key exists, keep the lane's previous state. The key may have been set
	// by an earlier, unanswered request of this client, and must then still be released.
	l.recordAcquire(r.claim, before, a, err)
	if err == nil {
		err = noVote(&req, a)
	}
	return a, err
}

// restoreRequest returns the request that sets a missing key again. The request contains the fencing token of the lock,
// as an extend request does, and does not ask for a new token.
//
// The restart guard applies to this request, as it does to every acquire. Before it lost its data, the node may have
// voted for another client. Without the guard, both clients could count this node toward their quorums.
func (q *Request) restoreRequest() pool.Request {
	req := q.Request
	req.Op, req.Guard, req.Fenced = pool.Acquire, q.RestoreGuard, false
	return req
}

// nothingToRelease reports whether the release r can be skipped, because the client has no key to delete and no wait
// queue to leave on this node. The caller holds mu.
func (l *lane) nothingToRelease(r *Round) bool {
	return l.stateOf(r.claim) == stateNothing && !(r.q.Again && l.queued)
}

// Granted returns the nodes that have set the key for c, according to their latest answers.
func (c *Claim) Granted() quorum.Set {
	var granted quorum.Set
	for i := range c.Lanes {
		l := &c.Lanes[i]
		l.mu.Lock()
		if l.claim == c && l.granted {
			granted = granted.With(i)
		}
		l.mu.Unlock()
	}
	return granted
}

// stateOf returns how the node has responded to the acquire request of c. If this lane has no record of that request,
// stateOf assumes that the key exists and returns stateGranted. The caller holds mu.
func (l *lane) stateOf(c *Claim) state {
	if l.claim == c {
		return l.state
	}
	return stateGranted
}

// recordAcquire records the node's answer to an acquire request of c. If the request had no effect, the lane returns to
// the given previous state.
func (l *lane) recordAcquire(c *Claim, before state, a pool.Answer, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.claim != c {
		return
	}
	if err == nil {
		if l.granted = a.State == pool.Yes; l.granted {
			l.releasedValue = ""
		}
	}
	switch {
	case err == nil && a.State != pool.Yes && a.Resent: // an earlier copy of the request may still set the key
	case err == nil && a.State != pool.Yes, node.NoEffect(err):
		l.state = before
	case before == stateUnknown: // an earlier acquire may still take effect after this one was released
	case err == nil:
		l.state = stateGranted
	case node.Refused(err):
		l.state = stateRefused
	}
}

// recordQueued records that the value may be in the node's wait queue.
func (l *lane) recordQueued() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queued = true
}

// recordReleased records that the node no longer has a key with the value.
func (l *lane) recordReleased(value string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.granted, l.releasedValue = false, value
}

// hasReleased reports whether the node has confirmed a release of the value, and has not granted the lock since.
func (l *lane) hasReleased(value string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.releasedValue == value
}

// confirmations returns how many times a node must confirm a release if the acquire request ended in state s.
func (s state) confirmations() node.Confirmations {
	if s == stateUnknown {
		return node.Thrice
	}
	return node.Once
}

// recordMissingKey records that node i had no key to extend. It returns true if the other nodes have already extended
// the lock. The caller must then set the key on node i again.
func (r *Round) recordMissingKey(i int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.over {
		r.lost = r.lost.With(i)
	}
	return r.won
}

// end records whether the round has extended the lock, and returns the nodes on which the key must be set again.
func (r *Round) end(won bool) quorum.Set {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.over, r.won = true, won
	if !won {
		return 0
	}
	return r.lost
}
