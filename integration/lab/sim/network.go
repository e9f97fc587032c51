package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A message is a command that a client sends to a node, together with the reply. Every command uses its own connection,
// so commands can arrive in any order.
type message struct {
	key            uint64 // determines the delays and faults of the message
	client         *client
	node           int
	args           []any
	reply          chan result   // buffered, because the client may have stopped waiting
	timeout        time.Duration // how long the client waits for the reply
	done           bool          // the client has received a reply, or has stopped waiting
	ignoresTimeout bool          // the driver waits for the reply forever
	byReplica      bool          // a replica has served the command

	acquires string        // the value, if the command belongs to an acquire
	issued   time.Duration // when the driver has received the command

	servedBy *identity // nil until a server has run the command
	servedAt time.Duration

	stage       stage
	connectedAt time.Duration // when the message reached the stage "connected"
}

func (m *message) link() *link { return m.client.links[m.node] }

type result struct {
	reply any
	err   error
}

// An event is something that happens in the world at a given time.
type event struct {
	at                time.Duration
	key               uint64 // determines the order of events that happen at the same time
	kind              eventKind
	msg               *message
	reply             result
	fault             *fault
	subscription      *subscription
	subscriptionEvent subscriptionEvent
}

type eventKind uint8

const (
	requestArrives           eventKind = iota // a request reaches its node
	requestLeaves                             // a request takes one of the client's connections
	replyArrives                              // a reply reaches its client
	requestTimesOut                           // the timeout of a request has passed
	faultBegins                               // a fault begins
	subscriptionArrives                       // a request to subscribe reaches its node
	subscriptionEventArrives                  // an event of a subscription reaches its client
	faultEnds                                 // a fault ends
	connectionWanted                          // a request asks a connectionPool for a connection
	connectionFreed                           // a request returns its connection to a connectionPool
	queueLimitPasses
)

// latency returns how long a message is in transit. The leg argument is 1 for the trip to the node, and 2 for the trip
// back to the client.
func (w *world) latency(m *message, now time.Duration, leg uint64) time.Duration {
	base := w.s.latencies[m.client.id][m.node]
	d := base + time.Duration(uniform(m.key, leg)*float64(base)*0.3)
	for i := range w.s.faults {
		f := &w.s.faults[i]
		if f.kind == slow && f.affects(m.node) && w.isActive(f, now) && f.hits(m) {
			d += time.Duration(uniform(m.key, 1000*leg+uint64(f.part)) * float64(f.extent))
			w.countFault(slow)
		}
		if f.kind == slowServer && leg == 1+uint64(f.part%2) && f.affects(m.node) && w.isActive(f, now) { // before or after the command runs
			d += f.extent
			w.countFault(slowServer)
		}
	}
	return d
}

// affected reports whether a fault of the given kind affects a message.
func (w *world) affected(k faultKind, m *message, now time.Duration) bool {
	for i := range w.s.faults {
		f := &w.s.faults[i]
		if f.kind == k && w.isActive(f, now) && f.affects(m.node) && (k != partition || f.client < 0 || f.client == m.client.id) &&
			f.hits(m) {
			w.countFault(k)
			return true
		}
	}
	return false
}

// hits reports whether m is in the share fault.chance of all messages.
func (f *fault) hits(m *message) bool {
	return f.chance == 0 || uniform(m.key, 100+uint64(f.part)) < f.chance
}

// isActive reports whether a fault is active at the given time. After world.heal, no fault is active.
func (w *world) isActive(f *fault, now time.Duration) bool { return f.activeAt(now) && !w.healed }

// loseMessage records that m will not get a reply. If the client still waits when all faults are over, world.heal
// closes the connection.
func (w *world) loseMessage(m *message) { w.lostMessages = append(w.lostMessages, m) }

// transmit sends a request over a working connection.
func (w *world) transmit(m *message, now time.Duration) {
	w.judge.commandLeaves(m, now)
	latency := w.latency(m, now, 1)
	switch {
	case w.down[m.node]:
		w.push(event{at: now + 2*latency, key: m.key, kind: replyArrives, msg: m, reply: result{err: protocol.NotSent(errRefused)}})
	case w.affected(partition, m, now), w.affected(loseRequests, m, now):
		w.loseMessage(m)
	default:
		w.push(event{at: now + latency, key: m.key, kind: requestArrives, msg: m})
	}
}

// receive handles a request that reaches its node.
func (w *world) receive(m *message, now time.Duration) {
	switch {
	case w.down[m.node]:
		w.sendReply(m, result{err: pool.ErrClosed}, now)
	case w.hung[m.node] > 0:
		w.heldRequests[m.node] = append(w.heldRequests[m.node], m)
	default:
		w.serve(m, now)
	}
}

// serve lets the node run the command of a request, and sends the reply.
func (w *world) serve(m *message, now time.Duration) {
	if w.affected(refuseCommands, m, now) {
		refusals := [...]string{"LOADING Redis is loading the dataset in memory", "BUSY Redis is busy running a script.", "READONLY You can't write against a read only replica.", "MASTERDOWN Link with MASTER is down"}
		w.sendReply(m, result{err: &pool.ServerError{Message: refusals[m.key%4]}}, now)
		return
	}
	if keys, _ := m.args[min(2, len(m.args)-1)].(int64); keys > 1 && w.affected(refuseHelpers, m, now) {
		refusals := [...]string{"TRYAGAIN Multiple keys request during rehashing of slot", "CROSSSLOT Keys in request don't hash to the same slot", "NOPERM No permissions to access a key"}
		w.sendReply(m, result{err: &pool.ServerError{Message: refusals[m.key%3]}}, now)
		return
	}
	s := w.serverFor(m, now)
	earlier := len(s.changes)
	reply, err := s.do(now, m.args)
	for i := earlier; i < len(s.changes); i++ {
		s.changes[i].acquired = s.changes[i].value == m.acquires
		s.changes[i].by = s.incarnation.identity
	}
	m.byReplica = s.replica
	m.servedBy, m.servedAt = s.incarnation.identity, now
	if w.log != nil && s != w.servers[m.node] {
		w.logEvent(now, nodeName(m.node), "old master: %s: %s", m, result{reply, err})
	} else if w.log != nil {
		w.logEvent(now, nodeName(m.node), "%s: %s", m, result{reply, err})
	}
	switch {
	case w.affected(closeConnections, m, now):
		// The client notices the closed connection at once, or after a while.
		w.sendReply(m, result{err: pool.ErrClosed}, now+time.Duration(uniform(m.key, 5)*uniform(m.key, 6)*float64(m.timeout)))
	case w.affected(partition, m, now), w.affected(loseReplies, m, now):
		w.loseMessage(m)
	default:
		w.sendReply(m, result{reply, err}, now)
	}
}

// sendReply sends a reply to the client of m.
func (w *world) sendReply(m *message, r result, now time.Duration) {
	w.push(event{at: now + w.latency(m, now, 2), key: m.key, kind: replyArrives, msg: m, reply: r})
}

// deliver hands a reply to the client of m, unless the client has stopped waiting.
func (w *world) deliver(m *message, r result) {
	if m.done {
		return
	}
	m.done = true
	w.delivered++
	m.reply <- w.leavePool(m, r)
}

// abandon records that the context of m has ended with err, and returns the result that the driver reports. The caller
// must not hold the world's mu.
func (w *world) abandon(m *message, err error) result {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.done {
		return result{err: err}
	}
	m.done = true
	defer w.resetTimer()
	return w.leavePool(m, result{err: err})
}

// failRequests closes the connections of a node that goes down, so that all requests on them fail.
func (w *world) failRequests(node int, now time.Duration) {
	var waiting []*message
	for _, m := range w.inFlight[node] {
		switch {
		case m.done:
		case m.stage == unsent:
			waiting = append(waiting, m)
		default:
			w.sendReply(m, result{err: pool.ErrClosed}, now)
		}
	}
	w.inFlight[node], w.heldRequests[node] = waiting, nil
}

// push adds an event to the heap. The caller must call resetTimer afterwards.
func (w *world) push(e event) {
	h := append(w.events, e)
	i := len(h) - 1
	for i > 0 {
		parent := (i - 1) / 2
		if !h[i].before(&h[parent]) {
			break
		}
		h[i], h[parent] = h[parent], h[i]
		i = parent
	}
	w.events = h
}

// pop removes the next event from the heap, and returns it.
func (w *world) pop() event {
	h := w.events
	next := h[0]
	last := len(h) - 1
	h[0] = h[last]
	h[last] = event{}
	h = h[:last]
	for i := 0; ; {
		child := 2*i + 1
		if child+1 < last && h[child+1].before(&h[child]) {
			child++
		}
		if child >= last || !h[child].before(&h[i]) {
			break
		}
		h[i], h[child] = h[child], h[i]
		i = child
	}
	w.events = h
	return next
}

func (e *event) before(other *event) bool {
	switch {
	case e.at != other.at:
		return e.at < other.at
	case e.key != other.key:
		return e.key < other.key
	}
	return e.kind < other.kind
}

// resetTimer sets the timer to the time of the next event. It skips the timeouts of requests that are already done.
func (w *world) resetTimer() {
	for len(w.events) > 0 && w.events[0].kind == requestTimesOut && w.events[0].msg.done {
		w.pop()
	}
	if len(w.events) == 0 || w.events[0].at == w.next || w.done {
		return
	}
	w.next = w.events[0].at
	w.timer.Reset(w.next - w.now())
}

// tick handles all events that are due.
func (w *world) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	w.next = -1
	for len(w.events) > 0 && w.events[0].at <= now {
		e := w.pop()
		switch e.kind {
		case requestLeaves:
			w.takeConnection(e.msg, now)
		case connectionWanted:
			w.requestConnection(e.msg, now)
		case queueLimitPasses:
			w.leaveQueue(e.msg)
		case connectionFreed:
			w.freeConnection(e.msg, e.reply, now)
		case requestArrives:
			w.receive(e.msg, now)
		case replyArrives:
			w.deliver(e.msg, e.reply)
		case requestTimesOut:
			w.deliver(e.msg, result{err: protocol.NoAnswer(e.msg.timeout)})
		case faultBegins:
			w.beginFault(e.fault, now)
		case faultEnds:
			w.endFault(e.fault, now)
		case subscriptionArrives:
			w.subscribe(e.subscription, now)
		case subscriptionEventArrives:
			e.subscription.events <- e.subscriptionEvent
		}
	}
	w.resetTimer()
}

// String returns the command. If the command runs a script, String shows the name of the script, not its text or hash.
func (m *message) String() string {
	args := slices.Clone(m.args)
	if script := scriptOf(args); script >= 0 {
		args[1] = scriptNames[script]
	}
	return strings.Trim(fmt.Sprint(args), "[]")
}

func (r result) String() string {
	switch {
	case r.err != nil:
		return r.err.Error()
	case r.reply == nil:
		return "nil"
	}
	return fmt.Sprint(r.reply)
}
