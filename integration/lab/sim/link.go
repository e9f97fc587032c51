package sim

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// A link is the [pool.Pool] that a client uses for one node.
type link struct {
	world  *world
	client *client
	node   int
	redis  *protocol.Redis

	connections *connectionPool // nil if the client can open any number of connections

	// The following fields are guarded by the world's mu.
	sentRequests  map[requestKind]uint64
	pending       int    // how many requests are under way
	detours       int    // how many of them are probes or copies of an unanswered request
	subscriptions uint64 // the number of subscriptions and test notifications so far
	awaited       []*awaitedRequest
	sightings     []sighting               // in the order of their arrival
	onlyLooked    map[string]time.Duration // by value: the latest round in which the server has not run the acquire

	dead          int           // how many idle connections are dead
	everDead      int           // how many idle connections have died so far
	lastSwallowed time.Duration // when a request last took a dead connection
	lastBeat      time.Duration // when the heartbeat last sent a request
	lastEnded     time.Duration // when a request last ended
	lastReleased  time.Duration // when the node last answered a release; 0 if it never has
	gaveUp        time.Duration // when a request last failed after more than the node timeout; 0 if none has
	slowest       time.Duration // the longest time that the node has taken to answer a request
}

// A requestKind identifies requests with the same content. A link numbers these requests, so that each of them gets its
// own random delays and faults.
type requestKind struct {
	op           protocol.Op
	value        string
	plainRelease bool // see requestKey
	probe, copy  bool
	beat         bool
}

var (
	_ protocol.Bounded  = (*link)(nil)
	_ protocol.Idler    = (*link)(nil)
	_ protocol.Listener = (*link)(nil)
)

// Bounded implements [protocol.Bounded].
func (l *link) Bounded() bool { return l.client.spec.driver == bounded }

// Ask implements [pool.Pool].
func (l *link) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	w, c := l.world, l.client
	issued := w.now() // before any pause of the client
	if !req.FirstSent.IsZero() {
		issued = req.FirstSent.Sub(w.start)
	}
	round := l.roundOf(req)
	if c.spec.withoutQueues {
		req.Wait, req.Again, req.HandOver, req.Permits = false, false, false, nil
		req.Pass = nil
	}
	w.judge.checkCaller(ctx, l, req)
	w.judge.checkStandInRequest(l, req, issued)
	key := l.requestKey(withReproducibleValue(req))
	w.judge.recordCopy(l, req)
	c.maybePause(key, 1)
	w.mu.Lock()
	l.countRequest(req, 1)
	asked := w.now()
	w.judge.requestSent(l, req, round, asked)
	awaitedDone := w.judge.awaitedSent(ctx, l, req)
	if w.log != nil {
		w.logEvent(asked, c.name, "%s %s → %d", requestText(req), req.Value, l.node)
	}
	w.mu.Unlock()
	request := &requestContext{Context: ctx, key: key}
	if req.Op == protocol.Acquire {
		request.acquires = req.Value
	}
	a, err := l.redis.Ask(request, req)
	c.maybePause(key, 2)
	w.mu.Lock()
	defer w.mu.Unlock()
	l.countRequest(req, -1)
	awaitedDone(err)
	now := w.now()
	l.lastEnded = now
	if a.State == 0 && a.Server != "" {
		l.onlyLooked[req.Value] = round
	}
	if err == nil {
		l.slowest = max(l.slowest, now-asked)
		if req.Op == protocol.Release {
			l.lastReleased = now
		}
	} else if now-asked > w.s.nodeTimeout(c.id) {
		l.gaveUp = now
	}
	if request.last != nil && request.last.byReplica {
		w.judge.checkReplicaAnswer(l, req, a, err)
	}
	l.recordVote(req, round, a)
	w.judge.recordDoubt(l, request, req, a)
	if !req.Identifies { // no pause depends on what the heartbeat sees
		l.recordSighting(request, req, a, issued, now)
	}
	w.judge.requestDone(l, req, round, asked, now, a, err)
	if w.log != nil {
		w.logEvent(now, c.name, "%s %s ← %d: %s", requestText(req), req.Value, l.node, answerText(a, err))
	}
	return a, err
}

// countRequest records that a request begins (1) or ends (-1). The caller holds the world's mu.
func (l *link) countRequest(req protocol.Request, change int) {
	if l.pending += change; req.Detour {
		l.detours += change
	}
}

// withReproducibleValue returns req with a value that is the same in each replay, if req concerns a reader.
func withReproducibleValue(req protocol.Request) protocol.Request {
	if isReader(req.Value) {
		req.Value = readerOwner(req.Value)
	}
	return req
}

// Listen implements [protocol.Listener].
func (l *link) Listen(ctx context.Context, channel string, up func(), handed func(value string)) error {
	l.world.judge.checkAnyCaller(ctx, l, "Listen")
	return l.redis.Listen(ctx, channel, up, handed)
}

// requestKey returns the number from which the random delays and faults of a request are derived. Plain releases are
// numbered separately from releases that hand the lock to a waiting client. A client can send both at the same moment,
// so a shared numbering would differ between replays. The same applies to probes, to copies of a request, and to
// the heartbeat. Its equal requests of one moment share a number, because nothing tells their goroutines apart.
func (l *link) requestKey(req protocol.Request) uint64 {
	w := l.world
	w.mu.Lock()
	defer w.mu.Unlock()
	kind := requestKind{req.Op, req.Value, req.Op == protocol.Release && !req.HandOver && !req.Again && !l.client.spec.withoutQueues, isProbe(req), !req.FirstSent.IsZero(), req.Identifies}
	if !kind.beat || w.now() != l.lastBeat || l.sentRequests[kind] == 0 {
		l.sentRequests[kind]++
	}
	if kind.beat {
		l.lastBeat = w.now()
	}
	op := uint64(req.Op)
	if kind.plainRelease {
		op |= 1 << 8
	}
	if kind.probe {
		op |= 1 << 9
	}
	if kind.copy {
		op |= 1 << 10
	}
	if kind.beat {
		op |= 1 << 11
	}
	from := mix(w.s.seed, uint64(l.client.id)<<8|uint64(l.node))
	return mix(mixString(from, l.client.networkKey(req.Value)), op<<32|l.sentRequests[kind])
}

func requestText(req protocol.Request) string {
	switch {
	case isProbe(req):
		return "probe"
	case req.Identifies:
		return "heartbeat"
	case !req.FirstSent.IsZero():
		return "repeated " + req.Op.String()
	}
	return req.Op.String()
}

func answerText(a protocol.Answer, err error) string {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return "context ended" // a deadline and a cancellation can coincide, and their order differs between replays
	}
	if err != nil {
		return err.Error()
	}
	if a.State == 0 && a.Server != "" {
		return "only looked at " + a.Server
	}
	return a.State.String()
}

// Do implements [protocol.Commander].
func (l *link) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	if l.stoppedBy(ctx) {
		return nil, false, protocol.NotSent(ctx.Err())
	}
	start := l.world.now()
	r := l.receive(ctx, l.send(ctx, timeout, args, start))
	left := timeout - (l.world.now() - start)
	if !l.client.spec.resends || !errors.Is(r.err, pool.ErrClosed) || r.err == errReadOnly || left <= 0 {
		return r.reply, false, r.err
	}
	if _, overtaken := scope.Overtaken(ctx); overtaken && l.stoppedBy(ctx) {
		return r.reply, false, r.err
	}
	r = l.receive(ctx, l.send(ctx, left, args, start))
	return r.reply, true, r.err
}

// stoppedBy reports whether ctx has ended, and the driver notices that.
func (l *link) stoppedBy(ctx context.Context) bool {
	return l.client.spec.driver != ignoresTimeouts && ctx.Err() != nil
}

// receive returns the result of m. If ctx ends first, receive usually returns the error of ctx.
func (l *link) receive(ctx context.Context, m *message) result {
	done := ctx.Done()
	if m.ignoresTimeout || done == nil {
		return <-m.reply
	}
	select {
	case r := <-m.reply:
		return r
	case <-done:
		if scope.IsAwaited(ctx) {
			l.world.stopQueuing(m)
			return <-m.reply
		}
		if wait, _ := scope.Overtaken(ctx); wait > 0 {
			l.world.stopQueuing(m)
		}
		if r, ok := scope.AwaitReply(ctx, m.reply); ok {
			return r
		}
		r := l.world.abandon(m, ctx.Err())
		time.Sleep(1 + jitter(m.key)) // so that the request does not end at the same moment as the call
		return r
	}
}

// usualIdle is the number of idle connections of a link without a connectionPool, unless a fault has dropped more.
const usualIdle = 2

// Idle implements [protocol.Commander] and [protocol.Idler].
func (l *link) Idle() int {
	l.world.mu.Lock()
	defer l.world.mu.Unlock()
	if l.connections != nil {
		return l.connections.idle
	}
	return max(usualIdle, l.dead)
}

// send sends a command to the node. The driver has received the command at the time issued.
func (l *link) send(ctx context.Context, timeout time.Duration, args []any, issued time.Duration) *message {
	w, c := l.world, l.client
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	m := &message{key: l.messageKey(ctx), client: c, node: l.node, args: args, timeout: timeout, reply: make(chan result, 1), ignoresTimeout: c.spec.driver == ignoresTimeouts}
	if r, ok := ctx.Value(requestContextKey{}).(*requestContext); ok {
		r.last = m
		r.messages = append(r.messages, m)
		m.acquires, m.issued = r.acquires, issued
	}
	switch {
	case c.killed:
		m.reply <- result{err: protocol.NotSent(errKilled)}
		m.done = true
		return m
	case l.connections != nil:
		m.stage = unsent
		if limit, ok := scope.QueueLimit(ctx); ok {
			w.push(event{at: now + limit + jitter(m.key), key: m.key, kind: queueLimitPasses, msg: m})
		}
		w.push(event{at: now + 1 + jitter(m.key), key: m.key, kind: connectionWanted, msg: m})
	case l.dead > 0: // requests of the same moment must take the connections in the same order in each replay
		w.push(event{at: now + 1 + jitter(m.key), key: m.key, kind: requestLeaves, msg: m})
	default:
		w.transmit(m, now)
	}
	w.inFlight[l.node] = append(w.inFlight[l.node], m)
	if timeout > 0 && !m.ignoresTimeout {
		late := time.Duration(uniform(m.key, 4) * float64(50*time.Microsecond)) // timers fire a little late
		w.push(event{at: now + timeout + late, key: m.key, kind: requestTimesOut, msg: m})
	}
	w.resetTimer()
	return m
}
