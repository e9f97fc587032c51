package model

// A top-up gives the key of a held lock to the nodes that lack it. The holder reads all nodes. If a quorum has its value,
// the holder sends a guarded SET NX for the rest of the expiry to each node that had no key. The validity does not move.
// A top-up also lengthens the keys that exist: see lengthen.go. A retained lock is topped up too: see retained.go.
//
// A holder can top up at any time and any number of times, which covers every schedule. The request is an acquire, so it
// can arrive at any later time and repeatedly. With World.NoLateAcquires, it arrives at most once, while its lane waits.
//
// Exclusion does not depend on the read, which only keeps keys from lost locks. The large worlds therefore have
// World.SkipsRead. Their results cover the real protocol, because a request need not arrive.

var topUpRules = []rule{
	{"{client} begins a top-up", "internal/lock/round/topup.go attempt", (*step).beginTopUp},
	{"{node} answers the read of {client}", "internal/lock/round/topup.go read", (*step).answerRead},
	{"{client} sends its top-up to {node}", "internal/lock/round/topup.go set", (*step).sendTopUp},
	{"{node} receives the top-up of {client}", "internal/protocol/scripts/vote.lua", func(s *step) bool { return s.receiveTopUp(heldValue) }},
	{"{node} has no key, and receives the release of {client}", "internal/protocol/scripts/release.lua", (*step).releaseNothing},
}

// These constants describe the violations that only a top-up can cause.
const (
	ToppedUpLost    = "a lock receives a new key although it was lost before the top-up began"
	RevivedOnQuorum = "the key of a released lock is set again on a quorum"
)

// A topUpStage is the state of a client's latest top-up.
type topUpStage int8

const (
	noTopUp     topUpStage = iota
	reading                // the client has sent its reads
	readingLost            // the same, but no quorum had the key then, and no node has received it since
)

// A topUp is the state of a client's top-ups on one node.
type topUp struct {
	found finding
	// ttl is the shortest time to live of the requests that can still arrive, or 0 without any. A longer request needs no
	// further record, because a late acquire or a lengthening has the same effect.
	ttl [valueKinds]int8
}

// A finding is the answer to the read of a top-up.
type finding int8

const (
	unread finding = iota // a key of another client is like no answer
	ownKey
	noKey
)

func (s *step) topUp() *topUp { return &s.node.topUps[s.clientID-1] }

// mayTopUp reports whether the lock is valid or retained, as far as the client knows.
func (s *step) mayTopUp() bool {
	phase := s.client.phase
	return s.clientID <= s.TopsUp && (phase == holding || phase == passed || phase == retained)
}

func (s *step) beginTopUp() bool {
	if !s.mayTopUp() || (s.TopsUpOnce && s.client.topUp != noTopUp) {
		return false
	}
	kind := s.currentValue()
	if s.SkipsRead {
		for i := range s.nodes {
			s.nodes[i].topUps[s.clientID-1].send(kind, s.client.until)
		}
		return true
	}
	s.forgetReads()
	s.client.topUp = reading
	if s.ChecksLoss && !s.quorumOfNodes(func(n *node) bool { return s.matches(n, kind) }) {
		s.client.topUp = readingLost
	}
	return true
}

func (s *step) answerRead() bool {
	switch {
	case s.client.topUp == noTopUp, !s.mayTopUp(), s.topUp().found != unread:
		return false
	case s.matches(s.node, s.currentValue()):
		s.topUp().found = ownKey
	case s.node.owner == 0:
		s.topUp().found = noKey
	}
	return true
}

func (s *step) sendTopUp() bool {
	t := s.topUp()
	if !s.mayTopUp() || t.found != noKey {
		return false
	}
	confirmed := s.quorumOfNodes(func(n *node) bool { return n.topUps[s.clientID-1].found == ownKey })
	if !confirmed && !s.UnconfirmedTopUp {
		return false
	}
	if s.client.topUp == readingLost {
		s.broken = ToppedUpLost
	}
	t.send(s.currentValue(), s.client.until)
	return true
}

func (t *topUp) send(kind valueKind, ttl int8) {
	if t.ttl[kind] == 0 || ttl < t.ttl[kind] {
		t.ttl[kind] = ttl
	}
}

func (s *step) receiveTopUp(kind valueKind) bool {
	ttl := s.topUp().ttl[kind]
	if ttl == 0 {
		return false
	}
	guarded := s.guarded() && !s.UnguardedTopUp
	joins := s.client.reads && s.shared() && !s.hasEntry()
	sets := s.node.owner == 0 || joins || (s.TopUpSetsExpiry && s.hasKey())
	if sets && !guarded {
		s.setMissingKey(kind, ttl)
	}
	if s.NoLateAcquires { // otherwise the client may have given up on the request while its lock was valid
		s.topUp().ttl[kind] = 0
		if s.client.phase == lapsed && !s.TopUpNeverForfeits {
			s.endLock()
		}
	}
	return true
}

func (s *step) setMissingKey(kind valueKind, ttl int8) {
	switch {
	case s.client.reads:
		s.setEntry(ttl)
	case kind == retainedValue:
		s.setRetainedKey(ttl)
	default:
		s.setOwnKey(ttl)
	}
	if s.clientID == 1 && s.firstUse.callReturned { // the value recurs, so client 2 takes the key for its own
		s.node.owner = 2
	}
	revived := func(n *node) bool { return s.matches(n, kind) && n.releasedForGood[n.owner-1] }
	if s.ChecksMinority && s.quorumOfNodes(revived) {
		s.broken = RevivedOnQuorum
	}
}

// releaseNothing runs a release that finds no key. Only the worlds that look for revived keys need this event.
func (s *step) releaseNothing() bool {
	releases := s.client.phase == ended && s.value() == s.clientID
	if !s.AcquiresInOrder || !releases || s.node.owner != 0 {
		return false
	}
	s.node.releasedForGood[s.clientID-1] = true
	s.drainLane(s.clientID)
	return true
}

// drainLane is called for the release of a client. Each top-up of the held lock was ahead in the lane, so it has ended.
func (s *step) drainLane(client int8) {
	if s.NoLateAcquires && !s.TopUpBesideLane {
		s.node.topUps[client-1].ttl[heldValue] = 0
	}
}

// recordKey is called when a node sets a key of the client, whose lock can then have a quorum again.
func (s *step) recordKey() {
	for i := range s.clients {
		id := int8(i + 1)
		sameValue := id == s.clientID || (s.TakesOver && max(id, s.clientID) == successor)
		if c := &s.clients[i]; sameValue && c.topUp == readingLost {
			c.topUp = reading
		}
	}
}

func (s *step) forgetReads() {
	for i := range s.nodes {
		s.nodes[i].topUps[s.clientID-1].found = unread
	}
}
