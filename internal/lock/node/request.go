package node

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// UsualQuorumTimeout is how long a call of the native API waits for a node that its quorum needs.
const UsualQuorumTimeout = 3 * time.Second

const (
	// maxInterval limits the time for a prompt answer, so that a long node timeout does not use up the quorum timeout.
	maxInterval = 400 * time.Millisecond

	// usualSpacing is the time between two probes that no idle connection calls for. Each such probe can make the client open a
	// connection, which then stays in its pool.
	usualSpacing = 2 * time.Second

	// queuedLatency is the latency from which an answer has probably waited for a connection.
	queuedLatency = time.Second

	// A request looks at a silent node stepsPerInterval times in each interval, so that a hedge soon follows a probe's answer.
	stepsPerInterval = 4

	// Server.slowest loses 1/slowestFades of its value with each answer, so it forgets one slow answer after a few dozen fast
	// ones. A greater value only delays probes and hedges.
	slowestFades = 16
)

// A nodeRequest is a request on its way to one node.
type nodeRequest struct {
	request.Spec
	Caller Caller // may be nil if the request has a hard limit

	Via pool.Pool // nil unless the request comes from Node.SendVia

	deadline    time.Time // what the client receives in place of the caller's deadline; zero for none
	uncancelled bool      // the client receives a context that never ends
}

// A Caller waits for the answer to a request without a hard limit. Its methods are safe for concurrent use.
type Caller interface {
	// Needs reports whether the quorum still depends on the answer. Once it has returned false, it always does.
	Needs() bool

	// Stray is called if an acquire was sent more than once, and an attempt other than the one that Send has returned may
	// have had an effect on n. The flag is true if both attempts have created the key, which proves that the key was
	// gone in between. Stray can be called after Send has returned.
	Stray(n *Node, anew bool)
}

// SendVia is like [Node.Send] for a request that only reads. The pool via serves q and its probes in place of the node's own
// pool, and must use the same client.
func (n *Node) SendVia(ctx context.Context, via pool.Pool, q request.Spec, caller Caller) (protocol.Answer, error) {
	return n.sendAndWait(ctx, &nodeRequest{Spec: q, Caller: caller, Via: via})
}

// interval returns how long a prompt answer may take. The first probe is due after that time.
func (r *nodeRequest) interval() time.Duration { return min(r.Limits.Timeout, maxInterval) }

// limit returns how long r may take in all. A request that the quorum no longer needs has only the node timeout.
func (r *nodeRequest) limit() time.Duration {
	if r.Hard || r.Caller.Needs() {
		return r.QuorumTimeout
	}
	return r.Limits.Timeout
}

// promptWait returns the context in which a driver starts r, and how long the driver waits for a prompt answer.
func (r *nodeRequest) promptWait(ctx context.Context) (context.Context, time.Duration) {
	switch {
	case r.Linger == request.AfterWork: // in a shutdown, ctx has already ended
		return context.WithoutCancel(ctx), min(r.interval(), unwatched)
	case r.Op == protocol.Release, r.Awaited(): // some clients would drop the command at the deadline
		return withDeadline{ctx, r.deadline}, r.interval()
	}
	return ctx, r.interval()
}

// unwatched is how long a release after the work waits before it looks at its context. In that time, the client writes the
// command even to a silent server, so the release takes effect although the program exits.
const unwatched = 50 * time.Millisecond

// pace returns the time between two steps while the node is silent.
func (r *nodeRequest) pace() time.Duration {
	return max(r.interval()/stepsPerInterval, time.Millisecond)
}

// spacing returns the time between two probes for req that no idle connection calls for.
func (n *Node) spacing(req *nodeRequest) time.Duration {
	skipped := req.Hard && !n.Only                                                      // until a probe has an answer
	savesLock := req.KeepsLock() && n.Condition(time.Now(), req.Expiry) != Unresponsive // otherwise the key has expired
	if skipped || savesLock {
		return max(2*req.interval(), minSpacing)
	}
	return usualSpacing
}

// poolFor returns the pool that serves req.
func (n *Node) poolFor(req *nodeRequest) pool.Pool {
	if req.Via != nil {
		return req.Via
	}
	return n.Pool
}

// watch returns the context that records which values the client reads for req.
func (n *Node) watch(ctx context.Context, req *nodeRequest) context.Context {
	if req.Linger == request.AfterWork { // the acquire of the same call has shown these values
		return ctx
	}
	return n.Keys.Watch(ctx)
}

// waitToSend waits until req may be sent, and deducts the time since start from its limit. It returns the present time and
// the result of [Node.begin].
func (n *Node) waitToSend(ctx context.Context, req *nodeRequest, start time.Time) (now time.Time, underWay int, err error) {
	for now = start; ; now = time.Now() {
		left := req.QuorumTimeout
		if now != start { // the request has waited
			limit := req.limit()
			left = limit - now.Sub(start)
			if left <= 0 {
				return now, 0, protocol.NotSent(protocol.NoAnswer(limit))
			}
		}
		underWay, ready := n.begin(now, req)
		if ready == nil {
			req.SetQuorumTimeout(left)
			return now, underWay, nil
		}
		if req.Barrier == nil {
			n.probe(ctx, req, needed)
		}
		select {
		case <-ready:
			req.ClearBarrier()
		case <-time.After(min(req.pace(), left)):
		case <-ctx.Done():
			return now, 0, protocol.NotSent(ctx.Err())
		}
	}
}

// sendUnhedged sends a request with a hard limit, which is never hedged.
func (n *Node) sendUnhedged(ctx context.Context, req *nodeRequest, start time.Time) (protocol.Answer, error) {
	ctx, lingerer := n.linger(ctx, req)
	defer lingerer.Stop()
	a, err := n.askWhenFree(ctx, n.poolFor(req), req.Original(req.Limits.Timeout), nil)
	n.measure(start, err)
	return a, err
}

// mustMakeRoom reports whether the first attempt of req must soon give up its connection, so that probes have room.
func (n *Node) mustMakeRoom(req *nodeRequest, underWay int) bool {
	if !n.poolSize.crowded(req.Op, underWay) || req.Single() || !req.Caller.Needs() {
		return false
	}
	return req.Op != protocol.Extend || !n.queues(underWay) // a waiting extension would only lose its place
}

// queues reports whether a new command will probably wait in the client's queue. In a peak, a connection is idle for a moment
// after each answer, so slow answers count too.
func (n *Node) queues(underWay int) bool { return n.idle(underWay) == 0 || n.Latency() > queuedLatency }

// measure records the answer and the latency if a request that was sent at the given time has succeeded.
func (n *Node) measure(sent time.Time, err error) {
	if err == nil {
		took := int64(time.Since(sent))
		n.answered.Add(1)
		n.took.Store(took)
		faded := n.slowest.Load() / slowestFades * (slowestFades - 1)
		n.slowest.Store(max(took, faded))
	}
}

// A withDeadline replaces the deadline of a context. The zero time means no deadline.
type withDeadline struct {
	context.Context
	deadline time.Time
}

func (c withDeadline) Deadline() (time.Time, bool) { return c.deadline, !c.deadline.IsZero() }
