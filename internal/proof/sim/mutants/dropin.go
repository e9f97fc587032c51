package main

// dropInMutants contains bugs in the drop-in's Extend, which can succeed after Until.
var dropInMutants = []mutant{
	{
		"late restore counts", "a key that was set again after Until counts, with its old fencing token",
		[]edit{{"internal/lock/lease/lease.go", "l.forfeited || l.expired(l.now())", "false"}}, byDropInTests,
	},
	{
		"Extend takes a twin's key", "long after its own key has expired, Extend counts the key of a holder with the same value",
		[]edit{{"internal/lock/lease/extend.go", "l.recurs()", "false"}}, byDropInTests,
	},
	{
		"Extend deletes a twin's key", "before it acquires the lock again, Extend releases a holder with the same value",
		[]edit{{"internal/lock/lease/release.go", "l.recurs()", "false"}}, byDropInTests,
	},
	{
		"forfeited key counts", "Extend counts a key whose release is still pending",
		[]edit{{"internal/lock/lease/extend.go", "l.forfeited", "false"}}, byDropInTests,
	},
	{
		"revived key counts late", "after Until, Extend counts an old key despite the restart guard",
		[]edit{{"internal/lock/round/lane.go", "err != nil || a.State == pool.Absent {", "err != nil {"}}, byLineTests,
	},
	{
		"stall uses up tries", "calls that wait behind another goroutine give up during a short stall",
		[]edit{{"internal/lock/line/tries.go", "w.tries.due = now.Add(stallStep)", ""}}, byDropInTests,
	},
	{
		"hang stops tries", "calls that wait behind another goroutine do not give up on a hung server",
		[]edit{{"internal/lock/round/nodes.go", " && !silentFor(limit)", ""}}, byDropInTests,
	},
	{
		"stall ignores hard limit", "calls that wait behind another goroutine wait for a stall despite a hard limit",
		[]edit{{"internal/lock/line/tries.go", "w.lock.TryPatience(w.lock.MaxPatience())", "w.lock.MaxPatience()"}}, byDropInTests,
	},
	{
		"Extend undoes Unlock", "an Extend that overlaps Unlock makes the lock valid for longer",
		[]edit{{"internal/lock/lease/extend.go", "before the release\n", "before the release\n\t\tl.state, l.until = held, until\n"}}, byDropInTests,
	},
}
