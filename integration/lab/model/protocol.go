// Package model is a model checker for the protocol of the distributed lock. It simulates a small world with up to
// three clients, up to three nodes, and a clock that counts in ticks. The search visits every state that this world can
// reach. A promise is a guarantee of the lock, such as "only one client holds the lock at a time". If a promise can be
// broken, the search finds the shortest sequence of events that breaks it.
//
// The list of rules in this file describes the protocol. Four simplifications keep the model small:
//
//   - A client acquires the lock only once. If a program acquires the lock twice, the model treats it as two clients.
//   - The model does not store any messages. After a client has sent a message, the message may arrive at any time,
//     several times, or never. The answer can be late as well.
//   - Pauses are not events. A client can take its next step at any time, so the model includes pauses of any length.
//   - A lock expires after two ticks, or after three in worlds with World.Thirds. A delayed message therefore takes
//     at least a third of the expiry, much longer than usual.
package model

// With World.Thirds, both durations are one tick longer.
const (
	expiry  = 2 // the time to live of a key and the validity of a lock, in ticks
	minHold = 3 // the WithMinHold duration, in ticks
)

// A rule describes an event that can happen next. If the text contains {client} or {node}, the event can happen to each
// client or node.
type rule struct {
	text string
	code string           // the file and the function of redlatch that implement the rule
	do   func(*step) bool // applies the event; if it returns false, the event is impossible and is discarded
}

var protocol = []rule{
	{"half of the expiry passes", "", func(s *step) bool { return !s.Thirds && s.tick() }},
	{"a third of the expiry passes", "", func(s *step) bool { return s.Thirds && s.tick() }},

	// A client takes a step.
	{"{client} uses {configuration}", "locker.go NewJoint", (*step).toNextConfig},
	{"{client} uses {configuration}", "locker.go NewJoint", (*step).toPreviousConfig},
	{"{client} asks the nodes for the lock", "internal/lock/lease/lease.go TryOnce", (*step).ask},
	{"{client} HOLDS the lock", "internal/lock/lease/lease.go hold", (*step).holdLock},
	{"{client} BEGINS its work after the start delay", "delay.go waitForStart", (*step).beginWork},
	{"{client} asks the nodes to extend the lock", "internal/lock/lease/extend.go Extend", (*step).askToExtend},
	{"{client} has extended the lock", "internal/lock/lease/extend.go prolong", (*step).extended},
	{"{client} finishes its work, and asks the nodes to retain the lock", "context.go end", (*step).askToRetain},
	{"{client} has RETAINED the lock", "internal/lock/lease/release.go Result", (*step).retained},
	{"{client} unlocks", "internal/lock/lease/state.go End", (*step).unlock},
	{"{client} gives up", "internal/lock/lease/acquire.go Abort", (*step).giveUp},

	// A message of a client arrives at a node.
	{"{node} grants the lock to {client}", "internal/protocol/scripts/vote.lua", (*step).grant},
	{"{client} takes the fencing token of {node}, and sends it to the other nodes", "internal/lock/round/fence.go RaiseFence", (*step).takeToken},
	{"{node} extends the lock of {client}", "internal/protocol/scripts/extend.lua", (*step).extend},
	{"{node} lacks the key of {client}, which sets it again", "internal/lock/round/restore.go restore", (*step).restore},
	{"{node} retains the lock for {client}", "internal/protocol/scripts/retain.lua", (*step).retain},
	{"{node} receives the release of {client}", "internal/protocol/scripts/release.lua", (*step).release},
	{"{node} receives the release of its key, and reserves the lock for {client}", "internal/protocol/scripts/handover.lua", (*step).handOver},
}

// A state describes the whole world at one moment. It determines which events can happen next.
type state struct {
	nodes   [3]node
	clients [3]client

	lastToken    int8  // the greatest fencing token of all holders so far
	lastIssued   int8  // the greatest fencing token that any node has issued so far
	issuedBefore int8  // the value of lastIssued before the latest tick
	usedConfigs  uint8 // the configurations that clients have used since the latest tick, one bit for each

	firstUse  firstUse // see recurrence
	breakSent bool     // a tick has passed since break replaced a value: see break.go
	overlaps  overlaps // see standin.go
}

// The data type contains the data that one server stores for the lock.
type data struct {
	owner    int8 // the number of the client that has set the key, from 1; 0 if there is no key
	retained bool // the owner has finished, and WithMinHold keeps the key under a new value
	standIn  bool // the owner has lost the lock, and the key has a new value: see standin.go
	ttl      int8 // ticks until the key expires
	dataAge  int8 // the age of the node's data in ticks, according to the restart guard
	token    int8 // the counter of fencing tokens; 0 if there is none

	readers [3]int8 // ticks until the entry of each reader expires
	booking booking
}

// A node is a server as the clients see it. A failover replaces the server, but not the node.
type node struct {
	data
	old oldMaster

	answers [3]answer // the latest answer to each client
	// releasedWaiting[i] is true if client i+1 deleted its key on this node while waiting for the lock, and has not set
	// the key again since.
	releasedWaiting [3]bool
	// unguarded[i] is true if client i+1 has replaced a retained key on this node, which has not granted it the lock since.
	unguarded [3]bool
	// releasedForGood[i] is true if the node has run the last release of client i+1: see recordRelease.
	releasedForGood [3]bool
	// oldKeys[i] is the number of ticks until the key of client i+1 expires in an old copy of the data, such as a
	// replica or a snapshot.
	oldKeys [3]int8

	topUps [3]topUp // for each client
	forced forced
}

// An answer records how a node replied to a client's latest request. Renewals overlap, so the answer to a renewal stays
// when the client sends the next one.
type answer struct {
	yes   bool
	token int8 // every fencing token that the node issues after this answer is greater than this one
	until int8 // the value of client.until that the confirmed renewal allows
}

type client struct {
	phase         phase
	config        int8 // an index into World.Configurations
	until         int8 // ticks until the lock expires, starting when the client sends its request
	nextUntil     int8 // the next value of client.until, if a quorum confirms the latest request
	reads         bool // the client uses WithShared
	extends       bool // the client has asked the nodes to extend the lock
	standsIn      bool // the client has asked the node to set a stand-in
	finished      bool // the client has asked the nodes to retain its job: see ticks.go
	delaying      bool // the client holds the lock, but has not begun its work: see WithStartDelay
	delay         int8 // ticks until the client may begin its work
	token         int8 // the fencing token of the client's lock
	previousToken int8 // the greatest fencing token of all holders when the client first asked for the lock
	grants        grants
	topUp         topUpStage
}

type phase int8

const (
	idle       phase = iota
	asking           // the client asks for the lock, once or repeatedly
	raising          // a quorum has granted the lock, and the client sends its fencing token to the nodes
	holding          // Lock has returned, or the function of Do runs
	lapsed           // the validity has ended, but an extension can still succeed: see lapse.go
	passed           // the client has passed its value to a successor: see takeover.go
	inheriting       // the client has received that value, and has not extended the lock yet
	retaining        // the function of Do has returned; the client asks the nodes to apply WithMinHold
	retained         // Do has returned, but the lock stays locked because of WithMinHold
	ended            // the lock was released or lost, or the client has given up
)

// A step applies a rule to a client and a node.
type step struct {
	*World
	*state
	rule      *rule
	client    *client
	clientID  int8 // the number of the client, from 1
	node      *node
	nodeIndex int // the number of the node, from 0

	broken string // the promise that the step breaks, or empty
}

// ask begins an attempt to acquire the lock. A client that waits can make many attempts, always with the same value.
func (s *step) ask() bool {
	switch {
	case s.client.phase > asking, s.waitsForValue(), !s.mayStart():
		return false
	case s.client.phase == idle:
		s.client.previousToken = s.lastToken
	}
	s.client.phase, s.client.until = asking, s.expiry()
	s.outdateBookings()
	if !s.CountsFromLastCopy {
		s.forgetAnswers()
	}
	return true
}

// grant sets the key if there is none, or if it has the client's value. The node may have reserved the lock for the
// client, or may have received another copy of the request. A copy can arrive even after the client's release.
func (s *step) grant() bool {
	switch {
	case s.client.reads:
		return s.join()
	case s.client.phase == idle, !s.usesNode(), s.node.dataAge < s.Guards[s.clientID-1], s.paused(), s.acquireIsOver():
		return false
	case s.NoLateAcquires && s.client.phase != asking:
		return false
	case s.node.owner != 0 && !s.hasKey():
		s.answer().yes = true
		return s.CountsAnyKey && s.client.phase == asking
	}
	s.setKey(s.expiry())
	s.node.releasedWaiting[s.clientID-1] = false
	s.node.unguarded[s.clientID-1] = false
	if s.Tokens > 0 {
		s.issueToken(s.latestToken() + 1)
	}
	if s.client.phase == asking || s.client.phase == raising {
		*s.answer() = answer{yes: true, token: s.node.token}
	}
	return true
}

// latestToken returns the greatest fencing token that the node may have issued. Nodes derive tokens from their clocks.
// If a node has no token counter, the model assumes that its clock reading is greater than all tokens issued so far. If
// the node has a counter, its clock can lag by one tick.
func (s *step) latestToken() int8 {
	switch {
	case s.node.token == 0 && s.ClocksDiffer:
		return 0
	case s.node.token == 0:
		return s.lastIssued
	case s.IgnoresClock:
		return s.node.token
	}
	return max(s.node.token, s.issuedBefore)
}

// issueToken records that the node has issued a fencing token.
func (s *step) issueToken(token int8) { s.node.token, s.lastIssued = token, max(s.lastIssued, token) }

// takeToken chooses the fencing token of a lock after the first round of requests. This is the greatest token that the
// nodes of a quorum have issued.
func (s *step) takeToken() bool {
	greatest := *s.answer()
	if s.Tokens == 0 || s.client.phase != asking || !greatest.yes || !s.quorum(func(a answer) bool { return a.token <= greatest.token }) {
		return false
	}
	s.client.phase, s.client.token, s.client.extends = raising, greatest.token, true
	return true
}

// holdLock makes the client the holder of the lock. In redlatch, Lock returns nil at this moment. Only this step,
// beginWork, checkResumed, refuseExtension, checkKeys, succeed and the top-ups detect violations of the lock's guarantees.
func (s *step) holdLock() bool {
	switch {
	case s.client.phase == asking && s.Tokens == 0 && s.quorum(nil):
	case s.client.phase == raising && (s.NoWriteBack || s.quorum(func(a answer) bool { return a.token >= s.client.token })):
	default:
		return false
	}
	if s.workDelay() > 0 {
		s.beginDelay()
	} else {
		s.checkOtherHolders()
	}
	if s.Tokens > 0 && (s.client.token <= s.client.previousToken || s.client.token <= s.lastToken && !s.Overlap) {
		s.broken = TokenFalls
	}
	s.recordOverlaps()
	s.client.phase, s.lastToken = holding, max(s.lastToken, s.client.token)
	s.client.grants = grants{}
	s.recordFirstHolder()
	s.forgetAnswers()
	return true
}

// checkOtherHolders sets s.broken if the client must not begin its work now.
func (s *step) checkOtherHolders() {
	for _, other := range s.clients {
		switch {
		case s.Overlap, other.delaying, other.finished, other.reads && s.client.reads:
		case other.phase == holding && other.reads != s.client.reads:
			s.broken = WriterBesideReader
		case other.phase == holding, other.phase == retaining:
			s.broken = TwoHolders
		case other.phase == retained:
			s.broken = NotRetained
		}
	}
}

// These constants describe the violations that holdLock detects.
const (
	TwoHolders  = "two clients hold the lock"
	NotRetained = "a client acquires a lock that another one has retained"
	TokenFalls  = "the fencing token is not greater than that of an earlier holder"
)

// askToExtend sends a renewal, even if earlier renewals are unanswered.
func (s *step) askToExtend() bool {
	s.client.extends, s.client.nextUntil = true, s.expiry()
	return s.client.mayExtend()
}

// extended accepts the answers to a renewal, which need not be the latest one. The lock must be valid or lapsed. The
// new validity counts from the time at which the client has sent this renewal.
func (s *step) extended() bool {
	c, until := s.client, s.client.nextUntil
	for until > c.until && !s.quorum(func(a answer) bool { return a.until >= until }) {
		until--
	}
	switch {
	case until <= c.until, !c.mayExtend() && !(s.ExtendsAfterUnlock && c.phase == ended):
		return false
	case s.CountsFromAnswer:
		until = s.expiry()
	case s.CountsFromLastRenewal:
		until = c.nextUntil
	}
	if c.phase == lapsed || c.phase == inheriting {
		s.checkResumed()
	}
	c.phase, c.until = holding, until
	if c.nextUntil <= until {
		c.nextUntil = 0
	}
	for i := range s.nodes {
		if a := &s.nodes[i].answers[s.clientID-1]; a.until <= until {
			*a = answer{}
		}
	}
	return true
}

func (s *step) askToRetain() bool {
	if !s.Retains && !s.detaches() || s.client.phase != holding || s.client.delaying {
		return false
	}
	s.client.phase, s.client.nextUntil = retaining, s.retention()
	s.client.finished = s.Ticks
	s.forgetAnswers()
	return true
}

func (s *step) retained() bool {
	if s.client.phase != retaining || !s.quorum(nil) {
		return false
	}
	s.client.phase, s.client.until, s.client.nextUntil = retained, s.client.nextUntil, 0
	s.client.topUp = noTopUp
	s.forgetReads()
	s.forgetAnswers()
	return true
}

// extend renews the client's own key on a node. The node also learns the fencing token of the lock. If the client has
// deleted this key while it waited for the lock, the key that is now on the node may be an old copy that a fault has
// restored. The client can extend such a key only after the waiting time of the restart guard is over. The same applies
// to a takeover, and to a key that has replaced a retained one.
func (s *step) extend() bool {
	doubtful := s.node.releasedWaiting[s.clientID-1] || s.node.unguarded[s.clientID-1] || s.client.phase == inheriting
	old := doubtful && s.node.dataAge < s.Guards[s.clientID-1] && !s.CountsOldKeys
	switch {
	case !s.client.extends || old:
		return false
	case s.client.reads:
		return s.stay()
	case s.hasKey(), s.ExtendsMissingKey && s.node.owner == 0:
		s.setOwnKey(s.expiry())
		s.succeed()
		return s.confirm()
	}
	s.node.ttl = s.expiry()
	return s.ExtendsAnyKey && s.node.owner != 0
}

// restore sets the client's key again on a node that has lost it. This counts as an extension of the lock only if the
// client uses WithSetNXOnExtend, an option of the drop-in for redsync. The request is an acquire.
func (s *step) restore() bool {
	guarded := s.node.dataAge < s.Guards[s.clientID-1] && !s.UnguardedRepair
	alone := !s.Configurations[s.client.config].has(1) // no other node can have extended the lock
	if s.client.reads || s.client.phase == inheriting || (alone && !s.SetNXOnExtend) {
		return false
	}
	if !s.client.extends || !s.usesNode() || s.node.owner != 0 || guarded || s.acquireIsOver() {
		return false
	}
	tooLate := s.client.phase == lapsed && !s.RestoresLate
	if tooLate && s.NoLateAcquires { // only a delayed request can arrive now
		return false
	}
	s.setOwnKey(s.expiry())
	return !s.SetNXOnExtend || tooLate || s.confirm()
}

// setOwnKey sets the client's key on the node. The node also learns the fencing token of the lock.
func (s *step) setOwnKey(ttl int8) {
	s.setKey(ttl)
	if s.Tokens > 0 {
		s.issueToken(max(s.latestToken(), s.client.token))
	}
}

// confirm records that the node has confirmed the client's latest request. The same answer also stands for the earlier
// renewals, because they promise less. An answer that cannot prolong the lock is left out.
func (s *step) confirm() bool {
	switch c := s.client; {
	case c.phase == raising:
		*s.answer() = answer{yes: true, token: c.token}
	case c.mayExtend() && c.nextUntil > c.until:
		*s.answer() = answer{yes: true, until: c.nextUntil}
	}
	return true
}

// retain keeps the key on the node for the WithMinHold duration. It gives the key a new value, so that a delayed
// renewal or release from the client no longer matches the key.
func (s *step) retain() bool {
	if s.client.phase != retaining && !s.hasRetained() || !s.hasKey() {
		return false
	}
	s.recordRelease()
	s.setRetainedKey(max(s.client.nextUntil, s.client.until))
	s.answer().yes = s.client.phase == retaining
	return true
}

func (s *step) unlock() bool {
	if s.client.phase == holding && s.ExtendsAfterUnlock { // the answers to its renewals still count
		s.client.phase = ended
		return true
	}
	return s.client.mayExtend() && s.endLock()
}

func (s *step) giveUp() bool {
	return (s.client.phase == asking || s.client.phase == raising || s.client.phase == retaining) && s.endLock()
}

// endLock ends the client's attempt to acquire the lock, or its use of the lock. The client's keys remain on the nodes
// until the releases arrive, or until the keys expire.
func (s *step) endLock() bool {
	*s.client = client{phase: ended, config: s.client.config, reads: s.client.reads, extends: s.client.extends, standsIn: s.client.standsIn, finished: s.client.finished}
	s.forgetReads()
	s.forgetAnswers()
	return true
}

// release deletes the client's own key on a node. If ReleasesWhileWaiting is true, a client can also delete its key
// while it waits for the lock. Afterwards, the client uses the same value again.
func (s *step) release() bool {
	waits := s.ReleasesWhileWaiting && s.client.phase == asking
	if s.hasEntry() && (s.client.phase == ended || waits) {
		return s.depart(waits)
	}
	if s.client.phase != ended && !waits || s.node.owner == 0 || s.node.owner != s.clientID && !s.ReleasesAny || !s.confirmRelease() {
		return false
	}
	if waits {
		*s.answer() = answer{}
	} else {
		s.recordRelease()
	}
	s.node.deleteKey()
	s.node.releasedWaiting[s.clientID-1] = waits
	return true
}

// handOver reserves the lock for a client that waits. The reservation expires after a tick if the client has not
// acquired the lock by then.
func (s *step) handOver() bool {
	if s.client.phase != asking || s.node.owner == 0 || s.node.owner == marker || s.node.owner == breaker || s.node.retained || s.clients[s.node.owner-1].phase != ended || !s.confirmRelease() {
		return false
	}
	s.recordRelease()
	s.setKey(1)
	return true
}

func (s *step) toNextConfig() bool     { return s.move(+1) }
func (s *step) toPreviousConfig() bool { return s.move(-1) }

// move switches a client that has not yet asked for the lock to the next or the previous entry of World.Configurations.
// The switch is not allowed if, since the latest tick, any client has used a configuration that is two entries away
// from the new one.
func (s *step) move(by int8) bool {
	to, behind := s.client.config+by, s.client.config-by
	if s.client.phase != idle || to < 0 || int(to) >= len(s.Configurations) {
		return false
	}
	used := s.usedConfigs
	if s.MovesFast {
		used = s.inUse()
	}
	if behind >= 0 && used&(1<<behind) != 0 && !s.SkipsJoint {
		return false
	}
	s.client.config = to
	s.usedConfigs |= 1 << to
	return true
}

// inUse returns the configurations that clients use at the moment. The result has one bit for each configuration.
func (s *state) inUse() (used uint8) {
	for _, c := range s.clients {
		if c.phase != ended {
			used |= 1 << c.config
		}
	}
	return used
}

// tick lets a tick pass on all clocks.
func (s *step) tick() bool {
	s.beat()
	for i := range s.nodes {
		n := &s.nodes[i]
		n.tick()
		n.dataAge = min(n.dataAge+1, minHold) // no restart guard is longer than minHold
		s.tickOldMaster(n)
		s.tickBreak(n)
		for c := range n.oldKeys {
			n.oldKeys[c] = max(0, n.oldKeys[c]-1)
			n.answers[c].until = max(0, n.answers[c].until-1)
		}
	}
	for i := range s.clients {
		c := &s.clients[i]
		c.until, c.nextUntil = max(0, c.until-1), max(0, c.nextUntil-1)
		c.delay = max(0, c.delay-1)
		untimed := c.phase == idle || c.phase == inheriting
		if c.until > 0 || untimed || (s.IgnoresUntil && c.phase == holding) {
			continue
		}
		s.client, s.clientID = c, int8(i+1)
		if s.ExtendsLate && c.mayExtend() {
			c.phase = lapsed
		} else {
			s.endLock()
		}
	}
	s.issuedBefore, s.usedConfigs = s.lastIssued, s.inUse()
	return true
}

// expiry returns the time to live of the client's keys and the validity of its lock, in ticks.
func (s *step) expiry() int8 { return s.expiryOf(s.clientID) }

func (w *World) expiryOf(client int8) int8 {
	ticks := int8(expiry)
	if w.Thirds {
		ticks++
	}
	if w.ShorterExpiry && client == 2 {
		ticks--
	}
	return ticks
}

// tick reduces the time to live of the key by a tick.
func (d *data) tick() {
	for i, ttl := range d.readers {
		d.readers[i] = max(0, ttl-1)
	}
	if d.ttl = max(0, d.ttl-1); d.ttl == 0 {
		d.deleteKey()
	}
}

func (d *data) deleteKey() { d.owner, d.retained, d.standIn, d.ttl = 0, false, false, 0 }

// setKey sets the key to the client's value, with the given time to live.
func (s *step) setKey(ttl int8) {
	s.node.owner, s.node.retained, s.node.ttl = s.value(), false, ttl
	s.node.standIn = false
	if s.ChecksLoss {
		s.recordKey()
	}
	if s.OldKeys {
		s.node.oldKeys[s.clientID-1] = ttl
	}
}

// hasKey reports whether the key has the client's value.
func (s *step) hasKey() bool {
	return !s.node.retained && !s.node.standIn && (s.node.owner == s.value() || s.SameValue && s.node.owner != 0)
}

func (s *step) usesNode() bool { return s.Configurations[s.client.config].has(s.nodeIndex) }

// answer returns the node's answer to the client.
func (s *step) answer() *answer { return &s.node.answers[s.clientID-1] }

func (s *step) forgetAnswers() {
	for i := range s.nodes {
		s.nodes[i].answers[s.clientID-1] = answer{}
	}
}

// quorum reports whether a majority of the nodes in each group of the client's configuration has answered yes. If the
// filter function is not nil, only the answers that it accepts are counted.
func (s *step) quorum(counts func(answer) bool) bool {
	return s.quorumOfNodes(func(n *node) bool {
		a := n.answers[s.clientID-1]
		return a.yes && (counts == nil || counts(a))
	})
}

// quorumOfNodes reports whether counts accepts a majority of the nodes in each group of the client's configuration.
func (s *step) quorumOfNodes(counts func(*node) bool) bool {
	for _, group := range s.Configurations[s.client.config] {
		votes, needed := 0, len(group)/2+1
		if s.HalfIsEnough {
			needed = (len(group) + 1) / 2
		}
		for _, name := range group {
			if counts(&s.nodes[name-'a']) {
				votes++
			}
		}
		if votes < needed {
			return false
		}
	}
	return true
}
