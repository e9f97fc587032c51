package node

import (
	"context"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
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
	urgency    urgency   // the greatest one of its callers
	idle       int       // how many probes may be under way for the sake of idle connections
	running    int       // the probes under way
	lastSingle time.Time // when the latest single probe was sent
}

// probe sends the probes that are due. They name the lock of req and carry the values of ctx, so that they reach the same
// server as req.
func (n *Node) probe(ctx context.Context, req *nodeRequest, u urgency) {
	now := time.Now()
	underWay := n.want(now)
	p := &n.prober
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Before(p.next) {
		return
	}
	s := p.searchAt(now)
	idle := 0
	if u == needed {
		idle = n.idle(underWay)
		s.widen(idle)
	}
	room := n.poolSize.probes(underWay, s.idle)
	check := req.Probe(n.probeTimeout(req, s.idle, room), u == needed)
	for range s.due(now, idle, room, n.spacing(req)) {
		s.running++
		p.next = now.Add(req.pace())
		n.recordProbe(now)
		go n.sendProbe(context.WithoutCancel(ctx), n.poolFor(req), check, s, now)
	}
}

// hasAnswerSince reports whether a probe that was sent after the given time has an answer.
func (p *prober) hasAnswerSince(t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.answered.After(t)
}

// searchAt returns the present search. It begins a new one after an answer or a long pause. The caller holds mu.
func (p *prober) searchAt(now time.Time) *search {
	if p.search == nil || (p.search.running == 0 && now.Sub(p.next) > UsualQuorumTimeout) {
		p.search = new(search)
	}
	return p.search
}

// widen makes the search try so many idle connections. Only the first call that waits for the server does that.
func (s *search) widen(idle int) {
	if s.urgency == needed {
		return
	}
	s.urgency = needed
	s.idle = s.running + idle
	s.lastSingle = time.Time{} // the call does not wait for the spacing of earlier probes
}

// probeTimeout returns the timeout of a probe for req, if so many idle connections share the given room.
func (n *Node) probeTimeout(req *nodeRequest, idle, room int) time.Duration {
	if idle+1 < room && n.idler != nil { // no connection has to wait for room
		return n.usualTimeout(min(probeLasts, maxSingles*n.spacing(req)))
	}
	limit := n.suspectLimit(req)
	if idle > room { // a native call must have time for the second wave of probes
		limit = min(limit, (UsualQuorumTimeout-req.interval())/2)
	}
	waves := time.Duration(max(1, idle/room))
	return n.usualTimeout(max(limit/waves, req.pace()))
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
func (n *Node) sendProbe(ctx context.Context, via pool.Pool, check protocol.Request, s *search, sent time.Time) {
	before := n.took.Load()
	_, err := via.Ask(n.Keys.Watch(ctx), check)
	if err == nil { // if another answer has overtaken the probe, the latency of that answer stays
		n.took.CompareAndSwap(before, int64(time.Since(sent)))
	}
	n.prober.finish(s, sent, err)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hear(sent, err)
}

// finish records the result of a probe that the search s has sent at the given time.
func (p *prober) finish(s *search, sent time.Time, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.running--
	if (err == nil || request.Refused(err)) && sent.After(p.answered) {
		p.search = nil // the other probes might never return
		p.answered = sent
	}
}

// idle returns the number of the client's idle connections to the server.
func (n *Node) idle(underWay int) int {
	idle := min(minIdle+underWay, maxIdle)
	if n.idler != nil {
		idle = n.idler.Idle()
	}
	if n.poolSize > 0 { // a client with several servers reports the sum
		return min(idle, int(n.poolSize))
	}
	return idle
}

// suspectLimit returns how long req can wait for a suspect connection, and still have time to try another connection.
func (n *Node) suspectLimit(req *nodeRequest) time.Duration {
	limit := n.usualTimeout(UsualQuorumTimeout / 2)
	if !req.Hard {
		limit = min(limit, req.QuorumTimeout/2)
	}
	return max(limit, req.Limits.Timeout)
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
