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
	// probeLasts is the longest timeout of a probe, if the client has enough connections. Most clients close a connection
	// at the timeout, so a stall or a handshake of up to this duration costs no connection.
	probeLasts = 5 * time.Second

	// maxSingles limits the probes under way that do not stand for an idle connection. They are at least minSpacing apart.
	maxSingles = 8
	minSpacing = 200 * time.Millisecond

	// If a pool does not report its idle connections, their number is assumed to be minIdle plus the number of
	// requests under way, up to maxIdle.
	minIdle = 16
	maxIdle = 64

	// A client with at most fewConnections might have no connection left for the program if several probes are under way.
	fewConnections = 8

	// connectionPoll is how often a request asks an exhausted pool for a connection.
	connectionPoll = 10 * time.Millisecond
)

// An urgency tells why a caller wants a probe.
type urgency uint8

const (
	spare  urgency = iota // no call waits, but later calls profit from a working connection
	needed                // a call waits for the server
)

// A prober looks for a working connection while a server is silent. Each caller that notices the silence asks the prober,
// which sends only the probes that are due. A probe changes nothing on the server.
//
// Usually, single probes follow each other. But a client dials only when it has no idle connection, and a gateway may have
// dropped all of them. For a call that waits, the probes therefore double until each idle connection has one.
type prober struct {
	mu       sync.Mutex
	search   *search   // nil after an answer; guarded by mu
	next     time.Time // when further probes may be sent; guarded by mu
	answered time.Time // when the latest probe that has an answer was sent; guarded by mu
}

// A search consists of the probes between two answers. It is guarded by the mu of its prober.
type search struct {
	needed     bool      // a call has waited for the server
	idle       int       // how many probes may be under way for the sake of idle connections
	running    int       // the probes under way
	lastSingle time.Time // when the latest single probe was sent
}

// probe sends the probes that are due. They name the lock of req and carry the values of ctx, so that they reach the same
// server as req.
func (n *Node) probe(ctx context.Context, req *Request, u urgency) {
	now, p := time.Now(), &n.prober
	underWay := n.want(now)
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Before(p.next) {
		return
	}
	if p.search == nil || (p.search.running == 0 && now.Sub(p.next) > MaxPatience) {
		p.search = new(search)
	}
	s, idle := p.search, 0
	if u == needed {
		idle = n.idle(underWay)
	}
	if u == needed && !s.needed {
		s.needed, s.idle, s.lastSingle = true, s.running+idle, time.Time{}
	}
	room := n.room(underWay, s.idle)
	check := pool.Request{Op: pool.Check, Name: req.Name, Value: req.Value, Detour: u == needed}
	check.Timeout = n.usualTimeout(min(probeLasts, maxSingles*req.spacing()))
	if s.idle+1 >= room || n.idler == nil { // the idle connections might have to take turns
		turns := time.Duration(max(1, s.idle/room))
		check.Timeout = n.usualTimeout(max(n.probePatience(req)/turns, req.pace()))
	}
	for range s.due(now, idle, room, req.spacing()) {
		s.running++
		p.next = now.Add(req.pace())
		n.recordProbe(now)
		go n.sendProbe(context.WithoutCancel(ctx), n.poolFor(req), check, s, now)
	}
}

// due returns how many probes to send now, if so many idle connections are left to try. At most room probes may be under
// way. A single probe without an answer is followed by the next one after the given spacing.
func (s *search) due(now time.Time, idle, room int, spacing time.Duration) int {
	switch {
	case s.running >= min(room, s.idle+maxSingles):
		return 0
	case idle > 0 && s.running < s.idle:
		return min(s.running+1, idle, s.idle-s.running, room-s.running)
	case s.running > 0 && now.Sub(s.lastSingle) < spacing:
		return 0
	}
	s.lastSingle = now
	return 1
}

// sendProbe sends a probe of the search s, which was due at the given time.
func (n *Node) sendProbe(ctx context.Context, via pool.Pool, check pool.Request, s *search, sent time.Time) {
	before := n.took.Load()
	_, err := via.Ask(n.Keys.Watch(ctx), check)
	if err == nil { // if another answer has overtaken the probe, the latency of that answer stays
		n.took.CompareAndSwap(before, int64(time.Since(sent)))
	}
	n.prober.finish(s, sent, err)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hear(err)
}

// finish records the result of a probe that the search s has sent at the given time.
func (p *prober) finish(s *search, sent time.Time, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.running--
	if (err == nil || Refused(err)) && sent.After(p.answered) {
		p.search, p.answered = nil, sent // the other probes might never return
	}
}

// idle returns the number of the client's idle connections to the server.
func (n *Node) idle(underWay int) int {
	idle := min(minIdle+underWay, maxIdle)
	if n.idler != nil {
		idle = n.idler.Idle()
	}
	if n.poolSize > 0 { // a client with several servers reports the sum
		return min(idle, n.poolSize)
	}
	return idle
}

// room returns how many probes may be under way. They leave a quarter of the pool to the program. If so many idle
// connections must take turns anyway, they leave about half of the free connections.
func (n *Node) room(underWay, idle int) int {
	switch most := n.poolSize - n.poolSize/4 - underWay; {
	case n.poolSize == 0:
		return 1 << 20
	case n.poolSize <= fewConnections:
		return 1
	case idle+1 < most:
		return most
	}
	return max(n.poolSize-underWay, 0)/2 + 1
}

// probePatience returns how long req can wait for a suspect connection, and still have time to try another connection.
func (n *Node) probePatience(req *Request) time.Duration {
	patience := n.usualTimeout(MaxPatience / 2)
	if req.Patience > 0 {
		patience = min(patience, req.Patience/2)
	}
	return max(patience, req.Timeout)
}

// answeredSince reports whether the server has answered a probe that was sent at the given time or later.
func (p *prober) answeredSince(t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.answered.Before(t)
}

// recent reports whether a probe might still occupy a connection.
func (p *prober) recent() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.next) < probeLasts
}

// askWhenFree passes req to a pool. While the node is being probed, or connections are borrowed, it waits if the client
// has no free connection. The client might otherwise have had one. If a starter has already sent req, the last argument
// completes that attempt.
func (n *Node) askWhenFree(ctx context.Context, via pool.Pool, req pool.Request, started func(context.Context) (pool.Answer, error)) (a pool.Answer, err error) {
	for ; ; started = nil {
		borrowed := n.Borrowed.Load() > 0
		if started != nil {
			a, err = started(ctx)
		} else {
			a, err = via.Ask(ctx, req)
		}
		if !exhausted(err) || req.Timeout <= connectionPoll {
			return a, err
		}
		if !borrowed && n.Borrowed.Load() == 0 && !n.prober.recent() {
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
