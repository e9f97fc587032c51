package model

// The drop-in for redsync lets the nodes decide an extension. With World.ExtendsLate, a lock therefore only lapses when its
// validity ends: the client does not hold it, but holds it again if a quorum extends keys that still exist. A missing key
// is not restored. WithSetNXOnExtend then acquires a new lock, which the model treats as another client.

// mayExtend reports whether the client sends renewals, and counts their answers.
func (c *client) mayExtend() bool {
	return c.phase == holding || c.phase == lapsed || c.phase == inheriting
}

// checkResumed sets s.broken if the client must not hold its lapsed lock again.
func (s *step) checkResumed() {
	s.checkOtherHolders()
	if s.client.token < s.lastToken {
		s.broken = TokenFalls
	}
}

// Lapses lists the worlds in which clients extend their locks after the end of the validity.
var Lapses = []Scenario{
	{"one node, late extensions", false, World{Clients: 3, Configurations: one, ExtendsLate: true, Thirds: true}, ""},
	{"three nodes, late extensions", false, World{Clients: 2, Configurations: three, ExtendsLate: true}, ""},
	{"one node, late extensions, restart guard", false, World{Clients: 2, Configurations: one, ExtendsLate: true, SetNXOnExtend: true, Guards: guards(expiry), OldKeys: true, Faults: restarts}, ""},
	{"three nodes, late extensions, restart guard", true, World{Clients: 2, Configurations: three, ExtendsLate: true, SetNXOnExtend: true, Guards: guards(expiry), Faults: []rule{restartEmpty}}, ""},
	{"three nodes, late extensions, clients release nodes while they wait", true, World{Clients: 2, Configurations: three, ExtendsLate: true, ReleasesWhileWaiting: true, Guards: guards(expiry), Faults: []rule{undoRelease}}, ""},
	{"one node, late extensions, restart guard covers the old master", false, World{Clients: 2, Configurations: one, ExtendsLate: true, OldMasterServes: 1, Guards: guards(expiry + 1), Faults: failover}, ""},
	{"one node, late extensions, fencing tokens", false, World{Clients: 2, Configurations: one, ExtendsLate: true, SetNXOnExtend: true, Tokens: 4, NoLateAcquires: true}, ""},
	{"three nodes, late extensions, fencing tokens", true, World{Clients: 2, Configurations: three, ExtendsLate: true, SetNXOnExtend: true, Tokens: 3, NoLateAcquires: true}, ""},

	// A limit: the client holds the lock alone, but with its old token, which the protected resource rejects.
	{"An acquire arrives after the next holder's turn, and a late extension finds its key", false, World{Clients: 2, Configurations: one, ExtendsLate: true, Tokens: 4}, TokenFalls},

	// A deliberate error.
	{"a late extension restores its key", false, World{Clients: 2, Configurations: one, ExtendsLate: true, SetNXOnExtend: true, Tokens: 4, NoLateAcquires: true, RestoresLate: true}, TokenFalls},
}
