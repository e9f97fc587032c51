package node

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/stack"
	"github.com/redlatch/redlatch/pool"
)

// maxAttempts limits the attempts of one request that are under way.
const maxAttempts = 8

// strayWait is the minimum time for which an overtaken attempt of an acquire waits for its reply.
const strayWait = time.Second

// Even on a busy server, an attempt is overdue after 1/overdueShare of the quorum timeout. The rest is left for a probe and a hedge.
const overdueShare = 3

// A hedgedRequest waits for the answer to a request without a hard limit, and may send that request again meanwhile. Each
// sending is an attempt: first the original, and then the hedges.
//
// Silence can mean a slow server or a dead connection. The hedgedRequest keeps waiting in both cases, and sends probes to
// tell them apart. If the answer to a probe overtakes the answer to the request, a hedge follows. A slow server therefore
// usually receives each request once.
type hedgedRequest struct {
	nodeRequest
	node  *Node
	start time.Time

	started func(context.Context) (protocol.Answer, error) // completes the original, if a starter has already sent it

	parent  scope.Hedging   // of ctx
	ctx     context.Context // of all attempts; has the values of the caller's context
	cancel  context.CancelFunc
	results chan attemptResult

	attempts  int32         // how many attempts were sent
	running   int32         // how many of them are under way
	sent      time.Time     // when the latest attempt was sent
	spareEnd  time.Time     // when to give up if the Caller does not need the answer
	makesRoom bool          // the original has a short timeout, because the client is running out of connections
	overtaken bool          // a probe that was sent after the latest attempt has an answer
	created   bool          // the attempt with the conclusive answer has created the key
	failure   attemptResult // what to return if no attempt has a conclusive answer

	inPeak time.Duration // how long attempts have waited in vain for a connection, while the node answered other requests
}

// An attemptResult is the outcome of one attempt of a request.
type attemptResult struct {
	protocol.Answer
	err   error
	first bool
}

// hedge returns the answer to req, which has begun at start. For makesRoom and started, see [hedgedRequest].
func (n *Node) hedge(ctx context.Context, req *nodeRequest, start time.Time, makesRoom bool, started func(context.Context) (protocol.Answer, error)) (protocol.Answer, error) {
	ctx, lingerer := n.linger(ctx, req)
	defer lingerer.Stop()
	h := &hedgedRequest{nodeRequest: *req, node: n, start: start, makesRoom: makesRoom, started: started}
	return h.run(ctx)
}

// run returns the answer to the request, or the reason why there is none. Each attempt has its own goroutine, so that the
// original can outlive the call.
func (h *hedgedRequest) run(ctx context.Context) (protocol.Answer, error) {
	h.results = make(chan attemptResult)
	h.spareEnd = h.start.Add(h.node.usualTimeout(h.Limits.Timeout))
	if h.IsLastRelease() {
		h.spareEnd = h.start.Add(h.QuorumTimeout)
		ctx = withDeadline{ctx, h.deadline}
	}
	h.ctx, h.cancel = h.detach(ctx)
	h.send()
	r := h.wait(ctx, min(h.interval(), h.QuorumTimeout)-time.Since(h.start))
	r.Resent = r.Resent || h.attempts > 1
	return r.Answer, r.err
}

// detach returns a context with the values of ctx, and with its deadline if that is within the quorum timeout.
func (h *hedgedRequest) detach(ctx context.Context) (context.Context, context.CancelFunc) {
	h.parent.Values = ctx
	if end, ok := ctx.Deadline(); ok && end.Before(h.start.Add(h.QuorumTimeout)) {
		return context.WithDeadline(&h.parent, end)
	}
	return context.WithCancel(&h.parent)
}

// send sends an attempt of the request.
func (h *hedgedRequest) send() {
	req, started := h.nextAttempt(), h.started
	h.started = nil
	go func() {
		stack.Reserve()
		h.results <- h.ask(&req, started)
	}()
}

// nextAttempt returns an attempt of the request, and records that the attempt is under way.
func (h *hedgedRequest) nextAttempt() protocol.Request {
	first, detour := h.attempts == 0, h.overtaken
	h.attempts++
	h.running++
	h.overtaken = false
	h.sent = time.Now()
	if h.started != nil {
		h.sent = h.start
	}
	left := max(h.QuorumTimeout-h.sent.Sub(h.start), 1)
	switch {
	case !first:
		return h.Hedge(left, h.start, detour)
	case h.makesRoom: // if all connections are dead, one of them must make room for a new one
		return h.Original(min(left, h.node.suspectLimit(&h.nodeRequest)))
	}
	return h.Original(left)
}

// ask passes an attempt to the pool. If started is not nil, ask only completes that attempt. Any goroutine may call ask.
func (h *hedgedRequest) ask(req *protocol.Request, started func(context.Context) (protocol.Answer, error)) attemptResult {
	start := h.start
	if started == nil {
		start = time.Now()
	}
	ctx := h.ctx
	if h.uncancelled {
		ctx = context.WithoutCancel(ctx)
	}
	if h.node.stay(&h.nodeRequest) {
		defer h.node.endStay()
	} else {
		ctx = scope.WithQueueLimit(ctx, max(h.Limits.Timeout, h.InQueue))
	}
	a, err := h.node.askWhenFree(ctx, h.node.poolFor(&h.nodeRequest), *req, started)
	h.node.measure(start, err)
	return attemptResult{a, err, req.FirstSent.IsZero()}
}

// wait returns the first conclusive answer, or else the reason why there is none. The first step is due after the
// given delay.
func (h *hedgedRequest) wait(ctx context.Context, delay time.Duration) attemptResult {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	for {
		select {
		case r := <-h.results:
			if h.receive(r) {
				return r
			}
			if reason := h.replace(r); reason != nil {
				return h.giveUp(reason)
			}
		case <-ctx.Done():
			if !h.IsLastRelease() || h.Caller.Needs() {
				return h.giveUp(ctx.Err())
			}
			ctx = context.Background() // the other nodes have decided the call
		case <-timer.C:
			next, err := h.step()
			if err != nil {
				return h.giveUp(err)
			}
			timer.Reset(min(next, h.left()))
		}
	}
}

// replace sends an attempt in place of one that has ended without a conclusive answer, if that can help. It returns the reason to
// give up, or nil if an attempt is under way.
func (h *hedgedRequest) replace(r attemptResult) error {
	switch {
	case h.endedEarly(r) && h.wanted():
		h.send()
		return nil
	case h.running > 0:
		return nil
	case errors.Is(r.err, scope.ErrLeftQueue):
		return h.requeue(r.err)
	}
	return protocol.NoAnswer(h.QuorumTimeout)
}

// endedEarly reports whether the original may have timed out before the server had its usual time to answer. That is true
// if the original makes room. And if a client gives up a shared connection, it fails even the youngest commands there.
func (h *hedgedRequest) endedEarly(r attemptResult) bool {
	if !r.first || !request.Unanswered(r.err) {
		return false
	}
	return h.makesRoom || (h.node.traits.Multiplexes && !h.Single())
}

// wanted reports whether the answer to a further attempt would still count.
func (h *hedgedRequest) wanted() bool { return h.ctx.Err() == nil && h.left() > 0 && h.Caller.Needs() }

// left returns how much of the quorum timeout is left.
func (h *hedgedRequest) left() time.Duration { return h.QuorumTimeout - time.Since(h.start) }

// step acts on the node's silence. It returns the delay until the next step, or the reason to give up.
func (h *hedgedRequest) step() (time.Duration, error) {
	now := time.Now()
	if h.left() <= 0 {
		return 0, protocol.NoAnswer(h.QuorumTimeout)
	}
	if !h.Caller.Needs() {
		if now.Before(h.spareEnd) {
			return h.spareEnd.Sub(now), nil
		}
		return 0, protocol.NoAnswer(h.Limits.Timeout)
	}
	if end := now.Add(h.Limits.Timeout); end.After(h.spareEnd) { // the node may be only a little slower than the quorum
		h.spareEnd = end
	}
	switch h.suspicion(now) {
	case suspect:
		h.node.probe(scope.NotAwaited(h.ctx), &h.nodeRequest, needed)
	case passed:
		h.overtaken = true
		return h.pace() / 2, nil // after a stall, a server answers its connections in any order
	case dead:
		h.send()
	}
	return h.pace(), nil
}

// A suspicion is what a hedgedRequest knows about the connection of its latest attempt.
type suspicion uint8

const (
	trusted suspicion = iota // the attempt is young, or no hedge may follow
	suspect                  // the attempt is overdue, and no later probe has an answer
	passed                   // a later probe has an answer
	dead                     // the attempt is still unanswered a moment after that
)

func (h *hedgedRequest) suspicion(now time.Time) suspicion {
	usual := 2 * time.Duration(h.node.slowest.Load()) // a busy server would otherwise receive probes again and again
	overdue := h.sent.Add(max(h.interval(), min(usual, h.QuorumTimeout/overdueShare, UsualQuorumTimeout)))
	switch {
	case h.overtaken:
		return dead
	case now.Before(overdue):
		return trusted
	case !h.node.prober.answeredSince(overdue):
		return suspect
	case h.Single(), h.running >= maxAttempts:
		return trusted
	}
	return passed
}

// receive reports whether r is the answer to the request. If so, the wait is over.
func (h *hedgedRequest) receive(r attemptResult) bool {
	h.running--
	if !h.conclusive(r) {
		if r.err == nil {
			r = attemptResult{err: errOwnKey}
		}
		if h.failure.err == nil || request.NoEffect(h.failure.err) || request.Unanswered(r.err) && !request.NoEffect(r.err) {
			h.failure = r
		}
		return false
	}
	if h.failure.err != nil {
		h.stray(h.failure)
	}
	h.created = h.creates(r)
	h.finish()
	return true
}

var errOwnKey = errors.New("the key exists, but an unanswered attempt of the request may have set it")

// conclusive reports whether r is the answer to the request, whatever the other attempts have done.
func (h *hedgedRequest) conclusive(r attemptResult) bool {
	switch {
	case r.err != nil:
		return false
	case h.Op != protocol.Acquire || r.State == protocol.Yes || h.attempts == 1:
		return true
	}
	return r.Owner != h.Value && (r.Owner != "" || !r.first) // the answer to a plain SET does not name the owner
}

// finish cancels the attempts that are still under way, and collects their results in the background. The client would
// otherwise send such an attempt again when its dead connection breaks.
func (h *hedgedRequest) finish() {
	if h.running == 0 {
		h.cancel()
		return
	}
	if h.Op == protocol.Acquire {
		h.parent.Overtake(h.replyWait())
	}
	h.cancel()
	collect := func() {
		for range h.running {
			h.stray(<-h.results)
		}
	}
	if h.node.Bounded {
		h.node.background.Go(collect)
	} else {
		go collect() // might never return, so Close must not wait for it
	}
}

// replyWait returns how long the overtaken attempts of an acquire keep waiting for their replies, which show whether they have
// set the key again after its release.
func (h *hedgedRequest) replyWait() time.Duration {
	if h.Wait { // the reply would not show that
		return 0
	}
	return max(UsualQuorumTimeout-time.Since(h.start), strayWait)
}

// stray tells the Caller about an attempt that may have set the key or joined the wait queue.
func (h *hedgedRequest) stray(r attemptResult) {
	if h.Op == protocol.Acquire && (r.State == protocol.Yes || r.Place != 0 || r.err != nil && !request.NoEffect(r.err)) {
		h.Caller.Stray(h.node, h.created && h.creates(r))
	}
}

// creates reports whether an attempt of an acquire has certainly created the key. With Wait, it may have found its own key.
func (h *hedgedRequest) creates(r attemptResult) bool {
	return r.State == protocol.Yes && r.Owner == "" && !h.Wait
}

// giveUp cancels all attempts for the given reason, and waits for them, to learn whether any of them was sent.
func (h *hedgedRequest) giveUp(reason error) attemptResult {
	h.cancel()
	for h.running > 0 {
		r := <-h.results
		if errors.Is(r.err, context.Canceled) {
			r.err = because(r.err, reason)
		}
		if h.receive(r) {
			return r
		}
	}
	switch err := h.failure.err; {
	case err == nil:
		return attemptResult{err: protocol.NotSent(reason)}
	case errors.Is(err, scope.ErrLeftQueue):
		return attemptResult{err: because(err, reason)}
	case errors.Is(err, pool.ErrNoAnswer) && (h.attempts > 1 || h.left() < h.Limits.Timeout): // name the time of all attempts
		return attemptResult{err: because(err, reason)}
	}
	return h.failure
}

// because replaces err by reason, but keeps the information that nothing was sent.
func because(err, reason error) error {
	if errors.Is(err, pool.ErrNotSent) {
		return protocol.NotSent(reason)
	}
	return reason
}
