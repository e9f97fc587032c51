package sim

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/history"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// The rules that the judge checks. The message of a violation begins with the text of the rule.
const (
	// Two clients never hold the same lock at the same time.
	ruleExclusion = "two holders"

	// If Lock or Extend succeeds, the lock is still valid when the call returns.
	ruleValidity = "wrong validity"

	// After Unlock or a failed Lock, the key is deleted on every reachable node.
	ruleKeyReleased = "key not released"

	// A call returns as soon as enough nodes have answered, and never after its time limit.
	ruleDuration = "returns too late"

	// Lock succeeds if the lock is free on a quorum of healthy nodes.
	ruleLockSucceeds = "Lock failed needlessly"

	// Extend, Unlock and Valid succeed if a quorum of healthy nodes has the key.
	ruleCallSucceeds = "call failed needlessly"

	// A call succeeds only if a quorum of nodes has confirmed it.
	ruleVotes = "votes miscounted"

	// A client sends only a few requests at a time to a node that does not answer.
	rulePendingRequests = "too many requests"

	// When all calls are over, no key, request, goroutine or queue entry is left.
	ruleCleanup = "not cleaned up"

	// When all faults are over, every client can acquire and release the lock.
	ruleRecovery = "does not recover"

	// If several clients compete for a free lock, one of them acquires it.
	ruleProgress = "no progress"

	// A lock does not stay free for long while a client waits for it.
	ruleIdle = "waits for a free lock"

	// A notification wakes only one waiting goroutine.
	ruleWakeups = "wakes several goroutines"

	// If the lock is lost, Do cancels the context of its function before another client acquires the lock.
	ruleCancelsContext = "not cancelled"

	// Do cancels the context of a running function only if the lock is lost, or if the function takes too long.
	ruleKeepsContext = "cancelled needlessly"

	// Do renews the lock whenever a third of the expiry has passed. It stops when the lock is released.
	ruleRenewal = "wrong renewal"

	// The results of Do, Lead, Hold and Close are correct.
	ruleResult = "wrong result"

	// Fencing tokens increase from one holder of a lock to the next.
	ruleFence = "wrong fencing token"

	// With WithMinHold, a lock is retained after successful work. It is not retained after an error, or for too long.
	ruleRetention = "wrong retention"

	// After a restart, a node grants locks again as soon as the waiting time of the restart guard is over.
	ruleGuard = "restart guard never ends"
)

// checkPendingRequests checks that a client does not send too many requests to a node that does not answer. If there
// are several nodes, it checks this only while a quorum of the other nodes is healthy.
func (j *judge) checkPendingRequests(l *link) {
	w, c := j.world, l.client
	// A client that resumes after a pause sends many requests at once, because timers do not stop during a simulated
	// pause. A node that is slow or closes connections still answers, so clients send requests to it as usual.
	resumed := c.pausedUntil == 0 || w.now() > c.pausedUntil+2*w.s.nodeTimeout(c.id)
	if !resumed || w.s.wasSlow(l.node, w.now()) || w.s.hadFault(closeConnections, l.node, w.now()) {
		return
	}
	if c.spec.driver == ignoresTimeouts && (w.s.hadFault(loseRequests, l.node, w.now()) || w.s.hadFault(loseReplies, l.node, w.now())) {
		return // this driver waits forever for each lost reply, even if the node answers other requests
	}
	background := l.pending - 2*len(c.spec.workers)
	if background <= c.maxPendingRequests() {
		j.mostPending = max(j.mostPending, background)
		return
	}
	others := j.healthy(c, w.now()-w.s.nodeTimeout(c.id), w.now()) // l.node does not answer, so it is not among them
	if len(w.s.nodes) == 1 || (naive{w.s.old, w.s.new}).won(others) {
		j.report(rulePendingRequests, "%s has too many requests under way to node %d: %d", c.name, l.node, l.pending)
	}
}

// maxPendingRequests returns how many requests a client may send to one node before the node answers. The limit does
// not include two further requests for each goroutine of the client.
//
// If there is only one node, the limit is 16 requests, a probe and a retried release. If there are several nodes, the
// limit is eight requests, a probe and a retried release, plus the requests that the client sends before it considers
// the node slow. A client considers a node slow when its oldest request has taken eight times as long as usual.
func (c *client) maxPendingRequests() int {
	if len(c.world.s.nodes) == 1 {
		return 16 + 2
	}
	pause := c.spec.delay / 2
	if pause == 0 {
		pause = 50 * time.Millisecond
	}
	untilSlow := int(max(5*time.Millisecond, 8*c.world.s.maxRoundTrip(c.id)) / pause)
	if untilSlow > 8 {
		return 1 << 30 // with such short delays between tries, the number of requests has no limit
	}
	// While the restart guard refuses the lock, a client retries as often as a polling client.
	if c.spec.guard > 0 {
		untilSlow += 4
	}
	limit := 8 + 2 + len(c.spec.workers)*untilSlow
	if c.world.s.reconfigures { // each Locker of the client must first notice that the node is slow
		limit *= len(c.lockers)
	}
	return limit
}

// slack is the tolerance when the judge compares times. It is necessary because simulated timers fire a little late.
const slack = time.Millisecond

// grace is the longest time that Unlock waits for the nodes if its context has already ended. It is also the shortest
// time that a failed call waits for the answers of the remaining nodes.
const grace = 20 * time.Millisecond

// checkDuration checks that a call has returned within its time limit.
func (j *judge) checkDuration(ctx context.Context, m *mutex, call history.Call) {
	s, c := j.world.s, m.client
	timeout := s.nodeTimeout(c.id) + slack
	bound := 2 * timeout // one timeout for the requests, and one to release the keys that a failed call has set
	if c.spec.fenced {
		bound += timeout // the nodes confirm the fencing token in a second round
	}
	if call.Op == history.Lock && c.spec.setNX {
		bound += timeout // Extend releases an expired lock before it acquires the lock again
	}
	switch {
	case call.Op == history.Unlock:
		bound += timeout // after the answers of a quorum, Unlock also waits for slower nodes
	case call.Op == history.Lock && c.spec.tries == forever:
		bound = never - call.Start - time.Hour
	case call.Op == history.Lock && c.spec.noWait:
		bound <<= 9 // after split votes, Lock tries again up to eight times, with growing delays
	case call.Op == history.Lock && c.spec.tries > 1:
		// At each try, a node may still be busy with the release of the previous try.
		bound = time.Duration(c.spec.tries) * (bound + timeout + c.spec.longestDelay())
	}
	end := call.Start + bound
	if ended, ok := j.contextEnd(ctx); ok {
		last := max(ended, call.Start) + slack
		if ended <= call.Start && call.Op == history.Unlock {
			last += grace // Unlock sends the release even if its context has ended
		}
		end = min(end, last)
	}
	end += c.pausedFor(call.Start, call.End)
	if call.End > end {
		j.report(ruleDuration, "%s's %s took %v, want at most %v", call.Client, call.Op, call.End-call.Start, end-call.Start)
	}
}

// contextEnd returns the deadline of ctx and true. If ctx has no deadline, contextEnd returns 0, and reports whether
// ctx was cancelled.
func (j *judge) contextEnd(ctx context.Context) (time.Duration, bool) {
	if deadline, ok := ctx.Deadline(); ok {
		return deadline.Sub(j.world.start), true
	}
	return 0, ctx.Err() != nil
}

// pausedFor returns the total length of all pauses of the client that overlap the given period.
func (c *client) pausedFor(from, to time.Duration) time.Duration {
	var sum time.Duration
	for _, pause := range c.pauses {
		if pause[0] <= to && from <= pause[1] {
			sum += pause[1] - pause[0]
		}
	}
	return sum
}

// ops maps each method to the request that it sends to the nodes.
var ops = map[history.Op]pool.Op{
	history.Lock: pool.Acquire, history.Extend: pool.Extend, history.Unlock: pool.Release, history.Valid: pool.Check,
}

// checkVotes checks the result of a call against the answers of the nodes.
func (j *judge) checkVotes(ctx context.Context, t *try, call history.Call) {
	c := t.mutex.client
	rule := t.mutex.rule()
	start, round := call.Start, noQueueKey
	if call.Op == history.Lock {
		last := t.lastRound()
		start, round = last.start, last.key
	}
	var yes quorum.Set
	decided := never // the time at which a quorum had confirmed the call
	last := start + j.world.s.nodeTimeout(c.id) + slack + c.pausedFor(start, call.End)
	for _, a := range t.answers {
		if a.yes && a.asked >= start && a.at <= last && (a.op != pool.Acquire || call.Op != history.Lock || a.round == round) &&
			(a.op == ops[call.Op] || a.op == pool.Acquire && call.Op == history.Extend && c.spec.setNX) {
			yes = yes.With(a.node)
			if rule.won(yes) {
				decided = min(decided, a.at)
			}
		}
	}
	if call.Op == history.Lock && c.spec.fenced && decided != never {
		yes, decided = t.confirmed(rule, round, start, decided, last)
	}
	if call.OK && decided > call.End {
		j.report(ruleVotes, "%s's %s of %s succeeded, although only the nodes %v had confirmed it", call.Client, call.Op, call.Value, yes)
	}
	// A lock with a fencing token needs a second round of requests. If the client is paused during this round, the
	// answers may arrive too late to count. If a hook pauses the client, Lock returns a moment after the end of the
	// pause.
	paused := (c.spec.fenced || c.spec.hookPause > 0) && c.pausedFor(start, call.End) > 0
	// If an answer arrives right after the node timeout, the judge might count it even if the client does not.
	inTime := decided <= start+j.world.s.nodeTimeout(c.id)
	if call.OK && call.Op == history.Lock && !paused && inTime && decided+c.pausedFor(decided, call.End) < call.End {
		j.report(ruleDuration, "%s's %s of %s was decided at %v, but returned later", call.Client, call.Op, call.Value, decided)
	}
	if call.OK || c.clockChanges() {
		return
	}
	if ended, ok := j.contextEnd(ctx); ok && decided >= ended {
		return
	}
	if call.Op != history.Lock {
		return // the answers may belong to an earlier call, a probe or a retried release
	}
	// The validity of the lock begins when the requests are ready to be sent, even if they then wait for earlier
	// requests.
	from := t.started
	if round != noQueueKey {
		from = min(start, call.Start+round)
	}
	valid := c.spec.expiry*8/10 - 3*time.Millisecond
	timeout := j.world.s.nodeTimeout(c.id)
	if decided < call.End && decided-from < min(timeout, valid) && c.pausedFor(from, call.End) == 0 {
		j.report(ruleVotes, "%s's Lock of %s failed, although the nodes %v had granted it by %v", call.Client, t.value, yes, decided)
	}
}

// checkExtended checks that a node confirms an Extend only if it already has the key.
func (j *judge) checkExtended(l *link, req pool.Request, asked, now time.Duration) {
	for _, change := range j.world.servers[l.node].changes {
		if change.isNew && !change.reserved && change.value == req.Value && asked <= change.at && change.at <= now && !j.world.s.excuses(l.client.id, l.node, asked, now, j.world.healedAt) {
			j.report(ruleVotes, "node %d confirmed an Extend of %s, although it did not have the key", l.node, req.Value)
		}
	}
}

func (c *client) clockChanges() bool { return len(c.clock) > 1 }

// maxResponseTime returns the longest time that healthy nodes take to answer a request of the client. This is five
// round trips, for two reasons. The request may have to wait for earlier requests. Also, the client sends the request
// again if the node has not loaded the script yet.
func (c *client) maxResponseTime() time.Duration { return 5 * c.world.s.maxRoundTrip(c.id) }

// healthy returns the nodes that a client could use without problems in the given period. The client, the node and the
// connection between them had no fault in this period, or shortly before it. A node does not count as healthy while the
// restart guard prevents it from granting locks.
func (j *judge) healthy(c *client, from, to time.Duration) quorum.Set {
	var healthy quorum.Set
	for i := range j.world.servers {
		// If the clock of a node was set, the judge can no longer compute earlier times on this clock.
		s := j.world.servers[i]
		if s.offset == 0 && s.grantsFrom(c.spec.guard) <= from && !j.world.s.excuses(c.id, i, from, to, j.world.healedAt) {
			healthy = healthy.With(i)
		}
	}
	return healthy
}

// checkFailedRound reports a violation if a round has failed although the lock was free on a quorum of healthy nodes.
// The two time arguments are the start of the round and a time after its end. Callers must not pass a round that failed
// because its context ended.
func (j *judge) checkFailedRound(t *try, from, now time.Duration) {
	c := t.mutex.client
	to := from + c.maxResponseTime()
	// Without wait queues, a later round may fail because it finds the client's own key.
	if now < to || c.spec.withoutQueues && len(t.rounds) > 0 && from != t.rounds[0].start {
		return
	}
	var free quorum.Set
	for _, i := range j.healthy(c, from, to).Nodes() {
		if j.world.servers[i].wasFree(t.mutex.lock, t.value, from, to) {
			free = free.With(i)
		}
	}
	if t.mutex.rule().won(free) {
		j.report(ruleLockSucceeds, "%s's try %s failed, although the lock was free on the healthy nodes %v from %v to %v", c.name, t.value, free, from, to)
	}
}

// wasFree reports whether a client with the given value could have acquired the lock from the server during the whole
// period. This is the case if the server had no key of the lock, or if the key had this value.
func (s *server) wasFree(lock int, value string, from, to time.Duration) bool {
	var first key
	for _, p := range s.past {
		k := p.keys[lock]
		switch {
		case p.at > to:
		case p.at <= from:
			first = k
		case k.value != "" && k.value != value:
			return false
		}
	}
	return first.value == "" || first.value == value || s.milliseconds(from) > first.expires
}

// hadKey reports whether the server had a key with the given value during the whole period.
func (s *server) hadKey(lock int, value string, from, to time.Duration) bool {
	k := s.snapshotAt(from).keys[lock]
	return k.value == value && s.milliseconds(to) <= k.expires
}

// checkCallSucceeded checks that an Extend, Unlock or Valid has succeeded quickly if a quorum of healthy nodes had the
// key.
func (j *judge) checkCallSucceeded(ctx context.Context, t *try, call history.Call) {
	c := t.mutex.client
	to := call.Start + c.maxResponseTime()
	if call.Op == history.Lock || t.unlocked || t.unlockedByOther || t.until <= to || c.clockChanges() {
		return
	}
	if ended, ok := j.contextEnd(ctx); ok && ended <= to {
		return
	}
	var owned quorum.Set
	for _, i := range j.healthy(c, call.Start, to).Nodes() {
		if j.world.servers[i].hadKey(t.mutex.lock, call.Value, call.Start, to) {
			owned = owned.With(i)
		}
	}
	if !t.mutex.rule().won(owned) {
		return
	}
	if call.Op == history.Unlock {
		// After the answers of a quorum, Unlock waits for the remaining nodes. It waits for twice the time that the
		// quorum took. The nodes may also have had to answer two earlier calls first.
		to += 8 * c.maxResponseTime()
	}
	to += c.pausedFor(call.Start, call.End)
	switch {
	case !call.OK:
		j.report(ruleCallSucceeds, "%s's %s of %s failed, although the healthy nodes %v had the key: %s", call.Client, call.Op, call.Value, owned, call.Err)
	case call.End > to:
		j.report(ruleDuration, "%s's %s of %s took %v, although the healthy nodes %v had the key", call.Client, call.Op, call.Value, call.End-call.Start, owned)
	}
}

// overtakeTolerance is how long a key may remain on a node if its release arrived before the acquire.
const overtakeTolerance = 10 * time.Millisecond

// keyGone checks that a key was released in time. The server calls it when a key is released or expires.
func (j *judge) keyGone(node int, k key, at time.Duration) {
	t := j.tries[k.value]
	if t == nil || t.ended == never || k.reserved || t.mutex.client.killed || j.world.s.mayRestoreKeys(node, never) {
		return // the client did not have to release the key, or a fault may have restored it
	}
	c := t.mutex.client
	soon := t.ended + 2*c.maxResponseTime() + overtakeTolerance
	if at > soon && !j.world.s.excuses(c.id, node, t.started, soon, j.world.healedAt) {
		j.report(ruleKeyReleased, "%s was on node %d until %v, although the lock ended at %v and there were no faults", k.value, node, at, t.ended)
	}
	// After a fault, the client repeats the release within a second.
	later := time.Second + 4*j.world.s.nodeTimeout(c.id) + 2*c.maxResponseTime()
	if at > t.ended+later && !j.acquireArrivedLate(t, node) && !j.world.s.excuses(c.id, node, at-later, at, j.world.healedAt) {
		j.report(ruleKeyReleased, "%s was on node %d until %v, although the lock ended at %v and there had been no faults for %v", k.value, node, at, t.ended, later)
	}
}

// acquireArrivedLate reports whether the acquire reached the node after the client had stopped sending releases. A
// client stops when the node has reported twice that there is no key. The two reports are at least a node timeout
// apart.
func (j *judge) acquireArrivedLate(t *try, node int) bool {
	if !j.world.s.wasSlow(node, never) {
		return false
	}
	late := t.started + 2*j.world.s.nodeTimeout(t.mutex.client.id)
	for _, change := range j.world.servers[node].changes {
		if change.value == t.value && change.at > late {
			return true
		}
	}
	return false
}

// checkCleanup checks that no node still has a key, and that no request is under way. The caller must not hold the
// world's mu.
func (j *judge) checkCleanup() {
	w := j.world
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, s := range w.servers {
		for lock := range s.keys {
			if k := s.find(lock, w.now()); k.value != "" {
				j.report(ruleCleanup, "%s is still on node %d", k.value, i)
			}
		}
		for _, c := range w.clients {
			if pending := c.links[i].pending; pending > 0 {
				j.report(ruleCleanup, "%s still has requests under way to node %d: %d", c.name, i, pending)
			}
		}
	}
}

// checkQueuesEmpty checks, in a world without faults, that no client is left in a wait queue. The
// caller must not hold the world's mu.
func (j *judge) checkQueuesEmpty() {
	w := j.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.s.faults) > 0 {
		return
	}
	for i, s := range w.servers {
		for lock := range s.queues {
			for _, e := range s.queue(lock, w.now()) {
				// A client that has acquired the lock from other nodes stays in this node's queue until it unlocks.
				if t := j.tries[e.value]; (t.until == 0 || t.unlocked) && !w.s.hasShortTimeout(t.mutex.client.id) {
					j.report(ruleCleanup, "%s is still in a wait queue on node %d", e.value, i)
				}
			}
		}
	}
}

// checkExclusion checks that two clients never held the same lock at the same time. Some node faults excuse a
// violation: see judge.excused.
func (j *judge) checkExclusion(holds []history.Hold) {
	for _, o := range history.Overlaps(holds) {
		if !j.excused(o) {
			j.report(ruleExclusion, "%v", o)
		} else {
			j.excusedOverlaps++
		}
	}
}

// excused reports whether faults of the nodes explain why two clients held the lock at the same time. This requires a
// fault of every node that granted the lock to both clients. The fault is a wrong clock, or the loss of one of the two
// keys. A restart with old data is also such a fault, unless all clients use the restart guard.
func (j *judge) excused(o history.Overlap) bool {
	both := false
	for i, s := range j.world.servers {
		wrongClock := s.spec.wrongRate || j.world.s.hadFault(serverClock, i, o.Second.From) || !j.world.s.guarded && j.world.s.mayRestoreKeys(i, o.Second.From)
		first, second := s.grantedAt(o.First, o.Second.From, wrongClock), s.grantedAt(o.Second, o.Second.From, wrongClock)
		if first == never || second == never {
			continue
		}
		both = true
		if !wrongClock && !s.lostKeyOf(o, min(first, second), j.world.s.guarded) {
			return false
		}
	}
	return both
}

// grantedAt returns the time at which the server granted the lock for the hold h. It returns the constant "never" if
// the key was released or had expired before the given time. If includeExpired is true, grantedAt ignores the expiry of
// the key.
func (s *server) grantedAt(h history.Hold, at time.Duration, includeExpired bool) time.Duration {
	first, until, lost := never, time.Duration(-1), false
	for _, change := range s.changes {
		switch {
		case change.at > at:
		case change.value == h.Value && lost: // the lost key was set again, maybe with an earlier expiry
			until = max(until, change.until)
		case change.value == h.Value:
			first, until = min(first, change.at), change.until
		case change.released == h.Value:
			first, until, lost = never, -1, false
		case change.lost == h.Value:
			lost = true
		}
	}
	if until > at || includeExpired && first != never {
		return first
	}
	return never
}

// lostKeyOf reports whether the server has lost a key of either holder between the given time and the moment when the
// second client acquired the lock. If the "guarded" flag is set, keys that were lost in a restart or a promotion do not
// count.
func (s *server) lostKeyOf(o history.Overlap, from time.Duration, guarded bool) bool {
	for _, change := range s.changes {
		if change.value == "" && !(guarded && change.byRestart) && (change.lost == o.First.Value || change.lost == o.Second.Value) && from <= change.at && change.at <= o.Second.From {
			return true
		}
	}
	return false
}

// checkProgress checks that a client failed to acquire the lock only if another client held it. If several clients
// compete for a free lock, one of them must acquire it. The check applies only to worlds without faults.
func (j *judge) checkProgress(holds []history.Hold) {
	s := j.world.s
	if len(s.faults) > 0 || s.highLatency || s.hasHookPause() || s.anyShortTimeout() {
		return // the votes can remain split between several clients for a long time
	}
	for _, c := range j.gaveUp {
		held, end := false, c.End
		if c.noWait {
			end += s.splitVoteTime() // another client may acquire the lock a little later
			// A call whose context has ended releases its votes in the background.
			held = slices.ContainsFunc(j.contextFailures, func(at time.Duration) bool { return c.Start-s.unit <= at && at <= end })
		}
		for _, h := range holds {
			held = held || h.Name == c.Name && h.From <= end && c.Start <= h.To+s.unit
		}
		for _, f := range j.functions { // Do may have extended the lock of a function in the background
			held = held || lockNames[f.mutex.lock] == c.Name && f.started <= end && c.Start <= f.returned+s.unit
		}
		if !held {
			j.report(ruleProgress, "%s failed to acquire the lock at %v after %v, although no client held it", c.Client, c.End, c.End-c.Start)
		}
	}
}
