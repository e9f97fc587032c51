package model

// TopUps lists the worlds in which holders top up.
var TopUps = []Scenario{
	{"top-ups", false, World{Clients: 2, Configurations: three, TopsUp: 2, SkipsRead: true}, ""},
	{"top-ups, WithMinHold", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, Retains: true, ChecksRetention: true}, ""},
	{"top-ups, releases", false, World{Clients: 1, Configurations: three, TopsUp: 1, NoLateAcquires: true, AcquiresInOrder: true, ChecksRelease: true}, ""},
	{"top-ups, keys vanish at any time", false, World{Clients: 1, Configurations: three, TopsUp: 1, ChecksLoss: true, Faults: []rule{loseData}}, ""},
	{"top-ups, late extensions, restart guard", true, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, ExtendsLate: true, Guards: guards(expiry), Faults: []rule{restartEmpty}}, ""},
	{"top-ups, late extensions, fencing tokens", true, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, ExtendsLate: true, Tokens: 3, NoLateAcquires: true}, ""},
	{"top-ups, a value recurs", false, World{Clients: 3, Configurations: three, TopsUp: 1, SkipsRead: true, ValueRecurs: true, Faults: recurrence}, ""},
	{"top-ups, a value recurs with a shorter expiry", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, ValueRecurs: true, ShorterExpiry: true, ChecksLengthening: true, Faults: recurrence}, ""},
	{"top-ups, takeover, restart guard", true, World{Clients: 3, Configurations: three, TopsUp: 1, SkipsRead: true, TakesOver: true, Guards: guards(expiry), Faults: []rule{restartEmpty}}, ""},
	{"top-ups of both holders, takeover", false, World{Clients: 3, Configurations: three, TopsUp: 2, SkipsRead: true, TakesOver: true}, ""},
	{"one top-up, a successor releases", false, World{Clients: 2, Configurations: three, TopsUp: 1, TopsUpOnce: true, TakesOver: true, NoLateAcquires: true, AcquiresInOrder: true, ChecksLoss: true, ChecksMinority: true}, ""},
	{"top-ups, takeover with a shorter expiry", false, World{Clients: 3, Configurations: three, TopsUp: 2, SkipsRead: true, TakesOver: true, ShorterExpiry: true}, ""},
	{"top-ups, Detach, takeover with a shorter expiry", true, World{Clients: 3, Configurations: three, TopsUp: 1, SkipsRead: true, TakesOver: true, Detaches: true, ShorterExpiry: true}, ""},
	{"top-ups, Detach, a successor releases", false, World{Clients: 2, Configurations: three, TopsUp: 1, TopsUpOnce: true, TakesOver: true, Detaches: true, NoLateAcquires: true, AcquiresInOrder: true, ChecksLoss: true}, ""},
	{"top-ups, WithMinHold, keys vanish at any time", false, World{Clients: 1, Configurations: three, TopsUp: 1, TopsUpOnce: true, Retains: true, NoLateAcquires: true, AcquiresInOrder: true, ChecksLoss: true, ChecksRelease: true, Faults: []rule{loseData}}, ""},
	{"top-ups, WithMinHold, restart guard", true, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, Retains: true, Guards: guards(minHold), Faults: []rule{restartEmpty}}, ""},
	{"top-ups, readers", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, Faults: withReaders()}, ""},
	{"top-ups, break", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, Faults: breaks}, ""},
	{"top-ups, break --now", false, World{Clients: 1, Configurations: three, TopsUp: 1, ChecksLoss: true, Faults: []rule{breakNow}}, ""},

	// Limits. The keys of a released lock admit no second holder, but block the lock until they expire. The last two limits
	// are the reason why the real holder tops up only the minority that has not confirmed its latest round.
	{"A successor releases after the read of a top-up", false, World{Clients: 2, Configurations: three, TopsUp: 1, TakesOver: true, NoLateAcquires: true, AcquiresInOrder: true, ChecksRelease: true}, Revived},
	{"The release of a successor is under way during two top-ups", false, World{Clients: 2, Configurations: three, TopsUp: 1, TakesOver: true, NoLateAcquires: true, AcquiresInOrder: true, ChecksMinority: true}, RevivedOnQuorum},
	{"Detach reaches a node after the release of the successor, during a top-up", false, World{Clients: 2, Configurations: three, TopsUp: 1, TopsUpOnce: true, TakesOver: true, Detaches: true, NoLateAcquires: true, AcquiresInOrder: true, ChecksMinority: true}, RevivedOnQuorum},

	// Limits of lengthening. The key admits no second holder, and expires at most one expiry after the request has arrived.
	{"A lengthened key outlasts the shorter expiry of a successor", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, TakesOver: true, Detaches: true, ShorterExpiry: true, ChecksLengthening: true}, Outlasts},
	{"A broken lock is lengthened on a node that break has missed", false, World{Clients: 1, Configurations: three, TopsUp: 1, ChecksLoss: true, ChecksLengthening: true, Faults: []rule{breakNow}}, LengthenedLost},

	// Deliberate errors.
	{"a top-up needs no quorum, and keys vanish", false, World{Clients: 1, Configurations: three, TopsUp: 1, ChecksLoss: true, UnconfirmedTopUp: true, Faults: []rule{loseData}}, ToppedUpLost},
	{"a top-up needs no quorum, and a successor releases", false, World{Clients: 2, Configurations: three, TopsUp: 1, TopsUpOnce: true, TakesOver: true, NoLateAcquires: true, AcquiresInOrder: true, ChecksMinority: true, UnconfirmedTopUp: true}, RevivedOnQuorum},
	{"a top-up shortens a key that was extended meanwhile", true, World{Clients: 3, Configurations: three, TopsUp: 1, TopsUpOnce: true, TakesOver: true, NoLateAcquires: true, TopUpSetsExpiry: true}, TwoHolders},
	{"a top-up ignores the restart guard", true, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, ExtendsLate: true, UnguardedTopUp: true, Guards: guards(expiry), Faults: []rule{restartEmpty}}, TwoHolders},
	{"a top-up ends after the validity, and a late extension counts", true, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, ExtendsLate: true, Tokens: 3, NoLateAcquires: true, TopUpNeverForfeits: true}, TokenFalls},
	{"a release overtakes a top-up", false, World{Clients: 1, Configurations: three, TopsUp: 1, NoLateAcquires: true, AcquiresInOrder: true, ChecksRelease: true, TopUpBesideLane: true}, Revived},
	{"a retained lock is topped up under its old value", false, World{Clients: 1, Configurations: three, TopsUp: 1, SkipsRead: true, Retains: true, NoLateAcquires: true, AcquiresInOrder: true, ChecksRelease: true, TopsUpOldValue: true, Faults: []rule{loseData}}, Revived},
	{"a lengthening creates a key", false, World{Clients: 1, Configurations: three, TopsUp: 1, NoLateAcquires: true, AcquiresInOrder: true, ChecksRelease: true, LengtheningCreates: true}, Revived},
	{"a lengthening shortens a key", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, LengtheningShortens: true}, TwoHolders},
	{"a lengthening counts as a vote", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, LengtheningVotes: true}, TwoHolders},
	{"a lengthening moves the validity", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, LengtheningMovesUntil: true}, TwoHolders},
	{"a recurring value is lengthened", false, World{Clients: 2, Configurations: three, TopsUp: 1, SkipsRead: true, ValueRecurs: true, ShorterExpiry: true, ChecksLengthening: true, LengthensRecurring: true, Faults: recurrence}, Outlasts},
}
