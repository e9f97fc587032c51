package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A judge checks the rules in rules.go while a world plays its scenario. Callers of its methods must hold the world's
// mu, unless the comment of the method says otherwise.
type judge struct {
	world      *world
	calls      []history.Call
	tries      map[string]*try // by the value of the key
	killedAt   map[string]time.Duration
	violations []string

	gaveUp          []failedLock
	contextFailures []time.Duration // the end times of failed Lock calls with a deadline or a cancelled context

	functions   []*function
	retained    []history.Hold         // the periods in which WithMinHold must keep a lock locked
	renewed     []history.Hold         // the periods in which renewed Mutexes were valid
	fences      [numLocks][]fencedLock // in the order in which they were granted
	clockTokens [numLocks][]clockToken

	compositeCalls  []*compositeCall          // the calls that have returned
	compositeValues map[string]*compositeCall // the latest call that has generated a value or taken it over
	readers         map[string]*compositeCall // by the owner in their values
	takers          map[string]*compositeCall // the latest call that has begun its work, by the value that it was given
	jobCalls        map[string]*compositeCall // the calls of Once, by the owner in their values
	successes       []success                 // of the job of Once

	retainedKeys map[string]*retainedKey // by the retained value
	retainedAs   map[string]string       // the retained value, by the value of its holder

	acquisitions map[string]*acquisition // by value

	holders    map[holder]*holderRecord
	detached   map[string]bool // the values that a release has given to a successor
	retentions []retention
	memories   []memory

	granted, extended, failed int
	bookings                  bookingCounts
	mostPending               int
	lostLocks, quarantined    int
	standIns, restorations    int
	promptTicks, abandoned    int // ticks that had to run at once, and calls of Once that have given up
	excusedOverlaps           int // how often two clients held a lock at once because of an injected fault
	readerOverlaps            int // how often two readers held a lock at once
	clocksBehind              int // how often a fencing token did not rise because a clock was behind
}

// A failedLock is a failed call of Lock that had made many tries, or that used the option WithNoWait.
type failedLock struct {
	history.Call
	noWait bool
}

// A try is an attempt to acquire a lock. If the attempt succeeds, the try also describes the acquired lock.
type try struct {
	mutex           *mutex
	value           string
	started         time.Duration
	ended           time.Duration // when the attempt failed or the lock was released, or never
	deadline        time.Duration // when the context of the failed call ends; never for other calls, and for earlier tries
	until           time.Duration // when the lock expires according to the client; 0 if it was not acquired
	untilAtCall     time.Duration // when the lock was due to expire at the beginning of the latest call of its holder
	answers         []answer
	extendsSent     []time.Duration // when each request to extend the lock was sent
	rounds          []round         // in the order in which they began
	extendCalled    time.Duration   // when the program last asked for an extension
	extended        time.Duration   // when Extend last returned nil
	doubt           releaseDoubt
	unlocked        bool
	unlockedByOther bool      // a worker other than the owner has called Unlock
	function        *function // the function that runs while the lock is held; nil if there is none

	caller       caller                // the value in the context of the call that made the attempt
	unlockCalls  int                   // how often the program has asked for the release
	unlockCalled time.Duration         // when the program last asked for the release
	acquireLeft  map[int]time.Duration // for each node: see judge.commandLeaves
	releasedOn   quorum.Set            // the nodes that have confirmed this release
	foundOn      quorum.Set            // the nodes on which the value was in the way of its own retained key
	sentTwiceTo  quorum.Set            // the nodes to which the client has sent a second copy of a release
}

// A round is a batch of requests for the lock that a client sends, one to each node.
type round struct {
	key   time.Duration // identifies the round by how long the client had waited before it, or is noQueueKey
	start time.Duration

	booking   uint64        // see protocol.Request.Booking
	grantedAt time.Duration // when the grant of the booking arrived before any later round began, or never
	grantedBy int           // the node that has sent this grant
}

// noQueueKey is the key of a value's first round if that round uses no wait queues. It is less than any other key, although
// a client under overload can state a negative wait.
const noQueueKey = -never

// roundOf returns the identifier (round.key) of the round that a request belongs to.
func (c *client) roundOf(req protocol.Request) time.Duration {
	switch {
	case req.Op != protocol.Acquire:
	case req.Wait:
		return req.Waited
	case c.spec.oneValue:
		return req.CounterTTL - firstMark
	}
	return noQueueKey
}

// manyTries is the number of tries after which one of several competing clients should have acquired the lock.
const manyTries = 6

const never = time.Duration(1<<63 - 1)

// An answer records how a node replied to a client's request.
type answer struct {
	node        int
	op          protocol.Op
	round       time.Duration // the key of the round to which the request belongs
	asked, at   time.Duration
	yes, no     bool
	fence       uint64
	quarantined bool // the restart guard has refused the request
	repeated    bool // the request was a copy of an unanswered one
	created     bool // the answer shows that this request has created the key
}

func newJudge(w *world) *judge {
	return &judge{
		world: w, tries: make(map[string]*try), killedAt: make(map[string]time.Duration),
		compositeValues: make(map[string]*compositeCall), readers: make(map[string]*compositeCall),
		takers:       make(map[string]*compositeCall),
		jobCalls:     make(map[string]*compositeCall),
		retainedKeys: make(map[string]*retainedKey),
		retainedAs:   make(map[string]string),
		acquisitions: make(map[string]*acquisition),
		detached:     make(map[string]bool),
		holders:      make(map[holder]*holderRecord),
	}
}

// report records a violation of a rule. The format and its arguments describe the violation.
func (j *judge) report(rule, format string, args ...any) {
	text := rule + ": " + legible(fmt.Sprintf(format, args...))
	j.violations = append(j.violations, text)
	if j.world.log != nil {
		j.world.logEvent(j.world.now(), "faults", "VIOLATION %s", text)
	}
}

// lockAndReport is like report, for callers that do not hold the world's mu.
func (j *judge) lockAndReport(rule, format string, args ...any) {
	j.world.mu.Lock()
	defer j.world.mu.Unlock()
	j.report(rule, format, args...)
}

// clientKilled records that a client was killed.
func (j *judge) clientKilled(c *client, now time.Duration) { j.killedAt[c.name] = now }

// resultLost records a call whose result the client did not receive, for example because the client was killed. If the
// call was an Unlock, the lock counts as released.
func (j *judge) resultLost(call history.Call) {
	if call.Op == history.Unlock {
		call.OK = false
		j.calls = append(j.calls, call)
	}
}

// tryStarted records that a client has begun a new attempt to acquire a lock. Each attempt begins when the client
// generates a new value for the key.
func (j *judge) tryStarted(m *mutex, value string, now time.Duration) {
	if t := m.try; t != nil && !m.client.spec.shared { // the latest try of a shared Mutex may belong to another worker
		if j.tryFailed(t, now) && len(t.rounds) > 0 && !m.isClosed() {
			j.checkFailedRound(t, t.lastRound().start, now, true)
		}
	}
	if m.firstTry == 0 {
		m.firstTry = now
	}
	m.try = &try{mutex: m, value: value, started: now, ended: never, deadline: never, caller: m.caller}
	j.tries[value] = m.try
}

// tryFailed marks a try as failed. It returns false if the try had already failed or succeeded.
func (j *judge) tryFailed(t *try, now time.Duration) bool {
	if t.until != 0 || t.ended != never {
		return false
	}
	t.ended = now
	return true
}

// requestSent records and checks a request that a client sends to a node.
func (j *judge) requestSent(l *link, req protocol.Request, key, now time.Duration) {
	j.checkPendingRequests(l)
	if isReader(req.Value) {
		j.compositeValues[req.Value] = j.readers[readerOwner(req.Value)]
	}
	j.masterAsked(req)
	if req.Identifies || l.client.standIns.of(req) != nil {
		return
	}
	if isRestoration(req) {
		j.checkRestoration(l, req, now)
		return
	}
	j.renamingSent(l, req, now)
	j.topUpSent(l, req, now)
	t := j.tries[req.Value]
	if t != nil && req.RetainAs != "" {
		j.checkRetainRequest(t)
	}
	if t != nil && req.RetainAs != "" && t.foundOn.Has(l.node) {
		return // the request sets the retained key again, on a master that has missed the retention
	}
	if t != nil && req.Op == protocol.Release {
		if req.FirstSent.IsZero() { // a copy can always cross the answer to the request
			j.checkReleaseRequest(l, t)
			j.checkToppedUp(t)
		}
	}
	if t != nil && req.Op == protocol.Extend {
		j.checkExtendRequest(t, now)
	}
	if t != nil && req.Op == protocol.Extend && !isProbe(req) {
		t.extendsSent = append(t.extendsSent, now)
	}
	// Extend can send an Acquire request to restore a lost key. Such a request is not an attempt to acquire the lock,
	// so it is not recorded in t.rounds.
	if t == nil || req.Op != protocol.Acquire || t.until != 0 || t.ended != never {
		return
	}
	for _, r := range t.rounds {
		if r.key == key {
			return
		}
	}
	last := t.lastRound()
	if req.BookedFor == 0 { // the number only cancels an earlier booking
		req.Booking = 0
	}
	t.rounds = append(t.rounds, round{key: key, start: now, booking: req.Booking, grantedAt: never})
	if req.Booking != 0 {
		j.bookings.requests++
	}
	if key < last.key { // this request of an earlier round was delayed
		return
	}
	if len(t.rounds) > 1 {
		j.checkFailedRound(t, last.start, now, true)
	}
	c := l.client
	if now == c.notifiedAt && c.lastRound == now {
		j.report(ruleWakeups, "%s was notified at %v, and two goroutines asked for the lock", c.name, now)
	}
	c.lastRound = now
}

// requestDone records and checks the outcome of a request.
func (j *judge) requestDone(l *link, req protocol.Request, round, asked, now time.Duration, a protocol.Answer, err error) {
	if errors.Is(err, pool.ErrQuarantined) {
		j.quarantined++
		if due := j.world.servers[l.node].grantsFrom(l.client.spec.guard); asked >= due {
			j.report(ruleGuard, "node %d refused a lock to %s at %v, although the restart guard had ended by %v: %v", l.node, l.client.name, now, due, err)
		}
	}
	j.recordMaster(l, req, a, err)
	j.keyShown(req, a)
	j.restorationDone(l, req, a)
	if req.Identifies {
		return // the answer of the heartbeat is no vote
	}
	if req.Op == protocol.Extend && a.State == protocol.Yes && err == nil {
		j.checkExtended(l, req, asked, now)
	}
	if req.Op == protocol.Check && a.State == protocol.Yes && err == nil {
		j.keyRead(l, req)
	}
	if t := j.tries[req.Value]; t != nil && !isProbe(req) {
		// A release that was sent twice counts as successful even if it finds no key, because the other copy may have
		// deleted the key.
		yes := a.State == protocol.Yes || req.Op == protocol.Release && a.Resent
		// The first copy does not know of the second. Its answer may also belong to a later Unlock, so it counts both ways.
		perhaps := req.Op == protocol.Release && t.sentTwiceTo.Has(l.node)
		t.answers = append(t.answers, answer{
			node: l.node, op: req.Op, round: round, asked: asked, at: now, yes: err == nil && (yes || perhaps), no: err == nil && !yes, fence: a.Fence,
			repeated: !req.FirstSent.IsZero(), quarantined: errors.Is(err, pool.ErrQuarantined),
			created: req.Op == protocol.Acquire && err == nil && yes && !req.Wait && a.Owner == "",
		})
		if req.Op == protocol.Release && err == nil && a.State == protocol.Yes {
			t.recordRelease(l.node, asked)
		}
		if t.function != nil && req.Op == protocol.Extend && err == nil && !yes {
			j.keyMissing(t.function, asked, now)
		}
	}
}

// considersHeld reports whether a client still considers itself the holder of the lock with the given value. The caller
// must not hold the world's mu.
func (j *judge) considersHeld(value string) bool {
	j.world.mu.Lock()
	defer j.world.mu.Unlock()
	t := j.tries[value]
	return t.hasActiveFunction() || !t.unlocked && j.world.now() < t.until
}

// holdsLock reports whether a client holds any lock.
func (j *judge) holdsLock(c *client, now time.Duration) bool {
	for _, t := range j.tries {
		if t.mutex.client == c && (t.hasActiveFunction() || !t.unlocked && now < t.until) {
			return true
		}
	}
	return false
}

// callReturned records and checks a call that has returned.
func (j *judge) callReturned(ctx context.Context, m *mutex, call history.Call) {
	t := j.tries[call.Value]
	if call.Value == "" && !m.client.spec.shared && m.try != nil && m.try.started >= call.Start {
		t = m.try
	}
	if call.Op == history.Lock && !call.OK && ctx.Err() == nil && !m.isClosed() && m.client.triedLongEnough(call.End-call.Start) {
		j.gaveUp = append(j.gaveUp, failedLock{call, m.client.spec.noWait})
	}
	if _, cancellable := j.contextEnd(ctx); cancellable && call.Op == history.Lock && !call.OK {
		j.contextFailures = append(j.contextFailures, call.End)
	}
	j.calls = append(j.calls, call)
	j.checkDuration(ctx, m, call)
	if call.Op == history.Lock && !call.OK {
		j.checkOver(m, call)
		j.checkKeptTries(ctx, m, call)
	}
	if !m.isClosed() {
		j.checkIdle(m, call)
	} else if call.Op == history.Lock && call.OK && call.Start > m.client.closedAt[m.epoch] {
		j.report(ruleResult, "%s acquired a lock at %v, although its Locker was closed at %v", call.Client, call.End, m.client.closedAt[m.epoch])
	}
	if !call.OK {
		j.failed++
	}
	if t == nil {
		return // Lock failed before its first attempt, or the judge cannot tell which attempt was its last
	}
	j.checkLossReported(t, call)
	j.checkDoubtReported(t, call)
	j.checkCallSucceeded(ctx, t, call)
	j.checkWaitedForNodes(ctx, t, call)
	switch call.Op {
	case history.Lock:
		if call.OK {
			j.granted++
			t.until = call.Until
			j.checkLockValidity(t, call)
			j.lockAcquired(m, call.Value, call.End)
			j.recordFence(m, call, t.lastRound().start)
		} else {
			j.tryFailed(t, call.End)
			if ended, ok := j.contextEnd(ctx); ok {
				t.deadline = ended
			}
			last := t.lastRound()
			if ended, ok := j.contextEnd(ctx); m.isClosed() {
				break // the attempt may have failed only because the Locker was closed
			} else if !ok || ended > last.start+m.client.maxResponseTime() {
				j.checkFailedRound(t, last.start, call.End, false)
			}
		}
	case history.Extend:
		if call.OK {
			j.extended++
			expired := t.until <= call.End && t.function == nil // under Do, background renewals can make t.until out of date
			if expired && !m.letsNodesDecide(call) {
				j.report(ruleValidity, "%s's Extend of %s succeeded, although the lock had expired at %v", call.Client, call.Value, t.until)
			}
			t.until = call.Until
		}
	case history.Unlock:
		t.unlocked = true
		t.ended = min(t.ended, call.End)
	}
	j.checkVotes(ctx, t, call)
}

// lastRound returns the latest round of requests that t has sent. If there is none yet, it returns a placeholder whose
// start time is t.started.
func (t *try) lastRound() round {
	last := round{key: noQueueKey, start: t.started, grantedAt: never}
	for i, r := range t.rounds {
		if i == 0 || r.key > last.key {
			last = r
		}
	}
	return last
}

// triedLongEnough reports whether a failed call of Lock made enough tries that one of the competing clients should have
// acquired the lock. The argument is how long the call took.
func (c *client) triedLongEnough(elapsed time.Duration) bool {
	if c.spec.noWait { // even with WithNoWait, Lock retries if competing clients each got only some of the nodes
		return !c.world.s.hasShortTimeout(c.id)
	}
	return c.spec.delay == 0 && c.spec.tries >= manyTries && elapsed >= (manyTries-1)*50*time.Millisecond && !c.world.s.hasShortTimeout(c.id)
}

// rule returns the quorum rule for the configuration that m uses.
func (m *mutex) rule() naive {
	s := m.client.world.s
	switch {
	case !s.reconfigures || m.epoch == 0:
		return naive{s.old}
	case m.epoch == 2:
		return naive{s.new}
	}
	return naive{s.old, s.new}
}

// The naive type is a very simple implementation of the quorum rules, so that the judge need not trust package quorum.
// In each set of nodes, more than half of the nodes must vote for the client.
type naive []quorum.Set

func (n naive) won(yes quorum.Set) bool {
	for _, set := range n {
		votes := 0
		for _, node := range set.Nodes() {
			if yes.Has(node) {
				votes++
			}
		}
		if 2*votes <= set.Len() {
			return false
		}
	}
	return true
}

// checkCalls checks the rules that depend on all calls of the scenario. It must be called after the scenario has ended.
func (j *judge) checkCalls() {
	w := j.world
	w.mu.Lock()
	defer w.mu.Unlock()
	holds := slices.Concat(history.Holds(j.calls), j.renewed)
	for i := range holds {
		if at, killed := j.killedAt[holds[i].Client]; killed {
			holds[i].To = max(holds[i].From, min(holds[i].To, at))
		}
	}
	holds = slices.Concat(holds, j.retained, j.tails(), j.compositeHolds())
	j.checkExclusion(holds)
	j.checkCancelledBeforeNextHolder(holds)
	j.checkDefences(holds)
	j.checkStandbys()
	j.checkTicks()
	j.checkRemembered()
	j.checkFences()
	for _, r := range j.retentions {
		j.checkRetainedToppedUp(r)
	}
	j.checkProgress(holds)
}
