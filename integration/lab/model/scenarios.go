package model

import "flag"

var all = flag.Bool("model.all", false, "also search the worlds that take longer than a second")

// A Scenario is a world, with the expected result of a search in this world.
type Scenario struct {
	Name  string
	large bool // the search takes longer than a second
	World
	Broken string // the promise that the lock breaks in this world, or empty
}

// Selected returns the scenarios that a test should run. Without the flag -model.all, it leaves out the slow ones.
func Selected(scenarios []Scenario) (selected []Scenario) {
	for _, sc := range scenarios {
		if *all || !sc.large {
			selected = append(selected, sc)
		}
	}
	return selected
}

func guards(ticks int8) [3]int8 { return [3]int8{ticks, ticks, ticks} }

func delays(ticks int8) [3]int8 { return [3]int8{ticks, ticks, ticks} }

var restarts = []rule{restart, restartEmpty, promote}

// Promises lists worlds in which all guarantees of the lock must hold.
var Promises = []Scenario{
	{"one node", false, World{Clients: 3, Configurations: one}, ""},
	{"one node, WithMinHold", false, World{Clients: 3, Configurations: one, Retains: true}, ""},
	{"one node, restart guard", false, World{Clients: 3, Configurations: one, Guards: guards(expiry), OldKeys: true, Faults: restarts}, ""},
	{"one node, restart guard, WithMinHold", false, World{Clients: 3, Configurations: one, Retains: true, Guards: guards(minHold), OldKeys: true, Faults: restarts}, ""},
	{"one node, restart guard, fencing tokens", true, World{Clients: 3, Configurations: one, Tokens: 4, Guards: guards(expiry), OldKeys: true, Faults: restarts}, ""},
	{"one node, fencing tokens although two clients hold the lock", true, World{Clients: 3, Configurations: one, Tokens: 4, Overlap: true, Faults: []rule{loseData}}, ""},
	{"two nodes", false, World{Clients: 2, Configurations: two}, ""},
	{"three nodes", false, World{Clients: 3, Configurations: three}, ""},
	{"three nodes, WithMinHold", false, World{Clients: 3, Configurations: three, Retains: true}, ""},
	{"three nodes, fencing tokens", true, World{Clients: 3, Configurations: three, Tokens: 4}, ""},
	{"three nodes, restart guard", true, World{Clients: 2, Configurations: three, Lengthens: true, Guards: guards(expiry), OldKeys: true, Faults: restarts}, ""},
	{"three nodes, restart guard, clients release nodes while they wait", true, World{Clients: 2, Configurations: three, ReleasesWhileWaiting: true, Lengthens: true, Guards: guards(expiry), Faults: []rule{undoRelease}}, ""},
	{"three nodes, restart guard, three clients", true, World{Clients: 3, Configurations: three, Guards: guards(expiry), Faults: []rule{restartEmpty}}, ""},
	{"three nodes, restart guard, WithMinHold", false, World{Clients: 2, Configurations: three, Retains: true, Guards: guards(minHold), Faults: []rule{restartEmpty}}, ""},
	{"three nodes, restart guard, WithSetNXOnExtend", false, World{Clients: 2, Configurations: three, SetNXOnExtend: true, Guards: guards(expiry), Faults: []rule{restartEmpty}}, ""},
	{"three nodes, restart guard, fencing tokens", true, World{Clients: 2, Configurations: three, Tokens: 4, Guards: guards(expiry), Faults: []rule{restartEmpty}}, ""},
	{"from one node to three and back", true, World{Clients: 3, Configurations: moves}, ""},
	{"from one node to three and back, WithMinHold", false, World{Clients: 2, Configurations: moves, Retains: true}, ""},
	{"from one node to three and back, restart guard", true, World{Clients: 2, Configurations: moves, Guards: guards(expiry), Faults: []rule{restartEmpty}}, ""},
	{"from one node to three and back, fencing tokens", true, World{Clients: 2, Configurations: moves, Tokens: 4}, ""},
	{"one node, an old master serves a busy lock for a moment", false, World{Clients: 3, Configurations: one, Faults: failoverWhileHeld}, ""},
	{"one node, restart guard covers the old master", false, World{Clients: 3, Configurations: one, OldMasterServes: 1, Guards: guards(expiry + 1), Faults: failoverWithRefusals}, ""},
	{"one node, restart guard covers the old master, releases are repeated", false, World{Clients: 3, Configurations: one, OldMasterServes: 1, Guards: guards(expiry + 1), RepeatsRelease: true, Faults: failover}, ""},
	{"one node, restart guard covers the old master, fencing tokens", false, World{Clients: 2, Configurations: one, OldMasterServes: 1, Guards: guards(expiry + 1), Tokens: 4, Faults: failover}, ""},
	{"three nodes, restart guard covers the old masters", true, World{Clients: 2, Configurations: three, OldMasterServes: 1, Guards: guards(expiry + 1), RepeatsRelease: true, Faults: failover}, ""},
	{"one node, late renewals", false, World{Clients: 3, Configurations: one, Thirds: true, Retains: true, AcquiresInOrder: true, ChecksRelease: true, ChecksRetention: true}, ""},
	{"one node, late renewals and acquires", false, World{Clients: 3, Configurations: one, Thirds: true, Retains: true, ChecksRetention: true}, ""},
	{"one node, late renewals and acquires, fencing tokens", false, World{Clients: 2, Configurations: one, Thirds: true, Tokens: 4}, ""},
	{"one node, late renewals and acquires, restart guard", false, World{Clients: 2, Configurations: one, Thirds: true, Guards: guards(expiry + 1), OldKeys: true, Faults: restarts}, ""},
	{"three nodes, late renewals", false, World{Clients: 2, Configurations: three, Thirds: true, Retains: true, AcquiresInOrder: true, ChecksRelease: true, ChecksRetention: true}, ""},
	{"three nodes, late renewals and acquires", false, World{Clients: 2, Configurations: three, Thirds: true, Retains: true, ChecksRetention: true}, ""},
	{"one node, a value recurs", false, World{Clients: 3, Configurations: one, ValueRecurs: true, Faults: recurrence}, ""},
	{"one node, a value recurs in one Redis client", false, World{Clients: 3, Configurations: one, ValueRecurs: true, OneRedisClient: true, LeavesRelease: true, Faults: recurrence}, ""},
	{"three nodes, a value recurs in one Redis client, and no call waits for it", true, World{Clients: 3, Configurations: three, ValueRecurs: true, OneRedisClient: true, LeavesRelease: true, UnlocksEarly: true, Faults: recurrence}, ""},
	{"three nodes, a value recurs", true, World{Clients: 3, Configurations: three, ValueRecurs: true, Faults: recurrence}, ""},
	{"one node, start delay, keys vanish at any time", false, World{Clients: 3, Configurations: one, Delays: delays(expiry), NoLateAcquires: true, Faults: []rule{loseData}}, ""},
	{"one node, start delay, late requests", false, World{Clients: 3, Configurations: one, Thirds: true, Delays: delays(expiry + 1), Faults: []rule{loseDataBetweenDelays}}, ""},
	{"one node, start delay covers the old master", true, World{Clients: 3, Configurations: one, OldMasterServes: 2, ServesPastKey: true, RepeatsRelease: true, Delays: delays(expiry + 2), Faults: failover}, ""},
	{"three nodes, start delay", false, World{Clients: 2, Configurations: three, Delays: delays(expiry), Faults: []rule{loseDataBetweenDelays}}, ""},
}

// Assumptions lists worlds in which one of redlatch's assumptions does not hold. In each of these worlds, the search
// must find a violation of one of the lock's guarantees.
var Assumptions = []Scenario{
	{"The clock of a server is set forward", false, World{Clients: 2, Configurations: one, Faults: []rule{setForward}}, TwoHolders},
	{"Both clocks of a client are wrong", false, World{Clients: 2, Configurations: one, Faults: []rule{stopClocks}}, TwoHolders},
	{"A holder continues after `Until`", false, World{Clients: 2, Configurations: one, IgnoresUntil: true}, TwoHolders},
	{"A node loses a confirmed key", false, World{Clients: 2, Configurations: three, Faults: []rule{restartEmpty}}, TwoHolders},
	{"Two clients use the same value", false, World{Clients: 2, Configurations: one, SameValue: true}, TwoHolders},
	{"A value recurs in another Redis client while its release is under way", false, World{Clients: 3, Configurations: one, ValueRecurs: true, LeavesRelease: true, Faults: recurrence}, TwoHolders},
	{"The release of a recurring value is delayed on the wire", false, World{Clients: 3, Configurations: one, ValueRecurs: true, ReleaseOnTheWire: true, Faults: recurrence}, TwoHolders},
	{"One client does not use the restart guard", false, World{Clients: 2, Configurations: one, Faults: []rule{restartEmpty}, Guards: [3]int8{expiry, 0}}, TwoHolders},
	{"The restart guard of one client is shorter than the expiry of another", false, World{Clients: 2, Configurations: one, Faults: []rule{restartEmpty}, Guards: [3]int8{expiry, expiry - 1}}, TwoHolders},
	{"The restart guard of one client is shorter than `WithMinHold` of another", false, World{Clients: 2, Configurations: one, Retains: true, Faults: []rule{restartEmpty}, Guards: [3]int8{minHold, expiry}}, NotRetained},
	{"Clients use configurations that are two steps apart", false, World{Clients: 2, Configurations: moves, SkipsJoint: true}, TwoHolders},
	{"The clock of a node that has lost its counter is behind the fencing tokens", false, World{Clients: 2, Configurations: one, Tokens: 3, ClocksDiffer: true, Faults: []rule{restartEmpty}, Guards: guards(expiry)}, TokenFalls},
	{"Clients change their configuration in less time than the clocks of nodes differ by", true, World{Clients: 2, Configurations: movesBack, Tokens: 3, MovesFast: true}, TokenFalls},
	{"An old master serves a free lock, without the restart guard", false, World{Clients: 2, Configurations: one, Faults: failover}, TwoHolders},
	{"A lock on an old master outlasts the key on the new master", false, World{Clients: 2, Configurations: one, OldMasterServes: 1, Faults: failoverWhileHeld}, TwoHolders},
	{"A release runs on both masters, because its reply was lost", false, World{Clients: 3, Configurations: one, LosesConfirmation: true, Faults: failoverWhileHeld}, TwoHolders},
	{"The restart guard covers the expiry, but not the time for which an old master serves", false, World{Clients: 2, Configurations: one, OldMasterServes: 1, Guards: guards(expiry), Faults: failover}, TwoHolders},
	{"A key is extended on the new master and expires on the old one, despite the restart guard", false, World{Clients: 2, Configurations: one, OldMasterServes: 1, ServesPastKey: true, Guards: guards(expiry + 1), Faults: failover}, TwoHolders},
	{"An old master that still serves lacks a key of the new master", false, World{Clients: 1, Configurations: one, Faults: failoverWithRefusals}, LostNeedlessly},
	{"The first copy of an acquire arrives after the release", false, World{Clients: 1, Configurations: one, Thirds: true, ChecksRelease: true}, Revived},
	{"One client does not use the start delay", false, World{Clients: 2, Configurations: one, Delays: [3]int8{expiry, 0}, NoLateAcquires: true, Faults: []rule{loseData}}, TwoHolders},
	{"The start delay covers the expiry, but not the time for which an old master serves", false, World{Clients: 2, Configurations: one, OldMasterServes: 2, Delays: delays(expiry), Faults: failover}, TwoHolders},
	{"A retained key vanishes, despite the start delay", false, World{Clients: 2, Configurations: one, Retains: true, Delays: delays(expiry), NoLateAcquires: true, Faults: []rule{loseData}}, NotRetained},
	{"The key vanishes again during the start delay, and a late acquire restores the old key", false, World{Clients: 2, Configurations: one, Thirds: true, Delays: delays(expiry + 1), Faults: []rule{loseData}}, TwoHolders},
}

// Errors lists worlds in which the protocol has a deliberate error. Redlatch itself has none of these errors.
var Errors = []Scenario{
	{"half of the nodes are a quorum", false, World{Clients: 2, Configurations: two, HalfIsEnough: true}, TwoHolders},
	{"a release deletes the key of any client", false, World{Clients: 3, Configurations: one, ReleasesAny: true}, TwoHolders},
	{"the release of a recurring value is retried", false, World{Clients: 3, Configurations: one, ValueRecurs: true, RetriesRelease: true, Faults: recurrence}, TwoHolders},
	{"an acquire overtakes the release of its value", false, World{Clients: 3, Configurations: one, ValueRecurs: true, OneRedisClient: true, LeavesRelease: true, OvertakesRelease: true, Faults: recurrence}, TwoHolders},
	{"Unlock leaves the release of a recurring value to the Redis client", false, World{Clients: 3, Configurations: one, ValueRecurs: true, UnlocksEarly: true, Faults: recurrence}, TwoHolders},
	{"an old renewal shortens a retained lock", false, World{Clients: 2, Configurations: one, Retains: true, AcquiresInOrder: true, RetainsOldValue: true}, NotRetained},
	{"a lost key is set again without the restart guard", false, World{Clients: 2, Configurations: three, UnguardedRepair: true, SetNXOnExtend: true, Faults: []rule{restartEmpty}, Guards: guards(expiry)}, TwoHolders},
	{"an extension counts an old key", true, World{Clients: 2, Configurations: three, ReleasesWhileWaiting: true, CountsOldKeys: true, Guards: guards(expiry), Faults: []rule{undoRelease}}, TwoHolders},
	{"fencing tokens are not written back", false, World{Clients: 2, Configurations: three, Tokens: 3, NoWriteBack: true}, TokenFalls},
	{"fencing tokens do not follow the clock", true, World{Clients: 2, Configurations: movesBack, Tokens: 3, IgnoresClock: true}, TokenFalls},
	{"a confirmed release is repeated on the other master", false, World{Clients: 3, Configurations: one, RepeatsRelease: true, Faults: failoverWhileHeld}, TwoHolders},
	{"the answer of a replica ends a lock", false, World{Clients: 2, Configurations: one, OldMasterServes: 1, Guards: guards(expiry + 1), CountsReplica: true, Faults: failoverWithRefusals}, LostNeedlessly},
	{"a late renewal sets the key of a released lock", false, World{Clients: 1, Configurations: one, Thirds: true, AcquiresInOrder: true, ChecksRelease: true, ExtendsMissingKey: true}, Revived},
	{"a late renewal changes a key that has another value", false, World{Clients: 1, Configurations: one, Thirds: true, Retains: true, ChecksRetention: true, ExtendsAnyKey: true}, Shortened},
	{"a late copy of an acquire shortens a retained lock", false, World{Clients: 1, Configurations: one, Thirds: true, Retains: true, ChecksRetention: true, RetainsOldValue: true}, Shortened},
	{"the answer to a renewal counts after the release", false, World{Clients: 2, Configurations: one, Thirds: true, ExtendsAfterUnlock: true}, TwoHolders},
	{"the validity counts from the answer to a renewal", false, World{Clients: 2, Configurations: one, Thirds: true, CountsFromAnswer: true}, TwoHolders},
	{"the answer to a renewal counts for a later renewal", false, World{Clients: 2, Configurations: one, Thirds: true, CountsFromLastRenewal: true}, TwoHolders},
	{"the validity counts from the second copy of an acquire", false, World{Clients: 2, Configurations: one, Thirds: true, CountsFromLastCopy: true}, TwoHolders},
	{"a copy of an acquire takes the key of another client for its own", false, World{Clients: 2, Configurations: one, Thirds: true, CountsAnyKey: true}, TwoHolders},
	{"the start delay counts from the request", false, World{Clients: 2, Configurations: one, Delays: delays(expiry), DelaysFromRequest: true, NoLateAcquires: true, Faults: []rule{loseData}}, TwoHolders},
}
