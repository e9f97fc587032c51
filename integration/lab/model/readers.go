package model

import "slices"

// With WithShared, a client is a reader. While readers hold the lock, its key contains a marker, and a set contains an
// entry for each reader. Writers know nothing of the set, so their rules are those of a plain lock. The model leaves out
// the order of the wait queue, which can only make a node refuse a reader.

// marker is the owner of a key that readers share.
const marker = 4

// WriterBesideReader describes a violation that holdLock and beginWork detect.
const WriterBesideReader = "a writer and a reader hold the lock"

// withReaders returns the given faults, and the events that only worlds with readers have.
func withReaders(faults ...rule) []rule {
	return append([]rule{
		{"{client} uses WithShared", "", (*step).becomeReader},
		{"{node} serves a reader, and reserves the lock for {client}", "", (*step).reserveForReaders},
	}, faults...)
}

var (
	evictReaders = rule{"{node} evicts the set of readers", "", func(s *step) bool {
		s.node.readers = [3]int8{}
		return true
	}}
	evictMarker = rule{"{node} evicts the key, but keeps the set of readers", "", func(s *step) bool {
		s.node.deleteKey()
		return true
	}}
	promoteReaders = rule{"{node} is replaced by a replica that lacks the latest writes, and has an old entry of {client}", "", func(s *step) bool {
		if !s.client.reads || !promote.do(s) {
			return false
		}
		s.node.owner, s.node.readers[s.clientID-1] = marker, s.node.ttl
		return true
	}}
)

func (s *step) becomeReader() bool {
	s.client.reads = true
	return s.client.phase == idle
}

// shared reports whether the key contains the marker, and the set of readers exists.
func (s *step) shared() bool {
	return s.node.owner == marker && (s.node.readers != [3]int8{} || s.JoinsWithoutSet)
}

// hasEntry reports whether the node counts the client as a reader.
func (s *step) hasEntry() bool { return s.shared() && s.node.readers[s.clientID-1] > 0 }

// setEntry sets the time to live of the client's entry. The marker lasts as long as the last entry.
func (s *step) setEntry(ttl int8) {
	if s.node.owner != marker {
		s.node.owner, s.node.readers = marker, [3]int8{}
	}
	s.node.readers[s.clientID-1] = ttl
	s.node.ttl = slices.Max(s.node.readers[:])
	if s.OldKeys {
		s.node.oldKeys[s.clientID-1] = max(s.node.oldKeys[s.clientID-1], ttl)
	}
}

// guarded reports whether the restart guard of the client refuses the node.
func (s *step) guarded() bool { return s.node.dataAge < s.Guards[s.clientID-1] }

// join is like grant for a reader. It also stands for restore, because it can happen while the client holds the lock.
func (s *step) join() bool {
	switch {
	case s.client.phase == idle, !s.usesNode(), s.NoLateAcquires && s.client.phase != asking:
		return false
	case s.guarded() && !(s.UnguardedJoin && s.shared()), s.paused():
		return false
	case s.node.owner != 0 && !s.hasKey() && !s.shared():
		return false
	}
	s.setEntry(s.expiry())
	s.node.releasedWaiting[s.clientID-1] = false
	if s.client.phase == asking {
		*s.answer() = answer{yes: true}
	}
	return true
}

// reserveForReaders reserves a free key for any client, or an entry for a reader. The client may have stopped waiting
// meanwhile.
func (s *step) reserveForReaders() bool {
	switch {
	case s.client.phase == idle, s.NoLateAcquires && s.client.phase != asking, !s.usesNode(), s.guarded(), s.paused():
		return false
	case s.node.owner == 0:
		s.setKey(1)
	case s.client.reads && s.shared() && !s.hasEntry():
		s.setEntry(1)
	}
	return true
}

// stay is like extend for a reader.
func (s *step) stay() bool {
	switch {
	case s.CountsMarker && s.shared():
		s.node.ttl = s.expiry()
	case s.hasEntry():
		s.setEntry(s.expiry())
	default:
		return false
	}
	return s.confirm()
}

// depart removes the entry of a reader. The last reader stores its own value in the key, and then releases it like a writer.
func (s *step) depart(waits bool) bool {
	s.setEntry(0)
	if s.node.ttl == 0 || s.ReaderFreesLock {
		s.node.owner, s.node.ttl = s.clientID, 1
	}
	if waits {
		*s.answer() = answer{}
	}
	s.node.releasedWaiting[s.clientID-1] = waits
	return true
}

// Readers lists worlds with readers: first those that keep all guarantees, then those with deliberate errors.
var Readers = []Scenario{
	{"readers, one node", false, World{Clients: 3, Configurations: one, Faults: withReaders()}, ""},
	{"readers, one node, late requests", true, World{Clients: 3, Configurations: one, Thirds: true, Faults: withReaders()}, ""},
	{"readers, one node, the set is evicted", false, World{Clients: 3, Configurations: one, Faults: withReaders(evictReaders)}, ""},
	{"readers, one node, restart guard", true, World{Clients: 3, Configurations: one, Lengthens: true, Guards: guards(expiry), OldKeys: true, Faults: withReaders(restart, restartEmpty, promote, promoteReaders)}, ""},
	{"readers, one node, restart guard covers the old master", false, World{Clients: 2, Configurations: one, OldMasterServes: 1, Guards: guards(expiry + 1), RepeatsRelease: true, Faults: withReaders(failover...)}, ""},
	{"readers, one node, start delay", true, World{Clients: 3, Configurations: one, Delays: delays(expiry), NoLateAcquires: true, Faults: withReaders(loseData, evictMarker)}, ""},
	{"readers, two nodes", true, World{Clients: 3, Configurations: two, Faults: withReaders()}, ""},
	{"readers, three nodes", false, World{Clients: 2, Configurations: three, Faults: withReaders()}, ""},
	{"readers, three nodes, restart guard", true, World{Clients: 2, Configurations: three, Guards: guards(expiry), Faults: withReaders(restartEmpty)}, ""},
	{"readers, from one node to three and back", true, World{Clients: 2, Configurations: moves, Faults: withReaders()}, ""},

	{"a reader joins an old marker without the restart guard", false, World{Clients: 3, Configurations: one, UnguardedJoin: true, Guards: guards(expiry), OldKeys: true, Faults: withReaders(promoteReaders)}, WriterBesideReader},
	{"a reader joins a marker whose set is evicted", false, World{Clients: 3, Configurations: one, JoinsWithoutSet: true, Faults: withReaders(evictReaders)}, WriterBesideReader},
	{"the first reader to finish frees the lock", false, World{Clients: 3, Configurations: one, ReaderFreesLock: true, Faults: withReaders()}, WriterBesideReader},
	{"a reader takes the marker for its vote", false, World{Clients: 3, Configurations: one, CountsMarker: true, Faults: withReaders()}, WriterBesideReader},
}
