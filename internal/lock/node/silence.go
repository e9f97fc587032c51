package node

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

const (
	// A silence is forgotten if no call has tried to use the server for a node timeout plus silenceLasts.
	silenceLasts = time.Second

	// A server is slow if it has answered none of minAsked requests, and has been silent for unusually long. This means
	// longer than minSlow, and longer than slowFactor times the duration of its latest answer.
	minAsked   = 8
	minSlow    = 5 * time.Millisecond
	slowFactor = 8

	// If an unresponsive server has answered none of maxUnanswered requests, further acquires wait. Each of them could
	// leave a connection, a goroutine and a pending release behind. The limit is high, because the silence might come from
	// only one of the servers behind a proxy. It is maxBlocked if the requests might never return.
	maxUnanswered = 64
	maxBlocked    = 16
)

// A silence is the state of a server's health.
type silence struct {
	since    time.Time // when the first request after the latest answer was sent; zero if the server answers
	requests int       // how many requests were sent since then
	sent     time.Time // when the latest request or probe was sent
	wanted   time.Time // when a call last tried to use the server
}

// length returns how long the server has been silent. The second argument is the node timeout of the caller.
func (s *silence) length(now time.Time, timeout time.Duration) time.Duration {
	if s.since.IsZero() || s.outdated(now, timeout) {
		return 0
	}
	return now.Sub(s.since)
}

// outdated reports whether the server may have recovered unnoticed.
func (s *silence) outdated(now time.Time, timeout time.Duration) bool {
	return now.Sub(s.wanted)-silenceLasts > timeout
}

// A Condition tells how a call should treat a node.
type Condition uint8

const (
	Answering    Condition = iota
	Slow                   // several requests wait unusually long
	Unresponsive           // the node has been silent for longer than a request may take
)

// Condition returns the condition of the server for a caller with the given node timeout.
func (s *Server) Condition(now time.Time, timeout time.Duration) Condition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.condition(now, timeout)
}

// condition implements Condition. The caller holds mu.
func (s *Server) condition(now time.Time, timeout time.Duration) Condition {
	switch length := s.silence.length(now, timeout); {
	case length > 0 && length >= s.usualTimeout(timeout):
		return Unresponsive
	case s.silence.requests >= minAsked && length > max(minSlow, slowFactor*s.Latency()):
		return Slow
	}
	return Answering
}

// Latency returns the duration of the server's latest answer.
func (s *Server) Latency() time.Duration { return time.Duration(s.took.Load()) }

// usualTimeout returns the given timeout, or a longer one if the server's latest answer was slow. Without that, a slow
// server would never confirm a request for which no call waits.
func (s *Server) usualTimeout(timeout time.Duration) time.Duration {
	return max(timeout, min(2*s.Latency(), UsualQuorumTimeout))
}

// begin records that req is about to be sent, and returns the number of requests that are then under way. If req must
// wait instead, for a barrier or for the end of a silence, begin returns a channel that is closed after that wait.
func (n *Node) begin(now time.Time, req *nodeRequest) (underWay int, ready <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if req.Barrier != nil {
		n.silence.sent, n.silence.wanted = now, now // so that further calls keep skipping a hung minority
		return 0, req.Barrier
	}
	if n.mustWait(now, req) {
		return 0, n.silenceEnds()
	}
	if n.silence.length(now, req.Limits.Timeout) == 0 && !n.silence.since.Equal(now) {
		n.silence = silence{since: now}
	}
	n.silence.requests++
	n.silence.sent, n.silence.wanted = now, now
	n.underWay++
	return n.underWay, nil
}

// mustWait reports whether req would add to the work that a hung server leaves behind. One new call in each node timeout
// still sends its acquire, so that calls succeed soon after a partition. The caller holds mu.
func (n *Node) mustWait(now time.Time, req *nodeRequest) bool {
	tooMany := n.silence.requests >= maxUnanswered && now.Sub(n.silence.sent) < req.Limits.Timeout
	blocked := n.silence.requests >= maxBlocked && n.clogged(&req.Spec)
	return req.Op == protocol.Acquire && (tooMany || blocked || n.redundant(req)) && n.holdsBack(now, req.Limits.Timeout)
}

// redundant reports whether req is one more try of a call while the client still waits for an abandoned try. Each such try
// would leave another connection in the pool, although the probes already look for a working one.
func (n *Node) redundant(req *nodeRequest) bool {
	inBetween := req.Resumes && req.Retries
	return inBetween && !req.Hard && n.traits.Late != nil && n.traits.Late.MayAcquireAny()
}

// clogged reports whether many requests like req might block in the pool for a long time. The caller holds mu.
func (n *Node) clogged(req *request.Spec) bool {
	return (!n.Bounded || req.Awaited()) && n.underWay >= minAsked
}

// holdsBack reports whether requests that can wait should do so until the server answers a probe. The caller holds mu.
func (n *Node) holdsBack(now time.Time, timeout time.Duration) bool {
	return !n.traits.Spreads && n.condition(now, timeout) == Unresponsive
}

// silenceEnds returns a channel that is closed when the present silence ends. The caller holds mu.
func (s *Server) silenceEnds() <-chan struct{} {
	if s.answers == nil {
		s.answers = make(chan struct{})
	}
	return s.answers
}

// end records the result of a request that begin has counted at the time sent. It reports whether the server needs a probe,
// because it is silent and other requests are unlikely to change that.
func (s *Server) end(sent time.Time, err error, timeout time.Duration) (needsProbe bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.underWay--
	s.hear(sent, err)
	if s.silence.since.IsZero() {
		return false
	}
	return s.underWay == 0 || s.condition(time.Now(), timeout) == Unresponsive
}

// hear ends the silence unless err means that the caller has stopped waiting. A server that refuses a request or a
// connection is failing, but is not silent. The caller holds mu.
func (s *Server) hear(sent time.Time, err error) {
	if request.Unanswered(err) || errors.Is(err, context.Canceled) {
		return
	}
	s.recordSlowFailure(sent, err)
	if errors.Is(err, syscall.ECONNREFUSED) {
		s.down = time.Now()
	}
	s.silence.since, s.silence.requests = time.Time{}, 0
	if s.answers != nil {
		close(s.answers)
		s.answers = nil
	}
}

// want keeps the silence from being forgotten, and returns the number of requests under way.
func (s *Server) want(now time.Time) (underWay int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silence.wanted = now
	return s.underWay
}

// recordProbe records that a probe is sent.
func (s *Server) recordProbe(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silence.sent = now
}

// Unavailable is called before req is sent if the quorum can do without the node. It returns an error that matches
// [pool.ErrNotSent] if the node is unresponsive, or if req is a try and the node fails slowly. If only a probe can show that the node
// has recovered, it asks for one.
func (n *Node) Unavailable(ctx context.Context, req *request.Spec) error {
	n.mu.Lock()
	now := time.Now()
	condition, state, clogged := n.condition(now, req.Limits.Timeout), n.silence, n.clogged(req)
	n.mu.Unlock()
	var reason error
	switch {
	case condition == Unresponsive:
		reason = message.Errorf("%w: the node is asked again after it has answered a probe", noAnswerFor(now.Sub(state.since)))
	case req.IsTry():
		reason = n.SlowFailure()
	}
	if reason == nil {
		return nil
	}
	skipped := &nodeRequest{Spec: req.Hardened()}
	if !clogged && now.Sub(state.sent) > n.spacing(skipped)+skipped.pace() { // a partition may have ended since then
		return nil
	}
	n.probe(ctx, skipped, spare)
	return protocol.NotSent(reason)
}

// explain adds what is known about the server to err, with which req has failed. The request began at start, with the given
// node timeout.
func (n *Node) explain(ctx context.Context, req *nodeRequest, start time.Time, timeout time.Duration, err error) error {
	if end, ok := ctx.Deadline(); ok && !time.Now().Before(end) {
		<-ctx.Done() // the pool has its own timer for this deadline
	}
	switch {
	case ctx.Err() == nil:
	case errors.Is(err, ctx.Err()):
		return n.Silent(start, timeout, err)
	case req.Linger != 0 && request.Unanswered(err): // a timeout has passed while the request lingered
		return n.Silent(start, timeout, because(err, ctx.Err()))
	}
	return n.withObstacle(err)
}

// Silent returns the error of a request that began at the given time, and whose context has ended with err. The result also
// matches [pool.ErrNoAnswer] if the client cannot connect, or if the request or the server has had no answer for a node
// timeout. Otherwise, the result is err.
func (n *Node) Silent(start time.Time, timeout time.Duration, err error) error {
	n.mu.Lock()
	now := time.Now()
	length := max(now.Sub(start), n.silence.length(now, timeout))
	n.mu.Unlock()
	if length < timeout && n.obstacle() == nil {
		return err
	}
	return &silentError{n.withObstacle(noAnswerFor(length)), err}
}

// obstacle returns why the client cannot connect, or nil.
func (n *Node) obstacle() error {
	if n.traits.Obstacle == nil {
		return nil
	}
	return n.traits.Obstacle()
}

// withObstacle adds to a timeout why the client cannot connect, if that is known.
func (n *Node) withObstacle(err error) error {
	if !errors.Is(err, pool.ErrNoAnswer) {
		return err
	}
	if obstacle := n.obstacle(); obstacle != nil {
		return &silentError{message.Errorf("%w: %v", err, obstacle), obstacle}
	}
	return err
}

func noAnswerFor(length time.Duration) error {
	return message.Errorf("%w for %v", pool.ErrNoAnswer, length.Round(time.Millisecond))
}

// A silentError has the text of its first error, and matches both.
type silentError struct{ noAnswer, reason error }

func (e *silentError) Error() string               { return e.noAnswer.Error() }
func (e *silentError) Word(s message.Style) string { return s.Error(e.noAnswer) }
func (e *silentError) Unwrap() []error             { return []error{e.noAnswer, e.reason} }
