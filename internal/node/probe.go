package node

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/redlatch/redlatch/pool"
)

const (
	// maxInterval limits the time before the first probe, so that a long node timeout does not use up the Patience.
	maxInterval = 400 * time.Millisecond

	// If a pool does not report its idle connections, their number is assumed to be minIdle plus the number of
	// requests in progress, up to maxIdle.
	minIdle = 16
	maxIdle = 64

	// A client with at most fewConnections might have no connection left for the program if several probes are under way.
	fewConnections = 8

	// connectionPoll is how often a request asks an exhausted pool for a connection.
	connectionPoll = 10 * time.Millisecond
)

// probes limits the requests that look for a working connection while a node is silent. All exchanges of the node share
// these requests, so their number does not grow with the number of calls.
//
// A client dials only when it has no idle connection. Each probe occupies an idle connection, and the probes under way
// double until none is left. From then on, single probes try new connections. A client with few connections receives
// one probe at a time instead, and its idle connections are given only a short time each.
type probes struct {
	mu       sync.Mutex
	running  int       // probes under way that were sent after the latest answer; guarded by mu
	answers  int       // how many probes were answered; guarded by mu
	limit    int       // the most probes that may be under way; guarded by mu
	next     time.Time // when further probes may be sent; guarded by mu
	answered time.Time // when the latest probe that has an answer was sent; guarded by mu
	single   bool      // the client has few connections, and has reported idle ones; guarded by mu
}

// answeredSince reports whether the node has answered a probe that was sent at the given time or later.
func (p *probes) answeredSince(t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.answered.Before(t)
}

// recent reports whether probes are under way, or were sent within the last MaxPatience.
func (p *probes) recent() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.running > 0 || time.Since(p.next) < MaxPatience
}

// askWhenFree passes req to the pool. While the node is being probed, or connections are borrowed, it waits if the client
// has no free connection. The client might otherwise have had one. If a starter has already sent req, the last argument
// completes that attempt.
func (n *Node) askWhenFree(ctx context.Context, req pool.Request, started func(context.Context) (pool.Answer, error)) (a pool.Answer, err error) {
	for ; ; started = nil {
		borrowed := n.Borrowed.Load() > 0
		if started != nil {
			a, err = started(ctx)
		} else {
			a, err = n.pool.Ask(ctx, req)
		}
		if !exhausted(err) || req.Timeout <= connectionPoll || !n.probes.recent() && !borrowed && n.Borrowed.Load() == 0 {
			return a, err
		}
		select {
		case <-ctx.Done():
			return a, err
		case <-time.After(connectionPoll):
			req.Timeout -= connectionPoll
		}
	}
}

// exhausted reports whether a client has refused a request instead of waiting for a connection. Redigo and go-redis use
// the same words for that.
func exhausted(err error) bool {
	return err != nil && errors.Is(err, pool.ErrNotSent) && strings.Contains(err.Error(), "connection pool exhausted")
}

// probe sends the probes that are due. They name the lock of e, so that they reach the same server.
func (e *exchange) probe(now time.Time) {
	n, p := e.node, &e.node.probes
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Before(p.next) {
		return
	}
	idle := min(minIdle+int(n.awaited.Load()), maxIdle)
	if idler, ok := n.pool.(pool.Idler); ok {
		idle = idler.Idle()
	}
	maxNew := int(e.probeTimeout()/e.interval()) + 1 // so many probes on new connections can overlap
	if p.running == 0 {
		p.limit = idle + maxNew
	}
	limit := p.limit
	if n.connections > 0 { // leave about half of the free connections to the program
		limit = min(limit, max(1, (n.connections-int(n.awaited.Load()))/2+1))
	}
	count, delay := min(p.running+1, idle, p.limit-maxNew-p.running), e.pace()
	if count <= 0 {
		count, delay = 1, e.interval()
	}
	req := pool.Request{Op: pool.Check, Name: e.Name, Value: e.Value, Timeout: e.probeTimeout(), Detour: true}
	if p.single = p.single || idle > 0 && n.connections > 0 && n.connections <= fewConnections; p.single {
		if limit = 1; idle > 0 {
			req.Timeout, delay = max(e.pace(), n.usualTimeout(0)), 0
		}
	}
	for range min(count, limit-p.running) {
		p.running, p.next = p.running+1, now.Add(delay)
		go n.tryConnection(context.WithoutCancel(e.ctx), req, now, p.answers)
	}
}

// tryConnection sends a probe. The last arguments are the time and the value of probes.answers when the probe was due.
func (n *Node) tryConnection(ctx context.Context, req pool.Request, sent time.Time, answers int) {
	_, err := n.pool.Ask(ctx, req)
	answered := err == nil || Refused(err)
	if answered {
		n.responds()
	}
	p := &n.probes
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answers == answers {
		p.running--
	}
	if answered && sent.After(p.answered) {
		p.answers, p.running, p.answered = p.answers+1, 0, sent // the other probes might never return
	}
}

// interval returns the time between two probes on new connections.
func (r *Request) interval() time.Duration { return min(r.Timeout, r.Patience, maxInterval) }

// pace returns the time between two steps while the node is silent.
func (e *exchange) pace() time.Duration { return max(e.interval()/4, time.Millisecond) }

// silence returns how long a copy may be unanswered before its connection is suspect.
func (e *exchange) silence() time.Duration {
	return min(e.node.usualTimeout(e.interval()), max(e.interval(), e.Patience/3))
}

// probeTimeout returns how long a suspect connection is given. It leaves time to try another connection.
func (e *exchange) probeTimeout() time.Duration {
	return max(e.Timeout, min(e.Patience/2, e.node.usualTimeout(MaxPatience/2)))
}

// usualTimeout returns the given timeout, or a longer one if the node's latest answer to a request with Patience was
// slow. Without that, a slow node would never confirm a request for which no call waits.
func (n *Node) usualTimeout(timeout time.Duration) time.Duration {
	return max(timeout, min(2*time.Duration(n.took.Load()), MaxPatience))
}
