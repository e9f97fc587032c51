package node

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/stack"
	"github.com/redlatch/redlatch/pool"
)

// maxCopies limits the copies of one request that are under way.
const maxCopies = 8

// strayWait is the minimum time for which an overtaken copy of an acquire waits for its reply.
const strayWait = time.Second

// An exchange waits for the answer to a request without a hard limit.
//
// Silence can mean a slow server or a dead connection. The exchange keeps waiting in both cases, and sends probes to
// tell them apart. If the answer to a probe overtakes the answer to the request, the exchange sends another copy of the
// request. A slow server therefore usually receives each request once.
type exchange struct {
	Errand
	node  *Node
	start time.Time

	started func(context.Context) (pool.Answer, error) // completes the first copy, if a starter has already sent it

	parent  scope.Copies    // of ctx
	ctx     context.Context // of all copies; has the values of the caller's context
	cancel  context.CancelFunc
	results chan result

	copies    int32     // how many copies were sent
	running   int32     // how many of them are under way
	sent      time.Time // when the latest copy was sent
	spareEnd  time.Time // when to give up if the Caller does not need the answer
	hurried   bool      // the first copy has a short timeout, because the client is running out of connections
	overtaken bool      // a probe that was sent after the latest copy has an answer
	created   bool      // the copy with the conclusive answer has created the key
	failure   result    // what to return if no copy has a conclusive answer

	inPeak time.Duration // how long copies have waited in vain for a connection, while the node answered other requests
}

// A result is the outcome of one copy of a request.
type result struct {
	pool.Answer
	err   error
	first bool
}

// run returns the answer to the request, or the reason why there is none. Each copy has its own goroutine, so that the
// first copy can outlive the call.
func (e *exchange) run(ctx context.Context) (pool.Answer, error) {
	e.results = make(chan result)
	e.spareEnd = e.start.Add(e.node.usualTimeout(e.Limits.Timeout))
	if e.IsLastRelease() {
		e.spareEnd = e.start.Add(e.Patience)
		ctx = withDeadline{ctx, e.deadline}
	}
	e.ctx, e.cancel = e.detach(ctx)
	e.send()
	r := e.wait(ctx, min(e.interval(), e.Patience)-time.Since(e.start))
	r.Resent = r.Resent || e.copies > 1
	return r.Answer, r.err
}

// detach returns a context with the values of ctx, and with its deadline if that is within the Patience.
func (e *exchange) detach(ctx context.Context) (context.Context, context.CancelFunc) {
	e.parent.Values = ctx
	if end, ok := ctx.Deadline(); ok && end.Before(e.start.Add(e.Patience)) {
		return context.WithDeadline(&e.parent, end)
	}
	return context.WithCancel(&e.parent)
}

// send sends a copy of the request.
func (e *exchange) send() {
	req, started := e.nextCopy(), e.started
	e.started = nil
	go func() {
		stack.Reserve()
		e.results <- e.ask(&req, started)
	}()
}

// nextCopy returns a copy of the request, and records that the copy is under way.
func (e *exchange) nextCopy() pool.Request {
	first, detour := e.copies == 0, e.overtaken
	e.copies++
	e.running++
	e.overtaken = false
	e.sent = time.Now()
	if e.started != nil {
		e.sent = e.start
	}
	left := max(e.Patience-e.sent.Sub(e.start), 1)
	switch {
	case !first:
		return e.LaterCopy(left, e.start, detour)
	case e.hurried: // if all connections are dead, one of them must make room for a new one
		return e.FirstCopy(min(left, e.node.suspectLimit(&e.Errand)))
	}
	return e.FirstCopy(left)
}

// ask passes a copy to the pool. If started is not nil, ask only completes that copy. Any goroutine may call ask.
func (e *exchange) ask(req *pool.Request, started func(context.Context) (pool.Answer, error)) result {
	start := e.start
	if started == nil {
		start = time.Now()
	}
	ctx := e.ctx
	if e.uncancelled {
		ctx = context.WithoutCancel(ctx)
	}
	if e.node.stay(&e.Errand) {
		defer e.node.endStay()
	} else {
		ctx = scope.WithQueueLimit(ctx, max(e.Limits.Timeout, e.InQueue))
	}
	a, err := e.node.askWhenFree(ctx, e.node.poolFor(&e.Errand), *req, started)
	e.node.measure(start, err)
	return result{a, err, req.FirstSent.IsZero()}
}

// wait returns the first conclusive answer, or else the reason why there is none. The first step is due after the
// given delay.
func (e *exchange) wait(ctx context.Context, delay time.Duration) result {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	for {
		select {
		case r := <-e.results:
			if e.receive(r) {
				return r
			}
			if reason := e.replace(r); reason != nil {
				return e.giveUp(reason)
			}
		case <-ctx.Done():
			if !e.IsLastRelease() || e.Caller.Needs() {
				return e.giveUp(ctx.Err())
			}
			ctx = context.Background() // the other nodes have decided the call
		case <-timer.C:
			next, err := e.step()
			if err != nil {
				return e.giveUp(err)
			}
			timer.Reset(min(next, e.left()))
		}
	}
}

// replace sends a copy in place of one that has ended without a conclusive answer, if that can help. It returns the reason to
// give up, or nil if a copy is under way.
func (e *exchange) replace(r result) error {
	switch {
	case e.endedEarly(r) && e.wanted():
		e.send()
		return nil
	case e.running > 0:
		return nil
	case errors.Is(r.err, scope.ErrLeftQueue):
		return e.requeue(r.err)
	}
	return pool.NoAnswer(e.Patience)
}

// endedEarly reports whether the first copy may have timed out before the server had its usual time to answer. That is true
// of a hurried copy. And if a client gives up a shared connection, it fails even the youngest commands there.
func (e *exchange) endedEarly(r result) bool {
	if !r.first || !request.Unanswered(r.err) {
		return false
	}
	return e.hurried || (e.node.traits.Multiplexes && !e.Single())
}

// wanted reports whether the answer to a further copy would still count.
func (e *exchange) wanted() bool { return e.ctx.Err() == nil && e.left() > 0 && e.Caller.Needs() }

// left returns how much of the Patience is left.
func (e *exchange) left() time.Duration { return e.Patience - time.Since(e.start) }

// step acts on the node's silence. It returns the delay until the next step, or the reason to give up.
func (e *exchange) step() (time.Duration, error) {
	now := time.Now()
	if e.left() <= 0 {
		return 0, pool.NoAnswer(e.Patience)
	}
	if !e.Caller.Needs() {
		if now.Before(e.spareEnd) {
			return e.spareEnd.Sub(now), nil
		}
		return 0, pool.NoAnswer(e.Limits.Timeout)
	}
	if end := now.Add(e.Limits.Timeout); end.After(e.spareEnd) { // the node may be only a little slower than the quorum
		e.spareEnd = end
	}
	switch e.suspicion(now) {
	case suspect:
		e.node.probe(scope.NotAwaited(e.ctx), &e.Errand, needed)
	case passed:
		e.overtaken = true
		return e.pace() / 2, nil // after a stall, a server answers its connections in any order
	case dead:
		e.send()
	}
	return e.pace(), nil
}

// A suspicion is what an exchange knows about the connection of its latest copy.
type suspicion uint8

const (
	trusted suspicion = iota // the copy is young, or the exchange can only wait for it
	suspect                  // the copy is overdue, and no later probe has an answer
	passed                   // a later probe has an answer
	dead                     // the copy is still unanswered a moment after that
)

func (e *exchange) suspicion(now time.Time) suspicion {
	usual := 2 * time.Duration(e.node.slowest.Load()) // a busy server would otherwise receive probes again and again
	overdue := e.sent.Add(max(e.interval(), min(usual, e.Patience/3, MaxPatience)))
	switch {
	case e.overtaken:
		return dead
	case now.Before(overdue):
		return trusted
	case !e.node.prober.answeredSince(overdue):
		return suspect
	case e.Single(), e.running >= maxCopies:
		return trusted
	}
	return passed
}

// receive reports whether r is the answer to the request. If so, the exchange is over.
func (e *exchange) receive(r result) bool {
	e.running--
	if !e.conclusive(r) {
		if r.err == nil {
			r = result{err: errOwnKey}
		}
		if e.failure.err == nil || request.NoEffect(e.failure.err) || request.Unanswered(r.err) && !request.NoEffect(r.err) {
			e.failure = r
		}
		return false
	}
	if e.failure.err != nil {
		e.stray(e.failure)
	}
	e.created = e.creates(r)
	e.finish()
	return true
}

var errOwnKey = errors.New("the key exists, but an unanswered copy of the request may have set it")

// conclusive reports whether r is the answer to the request, whatever the other copies have done.
func (e *exchange) conclusive(r result) bool {
	switch {
	case r.err != nil:
		return false
	case e.Op != pool.Acquire || r.State == pool.Yes || e.copies == 1:
		return true
	}
	return r.Owner != e.Value && (r.Owner != "" || !r.first) // the answer to a plain SET does not name the owner
}

// finish cancels the copies that are still under way, and collects their results in the background. The client would
// otherwise send such a copy again when its dead connection breaks.
func (e *exchange) finish() {
	if e.running == 0 {
		e.cancel()
		return
	}
	if e.Op == pool.Acquire {
		e.parent.Overtake(e.replyWait())
	}
	e.cancel()
	collect := func() {
		for range e.running {
			e.stray(<-e.results)
		}
	}
	if e.node.Bounded {
		e.node.background.Go(collect)
	} else {
		go collect() // might never return, so Close must not wait for it
	}
}

// replyWait returns how long the overtaken copies of an acquire keep waiting for their replies, which show whether they have
// set the key again after its release.
func (e *exchange) replyWait() time.Duration {
	if e.Wait { // the reply would not show that
		return 0
	}
	return max(MaxPatience-time.Since(e.start), strayWait)
}

// stray tells the Caller about a copy that may have set the key or joined the wait queue.
func (e *exchange) stray(r result) {
	if e.Op == pool.Acquire && (r.State == pool.Yes || r.Place != 0 || r.err != nil && !request.NoEffect(r.err)) {
		e.Caller.Stray(e.node, e.created && e.creates(r))
	}
}

// creates reports whether a copy of an acquire has certainly created the key. With Wait, it may have found its own key.
func (e *exchange) creates(r result) bool {
	return r.State == pool.Yes && r.Owner == "" && !e.Wait
}

// giveUp cancels all copies for the given reason, and waits for them, to learn whether any of them was sent.
func (e *exchange) giveUp(reason error) result {
	e.cancel()
	for e.running > 0 {
		r := <-e.results
		if errors.Is(r.err, context.Canceled) {
			r.err = because(r.err, reason)
		}
		if e.receive(r) {
			return r
		}
	}
	switch err := e.failure.err; {
	case err == nil:
		return result{err: pool.NotSent(reason)}
	case errors.Is(err, scope.ErrLeftQueue):
		return result{err: because(err, reason)}
	case errors.Is(err, pool.ErrNoAnswer) && (e.copies > 1 || e.left() < e.Limits.Timeout): // name the time of all copies
		return result{err: because(err, reason)}
	}
	return e.failure
}

// because replaces err by reason, but keeps the information that nothing was sent.
func because(err, reason error) error {
	if errors.Is(err, pool.ErrNotSent) {
		return pool.NotSent(reason)
	}
	return reason
}
