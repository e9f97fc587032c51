package main

// featureMutants contains bugs in permits, several names and hand-overs that break no rule of the simulator, or that too
// few scenarios show.
var featureMutants = []mutant{
	{
		"permit not offered", "the release of a permit notifies no client",
		[]edit{{"release.go", "if l.permit != nil && retain.duration == 0 {", "if false {"}}, byRootTests,
	},
	{
		"two permits in a Mutex", "a shared Mutex acquires a second permit, and forgets the first",
		[]edit{{"permits.go", "if !m.beginSeeking() {", "if false {"}}, byRootTests,
	},
	{
		"endless takeover", "an undecided takeover keeps the key of a minority alive",
		[]edit{{"handover.go", "min(m.maxWait, m.expiry)", "m.maxWait"}}, byRootTests,
	},
	{
		"takeover sets the key", "a takeover with a fencing token acquires a lock that has expired meanwhile",
		[]edit{{"internal/lock/round/takeover.go", "pool.Acquire, true, true", "pool.Acquire, true, false"}}, byRootTests,
	},
	{
		"Detach keeps the value", "a late renewal of the old holder shortens the lock of the new holder",
		[]edit{{"handover.go", "h.err = m.unlock(ctx, k.lease, retention{m.expiry, value, true})", "value = k.lease.Value"}}, byRootTests,
	},
	{
		"DoAll jumps the queue", "a call for several names overtakes the waiting goroutines of its Locker",
		[]edit{{"all.go", "if mayWait && m.locker.line.Awaited(m.key) {", "if false {"}}, byRootTests,
	},
	{
		"DoAll waits for minority", "each try of a call for several names lets a hung server decide a split vote",
		[]edit{{"all.go", "m.try(ctx, !mayWait)", "m.try(ctx, true)"}}, byRootTests,
	},
}
