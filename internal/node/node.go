// Package node sends requests to one lock server. It records whether the server answers, and retries pending releases.
//
// Invariant: every key that a request may have set on the server is eventually released, or expires.
package node

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/shared"
	"github.com/redlatch/redlatch/internal/tasks"
	"github.com/redlatch/redlatch/pool"
)

const (
	// A node stops counting as unresponsive once no call has tried to use it for the duration unresponsiveTTL. The next
	// call sends a request to it, as to any other node.
	unresponsiveTTL = time.Second

	// A node is slow if at least minAsked requests are under way, and the oldest of them has taken unusually long. This
	// means longer than minSlow, and longer than slowFactor times the average duration of a request.
	minAsked   = 8
	minSlow    = 5 * time.Millisecond
	slowFactor = 8

	// If a Locker has only one node, the node counts as unresponsive after maxOverdue requests in a row have timed out.
	// See also Node.clogged.
	maxOverdue = 16
)

// A Node sends requests to one lock server. All mutexes of a Locker share its Nodes, and all Lockers over one client
// share a [server]. A Node is safe for concurrent use.
//
// A node is unresponsive if it has not answered a request in time. Calls that can do without such a node send no
// requests to it, so no goroutines, connections or keys accumulate. Instead, a single background goroutine checks
// whether the node has recovered. It sends one probe at a time, and retries pending releases. A probe changes nothing
// on the server. The goroutine ends when there is no more work.
//
// A node is slow if several requests wait unusually long for its answers. This detects a hung server before any request
// has timed out. Calls send no requests to a slow node if the other nodes are enough for a quorum.
type Node struct {
	*server
	kind

	pool        pool.Pool
	starter     starter      // the pool, or nil if it is not a starter
	connections int          // see pool.Limited and pool.Sized
	queue       atomic.Int32 // a QueueState

	// Inbox is where the node notifies waiting clients of this process. It is nil until a client waits.
	Inbox atomic.Pointer[Inbox]

	// Scopes records the context values that the pool reads. It may be replaced before the first request.
	Scopes *scope.Keys

	// Borrowed counts the connections that the Locker uses only to serve calls with several locks faster.
	Borrowed atomic.Int64

	health health

	use        use
	background *tasks.Group
}

// A QueueState tells whether a node supports wait queues. A Redis server may forbid the scripts that implement them, so
// the state is unknown until the node has answered a waiting client.
type QueueState int32

const (
	QueueUnknown QueueState = iota
	QueueKept
	QueueMissing
)

// An activeRequest is a request that is under way.
type activeRequest struct {
	node *Node
	ctx  context.Context
	sent time.Time
	req  pool.Request
}

// activeAt returns the request in an element of server.active.
func activeAt(e *list.Element) *activeRequest { return e.Value.(*activeRequest) }

// New returns the Node for p. The flag tells whether this is the Locker's only node. Background work runs in the given
// group.
func New(p pool.Pool, only bool, background *tasks.Group) *Node {
	n := &Node{pool: p, kind: kind{only: only}, Scopes: new(scope.Keys), background: background}
	if b, ok := p.(pool.Bounded); ok {
		n.bounded = b.Bounded()
	}
	if s, ok := p.(starter); ok && n.bounded && s.CanStart() {
		n.starter = s
	}
	if limited, ok := p.(pool.Limited); ok {
		n.connections = limited.Connections()
	}
	if sized, ok := p.(pool.Sized); ok && n.connections == 0 {
		n.connections = sized.PoolSize()
	}
	n.server = servers[n.kind].Of(shared.Client(p))
	return n
}

// Pool returns the pool of the node.
func (n *Node) Pool() pool.Pool { return n.pool }

// Permanent reports whether err means that the node will refuse all further requests like req until the user solves the
// problem. If the node has served this client before, most problems count as temporary, because an administrator may be
// changing permissions or passwords. These problems are always permanent:
//
//   - The client was closed.
//   - The client does not support clusters, but the server belongs to a cluster.
//   - The server forbids scripts, and has never run a script for this client.
//   - The node cannot provide a fencing token or the restart guard, and has never provided it for this client.
func (n *Node) Permanent(req *pool.Request, err error) bool {
	if errors.Is(err, pool.ErrUnsupported) || errors.Is(err, ErrNoVote) {
		return req.Guard > 0 && !n.guarded.Load() || req.Fenced && !n.fenced.Load()
	}
	if _, permanent := pool.Remedy(err); !permanent {
		return false
	}
	return !n.served.Load() || errors.Is(err, pool.ErrClientClosed) || refusedWith(err, "moved ") ||
		!n.scripted.Load() && refusedWith(err, "eval")
}

// Bounded reports whether Ask always returns within the timeout of the request.
func (n *Node) Bounded() bool { return n.bounded }

// Queue reports whether the node supports wait queues, as far as this is known.
func (n *Node) Queue() QueueState { return QueueState(n.queue.Load()) }

// Ask sends req and returns the answer, like [pool.Pool.Ask]. If req is an acquire, Ask suspends pending releases of
// the same value, so that they do not delete the new key.
func (n *Node) Ask(ctx context.Context, req Request) (pool.Answer, error) {
	n.address(&req.Request)
	if !n.pending.Load() {
		return n.send(ctx, &req)
	}
	if err := n.admit(ctx, &req); err != nil {
		return pool.Answer{}, err
	}
	if req.Op == pool.Acquire && !n.suspend(req.Request) {
		return pool.Answer{}, ErrReleasing
	}
	a, err := n.send(ctx, &req)
	won := req.Op == pool.Acquire && err == nil && a.State == pool.Yes
	if req.Op == pool.Release || req.Op == pool.Acquire && !won {
		n.resume(ctx, req.Request) // no lock with this value is held now, so its releases are safe to retry
	}
	return a, err
}

// send sends req, and records whether the node supports wait queues.
func (n *Node) send(ctx context.Context, req *Request) (pool.Answer, error) {
	if req.Op == pool.Acquire || req.Permits != nil || req.Guard > 0 {
		ctx = n.Scopes.Watch(ctx)
	}
	a, err := n.observe(ctx, req)
	if err == nil && !n.scripted.Load() {
		n.served.Store(true)
		n.scripted.Store(req.Op != pool.Acquire || req.Explain || req.Wait || req.NeedsFenceOrGuard())
	}
	n.recordTest(&req.Request, a)
	if !n.guarded.Load() && (a.Guarded || errors.Is(err, pool.ErrQuarantined)) {
		n.guarded.Store(true)
	}
	if a.Fence > 0 && !n.fenced.Load() {
		n.fenced.Store(true)
	}
	switch {
	case !req.Wait || err != nil:
	case a.Place != 0:
		n.queue.Store(int32(QueueKept))
	default: // if wait queues have worked on this node before, assume that they will work again
		n.queue.CompareAndSwap(int32(QueueUnknown), int32(QueueMissing))
	}
	return a, err
}

// observe sends req, and records whether the node answers in time.
func (n *Node) observe(ctx context.Context, req *Request) (pool.Answer, error) {
	if n.only && n.bounded { // nothing to record: calls use this node whether it is healthy or not
		return n.await(ctx, req)
	}
	active := n.begin(ctx, &req.Request)
	a, err := n.await(ctx, req)
	n.end(active, err)
	if err == nil && req.Patience > 0 && req.Caller.Needs() {
		n.responds()
	}
	return a, err
}

// begin records that req is being sent, and returns its element of n.active.
func (n *Node) begin(ctx context.Context, req *pool.Request) *list.Element {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.bounded && !n.watched {
		n.watch(req.Timeout)
	}
	return n.active.PushBack(&activeRequest{n, ctx, time.Now(), *req})
}

// watch checks for overdue requests after the given time. It repeats the check as long as requests are under way. All
// requests share one timer, which is not stopped when an answer arrives. The caller holds mu.
func (n *Node) watch(after time.Duration) {
	n.watched = true
	time.AfterFunc(after, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.watched = false
		now := time.Now()
		n.expire(now)
		if n.active.Len() > 0 {
			oldest := activeAt(n.active.Front())
			n.watch(max(0, oldest.req.Timeout-now.Sub(oldest.sent)))
		}
	})
}

// end records the result of a request. The first argument comes from begin.
func (n *Node) end(active *list.Element, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.active.Remove(active) // does nothing if expire has removed the element
	r, now := activeAt(active), time.Now()
	if err == nil {
		n.overdue = 0
		n.latency += (now.Sub(r.sent) - n.latency) / slowFactor
	}
	if Unanswered(err) {
		n.noAnswer(r.ctx, now, r.req)
	}
}

// Condition reports whether the node is unresponsive, and whether it is slow.
func (n *Node) Condition(now time.Time) (unresponsive, slow bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expire(now)
	slow = n.active.Len() >= minAsked && now.Sub(activeAt(n.active.Front()).sent) > max(minSlow, slowFactor*n.latency)
	return !n.unresponsive.IsZero(), slow
}

// expire finds requests whose timeout has passed, and records that the node has not answered them. This is needed
// because some pools keep blocking after the timeout, possibly forever. The caller holds mu.
func (n *Node) expire(now time.Time) {
	if n.bounded {
		return
	}
	for e := n.active.Front(); e != nil; {
		r, next := activeAt(e), e.Next()
		if now.Sub(r.sent) >= r.req.Timeout {
			n.active.Remove(e)
			n.overdue++
			r.node.noAnswer(r.ctx, now, r.req)
		}
		e = next
	}
}

// noAnswer records that the node has not answered req in time. The caller holds mu.
func (n *Node) noAnswer(ctx context.Context, now time.Time, req pool.Request) {
	n.wanted, n.use.wanted = now, now
	if !n.unresponsive.IsZero() || n.only && n.overdue < maxOverdue {
		return
	}
	n.unresponsive = now.Add(-req.Timeout)
	n.probe, n.probeCtx = req, context.WithoutCancel(ctx)
	n.probe.Op, n.probe.Permits, n.prober = pool.Check, nil, n
	n.maintain()
}

// Unavailable returns nil if calls are allowed to send requests to the node. Otherwise, it returns the reason, as an
// error that matches [pool.ErrNotSent]. The argument is the node timeout of the caller.
func (n *Node) Unavailable(timeout time.Duration) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	n.expire(now)
	if n.unresponsive.IsZero() {
		return nil
	}
	n.wanted, n.use.wanted = now, now
	n.probe.Timeout = max(n.probe.Timeout, timeout) // a call with a shorter timeout must not keep the node from this caller
	return pool.NotSent(message.Errorf("%w for %v: the node is asked again after it has answered a probe", pool.ErrNoAnswer, now.Sub(n.unresponsive).Round(time.Millisecond)))
}

// step sends the probe or the pending releases that are due, if any. It returns how long to wait before the next step,
// and whether there is a next step.
func (n *Node) step() (wait time.Duration, more bool) {
	n.mu.Lock()
	now := time.Now()
	n.dropExpired(now)
	if !n.unresponsive.IsZero() && len(n.releases) == 0 && now.Sub(n.wanted) > unresponsiveTTL {
		n.unresponsive = time.Time{}
	}
	n.dismissUsers(now)
	if !n.unresponsive.IsZero() {
		probe := n.probe
		probe.Timeout = n.usualTimeout(probe.Timeout)
		prober, ctx := n.prober, n.probeCtx
		n.mu.Unlock()
		return prober.sendProbe(ctx, probe), true
	}
	due, wait := n.takeDue(now)
	if more = len(due) > 0 || wait > 0; !more {
		n.rest(now)
	}
	n.mu.Unlock()
	var senders sync.WaitGroup
	for _, r := range due {
		senders.Go(func() { r.node.retry(r) })
	}
	senders.Wait()
	return wait, more
}

// sendProbe sends the probe, and returns how long to wait before the next one.
func (n *Node) sendProbe(ctx context.Context, probe pool.Request) time.Duration {
	start := time.Now()
	_, err := n.pool.Ask(ctx, probe)
	if Unanswered(err) {
		return minBackoff - time.Since(start) // Ask may have returned early
	}
	n.responds()
	return 0
}

// responds records that the node has answered, so it is not unresponsive.
func (n *Node) responds() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.overdue = 0
	if !n.unresponsive.IsZero() {
		n.unresponsive = time.Time{}
		n.postpone(time.Now())
	}
}
