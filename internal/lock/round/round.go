// Package round sends a request to every node, and decides as early as possible whether the request has succeeded.
//
// Invariants: once the result of a request is decided, it never changes. A request to release a lock is never sent to a
// node ahead of the request that acquires this lock.
package round

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/ledger"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/stack"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A Round is a request that was sent to every node.
type Round struct {
	nodes   *Nodes
	claim   *Claim
	q       request.Spec
	start   time.Time       // when the round began; the node timeout counts from this time
	answers chan nodeAnswer // has room for every answer, so that a late answer does not block its goroutine
	timer   *time.Timer     // ends the wait for answers
	slow    quorum.Set      // nodes that are not asked, because they are slow

	need    atomicNeed
	insists atomic.Bool // slow and unresponsive nodes are asked too

	mu        sync.Mutex
	skipped   quorum.Set // nodes that were not asked, because they are slow or unresponsive; guarded by mu
	confirmed quorum.Set // see confirm; guarded by mu

	// These fields are used only when the request extends a lock.
	won  bool       // the nodes have extended the lock while it was valid; guarded by mu
	lost quorum.Set // nodes that had no key; guarded by mu

	// ctx has the values of the caller's context, but is not cancelled with it. A command that was sent therefore runs
	// to completion, and its effect is known. For the exceptions, see contextOf.
	ctx context.Context
}

type nodeAnswer struct {
	round *Round
	node  int
	pool.Answer
	err error
}

// Ask sends q to the nodes. It returns their answers as soon as these answers decide whether the request has succeeded,
// or when ctx ends. Requests that are still under way continue in the background, for about a node timeout, unless
// they are awaited. WaitForRemaining waits for their answers. The Round is nil if q has needed no lane.
func (ns *Nodes) Ask(ctx context.Context, c *Claim, q request.Spec) (Tally, *Round) {
	if q.Final {
		c.forgetStrays()
	}
	if q.LeavesTraces() {
		c.open()
	}
	mayStray := !ns.Direct || c.resent.Load()
	if q.Op == pool.Release && !q.Hard && mayStray {
		defer c.releaseStrays(ctx, q)
	}
	if ns.Direct && !q.NeedsLane() {
		return ns.askDirectly(ctx, c, &q), nil
	}
	return ns.askAll(ctx, c, &q)
}

// askAll implements Ask with a Round.
func (ns *Nodes) askAll(ctx context.Context, c *Claim, q *request.Spec) (Tally, *Round) {
	r := ns.newRound(ctx, c, *q)
	defer r.timer.Stop()
	r.need.store(needsQuorum)
	t := r.send(ctx, quorum.First(len(ns.All)))
	if q.Recurrence == request.Unlocking { // the clients receive the end of ctx, and the call waits for them
		r.decide(context.WithoutCancel(ctx), &t)
	} else {
		r.decide(ctx, &t)
	}
	if q.Op == pool.Extend {
		repairs := t.Verdict == quorum.Won && c.Owner.Holds() // a late extension restores no key
		for _, i := range r.end(repairs).Nodes() {
			r.repair(i, func() { r.restore(i) })
		}
	}
	if t.Verdict == quorum.Lost && q.Op != pool.Acquire { // after a failed acquire, Abort does the waiting
		r.WaitForRemaining(ctx, &t, RemainingDeadline(q.Limits.Timeout, time.Since(r.start)))
	}
	return t, r
}

// decide waits until the votes decide the result, the time of the round is over, or ctx has ended.
func (r *Round) decide(ctx context.Context, t *Tally) {
	defer r.dismiss()
	r.reconsider(t)
	for r.undecided(t) && !t.Ended {
		a, why := r.next(ctx)
		switch why {
		case answered:
			t.count(a.node, a.Answer, a.err)
			r.reconsider(t)
		case timedOut:
			if !r.waitLonger(t) {
				r.giveUp(ctx, t)
			}
		case ended:
			t.Ended = true
			r.countSilent(ctx, t)
		}
	}
}

// askDirectly implements Ask for a single node. It needs no lane and no Round.
func (ns *Nodes) askDirectly(ctx context.Context, c *Claim, q *request.Spec) Tally {
	if q.Awaited() {
		barrier := ns.All[0].Barriers.Raise(q, make(chan struct{}))
		defer barrier.Done()
	}
	a, err := c.askOnly(ctx, ns.All[0], q)
	t := ns.newTally(&q.Request)
	t.Ended = err != nil && ctx.Err() != nil
	if err == nil {
		err = noVote(&q.Request, a)
	}
	if t.Ended && errors.Is(err, pool.ErrNoAnswer) {
		t.Silent = quorum.First(1)
	}
	if !t.Ended || t.Silent != 0 {
		c.observe(ctx, 0, q.Op, err)
	}
	t.count(0, a, err)
	return t
}

// askOnly sends q to a Locker's only node.
func (c *Claim) askOnly(ctx context.Context, n *node.Node, q *request.Spec) (pool.Answer, error) {
	if q.Op != pool.Release && ctx.Err() != nil {
		return pool.Answer{}, pool.NotSent(ctx.Err())
	}
	start := time.Now()
	a, err := c.ask(ctx, n, 0, q, c)
	if a.Resent {
		c.resent.Store(true)
	}
	switch {
	case err != nil:
	case q.LeavesTraces() && ctx.Err() != nil: // the call has waited for this answer only to clean up
		return pool.Answer{}, ctx.Err()
	case c.restores(q, a):
		return c.restore(ctx, n, q, start)
	}
	return a, err
}

// send sends the request to the given nodes.
func (r *Round) send(ctx context.Context, some quorum.Set) Tally {
	ns := r.nodes
	slow, unresponsive := ns.slow(r.start, r.q.Limits.Timeout)
	r.slow = slow
	t := ns.newTally(&r.q.Request)
	if r.need.load() != needsNothing && t.noQuorumWithout(unresponsive) {
		r.insists.Store(true)
	}
	var skipped quorum.Set
	for k := range ns.All {
		i := (r.q.First + k) % len(ns.All)
		err, done := errNothingToRelease, true
		if some.Has(i) {
			err, done = r.sendTo(i)
		}
		if done {
			t.count(i, pool.Answer{}, err)
			skipped = skipped.With(i)
		}
	}
	for _, i := range skipped.Nodes() { // report last, so that slow hooks do not delay the requests
		r.observe(ctx, i, t.Errs[i])
	}
	return t
}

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
	t := laneTask{Round: r, request: &r.q}
	if r.q.Op == pool.Release {
		t.done = r.beginCleanup(i)
	} else {
		t.request = r.q.Behind(r.nodes.All[i].Barriers.Before(&r.q))
	}
	r.enqueue(i, t)
	return nil, false
}

// enqueue adds t to the lane of node i. The caller holds the lane's mu.
func (r *Round) enqueue(i int, t laneTask) {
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

// work runs t, and then the other tasks in the lane of node i.
func (l *lane) work(i int, t laneTask) {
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

// do runs one task in the lane of node i.
func (t laneTask) do(i int) {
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
	t.answers <- nodeAnswer{t.Round, i, a, err}
	if err == nil && a.State == pool.Absent && t.recordMissingKey(i) {
		t.restore(i)
	}
}

// ask sends q, the request of a task, to node i, and records the result.
func (r *Round) ask(i int, q *request.Spec) (pool.Answer, error) {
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
func (r *Round) sendInLane(i int, q *request.Spec) (pool.Answer, error) {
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

// ask sends q to node i, and keeps the ledger.
func (c *Claim) ask(ctx context.Context, n *node.Node, i int, q *request.Spec, caller node.Caller) (pool.Answer, error) {
	switch {
	case q.CleansUp():
		return c.release(ctx, n, i, q, caller)
	case q.LeavesTraces():
		return c.acquire(ctx, n, i, q, caller)
	}
	return send(ctx, n, q, caller)
}

// acquire sends q to node i, and records the key or the queue entry that q may leave there.
func (c *Claim) acquire(ctx context.Context, n *node.Node, i int, q *request.Spec, caller node.Caller) (pool.Answer, error) {
	before := c.update(i, func(l ledger.Ledger) ledger.Ledger { return l.Asking(q) })
	a, err := n.Ask(ctx, q, caller)
	c.update(i, func(ledger.Ledger) ledger.Ledger { return before.After(q, a, err) })
	return a, err
}

// release sends the release q to node i, and leaves the rest of the debt to the node's pending releases.
func (c *Claim) release(ctx context.Context, n *node.Node, i int, q *request.Spec, caller node.Caller) (pool.Answer, error) {
	l := c.ledger(i)
	own := *q
	own.SetEntry(l.MayHaveEntry())
	early := l.Looms() && n.MayAcquire(q.Value) // read first, because the acquire can overtake the release
	a, err := n.Ask(ctx, &own, caller)
	if err == nil && a.Resent && c.Owner.Valid() {
		if a.State == pool.Other {
			c.update(i, ledger.Ledger.Doubting)
		}
		a.State = pool.Yes // the first attempt has deleted the key, and only its reply was lost
	}
	rest := l.OwedAfter(&own, ledger.Receipt{Answer: a, Err: err, Early: early})
	if err == nil {
		c.update(i, func(l ledger.Ledger) ledger.Ledger { return l.Released(a, rest) })
	}
	if q.Recurrence == request.Undoing {
		c.update(i, func(l ledger.Ledger) ledger.Ledger { return l.AfterUndoing(q, rest) })
	}
	pay(ctx, n, &own, rest)
	return a, err
}

// send sends q to one node.
//
// An extension with the restart guard or a new fencing token takes over a lock whose history is unknown. The key might
// be outdated, on a replica that has missed the release and the next acquire. So the node first confirms that it has the
// key, and then grants the lock like a reserved one. A node that the guard refuses does not prolong the key.
func send(ctx context.Context, n *node.Node, q *request.Spec, caller node.Caller) (pool.Answer, error) {
	if !q.Adopts() {
		return n.Ask(ctx, q, caller)
	}
	return takeOver(ctx, n, q, caller)
}

func (ns *Nodes) newRound(ctx context.Context, c *Claim, q request.Spec) *Round {
	room := len(ns.All)
	if q.Fenced {
		room *= 2 // for the answers to RaiseFence
	}
	return &Round{
		nodes:   ns,
		claim:   c,
		q:       q,
		start:   time.Now(), // the node timeout begins before the first command is sent
		answers: make(chan nodeAnswer, room),
		timer:   time.NewTimer(firstWait(&q)), // also for drivers that exceed the timeout of the request
		ctx:     ns.contextOf(ctx, &q),
	}
}

// contextOf returns the context in which the lanes send q. Unlock passes its context on if the value recurs. So do all
// calls to a Locker's only node, so that a try leaves the client's queue when its call ends.
func (ns *Nodes) contextOf(ctx context.Context, q *request.Spec) context.Context {
	if q.Recurrence == request.Unlocking || ns.Direct {
		return ctx
	}
	return context.WithoutCancel(ctx)
}

// observe reports the result of the request on node i to [Owner.Observe]. It ignores errors that do not show whether
// the node works, such as errNothingToRelease.
func (r *Round) observe(ctx context.Context, i int, err error) { r.claim.observe(ctx, i, r.q.Op, err) }

func (c *Claim) observe(ctx context.Context, i int, op pool.Op, err error) {
	if err != errNothingToRelease && err != errSlow {
		c.Owner.Observe(ctx, i, op, err)
	}
}
