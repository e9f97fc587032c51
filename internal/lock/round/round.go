// Package round sends a request to every node, and decides as early as possible whether the request has succeeded.
//
// Invariants: once the result of a request is decided, it never changes. A request to release a lock is never sent to a
// node ahead of the request that acquires this lock.
package round

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A Round is a request that was sent to every node.
type Round struct {
	nodes   *Nodes
	claim   *Claim
	q       request.Request
	start   time.Time   // when the round began; the node timeout counts from this time
	answers chan answer // has room for every answer, so that a late answer does not block its goroutine
	timer   *time.Timer // ends the wait for answers
	slow    quorum.Set  // nodes that are not asked, because they are slow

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

type answer struct {
	round *Round
	node  int
	pool.Answer
	err error
}

// Once a round is decided, a call waits for the remaining nodes for at least minRemainingWait. Healthy nodes answer much
// faster.
const minRemainingWait = 20 * time.Millisecond

// Ask sends q to the nodes. It returns their answers as soon as these answers decide whether the request has succeeded,
// or when ctx ends. Requests that are still under way continue in the background, for about a node timeout, unless
// they are awaited. WaitForRemaining waits for their answers. The Round is nil if q has needed no lane.
func (ns *Nodes) Ask(ctx context.Context, c *Claim, q request.Request) (Tally, *Round) {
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
func (ns *Nodes) askAll(ctx context.Context, c *Claim, q *request.Request) (Tally, *Round) {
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

// WaitForRemaining waits for the nodes that had not answered when the round was decided. It stops waiting at the given
// time, or when ctx ends. Callers use the additional answers to list every node in an error, or to check that a release
// has succeeded.
func (r *Round) WaitForRemaining(ctx context.Context, t *Tally, until time.Time) {
	r.timer.Reset(time.Until(until))
	defer r.timer.Stop()
	for !t.complete() && (len(r.answers) > 0 || time.Now().Before(until)) {
		a, why := r.next(ctx)
		switch {
		case why != answered:
			return
		case a.round == r: // otherwise it is an answer to RaiseFence
			t.count(a.node, a.Answer, a.err)
		}
	}
}

// WaitForPeers waits for the remaining nodes, but for at most twice as long as the round has taken. It does not wait
// for nodes that are known to be slow, or with FailFast.
func (r *Round) WaitForPeers(ctx context.Context, t *Tally) {
	if r.q.FailFast {
		return
	}
	now := time.Now()
	slow, unresponsive := r.nodes.slow(now, r.q.Limits.Timeout)
	for _, i := range (slow | unresponsive).Nodes() {
		if !t.Counted(i) {
			t.count(i, pool.Answer{}, errSlow)
		}
	}
	wait := 2 * now.Sub(r.start)
	if !r.q.Hard {
		wait = min(wait, r.q.Limits.Timeout, r.q.Patience-now.Sub(r.start))
	}
	r.WaitForRemaining(ctx, t, now.Add(wait))
}

// RemainingDeadline returns the time at which a call should stop waiting for the remaining nodes once a round is
// decided. The deadline depends on how long the decision took, so that the call does not wait for much slower nodes.
func RemainingDeadline(timeout, elapsed time.Duration) time.Time {
	return time.Now().Add(min(timeout, max(minRemainingWait, 2*elapsed)))
}

// A reason tells why the wait for an answer has ended.
type reason int

const (
	answered reason = iota
	timedOut
	ended
)

// next waits until an answer arrives, the timer fires, or ctx ends. If an answer has already arrived, next returns this
// answer at once.
func (r *Round) next(ctx context.Context) (answer, reason) {
	select {
	case a := <-r.answers:
		return a, answered
	default:
	}
	select {
	case a := <-r.answers:
		return a, answered
	case <-r.timer.C:
		return answer{}, timedOut
	case <-ctx.Done():
		return answer{}, ended
	}
}

// giveUp records an error for each node that has not answered in time.
func (r *Round) giveUp(ctx context.Context, t *Tally) {
	for i := range r.nodes.All {
		if !t.Counted(i) {
			err := pool.NoAnswer(r.limit())
			t.count(i, pool.Answer{}, err)
			r.observe(ctx, i, err)
		}
	}
}

// countSilent records an error for each node that has been silent for a node timeout when ctx ends.
func (r *Round) countSilent(ctx context.Context, t *Tally) {
	for i, n := range r.nodes.All {
		if t.Counted(i) {
			continue
		}
		if err := n.Silent(r.start, r.q.Limits.Timeout, ctx.Err()); errors.Is(err, pool.ErrNoAnswer) {
			t.Silent = t.Silent.With(i)
			t.count(i, pool.Answer{}, err)
			r.observe(ctx, i, err)
		}
	}
}

// askSome sends q only to the given nodes. For each of the other nodes, it records errNothingToRelease. No quorum
// depends on the answers, so no node receives a second copy of q.
func (ns *Nodes) askSome(ctx context.Context, c *Claim, q request.Request, some quorum.Set) (Tally, *Round) {
	r := ns.newRound(ctx, c, q)
	return r.send(ctx, some), r
}

func (ns *Nodes) newRound(ctx context.Context, c *Claim, q request.Request) *Round {
	room := len(ns.All)
	if q.Fenced {
		room *= 2 // for the answers to RaiseFence
	}
	return &Round{
		nodes:   ns,
		claim:   c,
		q:       q,
		start:   time.Now(), // the node timeout begins before the first command is sent
		answers: make(chan answer, room),
		timer:   time.NewTimer(firstWait(&q)), // also for drivers that exceed the timeout of the request
		ctx:     ns.contextOf(ctx, &q),
	}
}

// contextOf returns the context in which the lanes send q. Unlock passes its context on if the value recurs. So do all
// calls to a Locker's only node, so that a try leaves the client's queue when its call ends.
func (ns *Nodes) contextOf(ctx context.Context, q *request.Request) context.Context {
	if q.Recurrence == request.Unlocking || ns.Direct {
		return ctx
	}
	return context.WithoutCancel(ctx)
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

// observe reports the result of the request on node i to [Owner.Observe]. It ignores errors that do not show whether
// the node works, such as errNothingToRelease.
func (r *Round) observe(ctx context.Context, i int, err error) { r.claim.observe(ctx, i, r.q.Op, err) }

func (c *Claim) observe(ctx context.Context, i int, op pool.Op, err error) {
	if err != errNothingToRelease && err != errSlow {
		c.Owner.Observe(ctx, i, op, err)
	}
}
