package main

// featureMutants contains bugs in permits, several names and hand-overs that break no rule of the simulator, or that too
// few scenarios show.
var featureMutants = []mutant{
	{
		"permit not offered", "the release of a permit notifies no client",
		[]edit{{"internal/lock/line/release.go", "g.Ticket != nil && e.Retain == 0", "false"}}, byRootTests,
	},
	{
		"two permits in a Mutex", "a shared Mutex acquires a second permit, and forgets the first",
		[]edit{{"permits.go", "m.seeking ||", "false &&"}}, byRootTests,
	},
	{
		"endless takeover", "an undecided takeover keeps the key of a minority alive",
		[]edit{{"internal/lock/line/acquire.go", ", lock.Expiry", ""}}, byRootTests,
	},
	{
		"takeover sets the key", "a takeover with a fencing token acquires a lock that has expired meanwhile",
		[]edit{{"internal/lock/request/variant.go", "q.OwnKey = true", ""}}, byRootTests,
	},
	{
		"Detach keeps the value", "a late renewal of the old holder shortens the lock of the new holder",
		[]edit{{"handover.go", "h.err = m.unlock", "value = k.Lease.Value() // h.err = m.unlock"}}, byRootTests,
	},
	{
		"DoAll jumps the queue", "a call for several names overtakes the waiting goroutines of its Locker",
		[]edit{{"all.go", "mayWait && m.", "false && m."}}, byRootTests,
	},
	{
		"DoAll waits for minority", "each try of a call for several names lets a hung server decide a split vote",
		[]edit{{"all.go", "!mayWait))", "true))"}}, byRootTests,
	},
}
