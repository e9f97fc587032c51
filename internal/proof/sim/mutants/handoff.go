package main

// handoffMutants contains bugs that add a round trip to a turn, or that save one at the cost of other calls.
var handoffMutants = []mutant{
	{
		"handoff awaits the notification", "the next goroutine of a process does not ask right behind the release",
		[]edit{{"internal/lock/line/release.go", "next.followRelease()", ""}}, byLineTests,
	},
	{
		"handoff starves pollers", "a goroutine without notifications asks right behind the release, so the lock is never free",
		[]edit{{"internal/lock/line/view.go", "v.notified && v.place <= 1", "v.place <= 1"}}, byLineTests,
	},
	{
		"handoff needs two connections", "the next goroutine competes with the release for the only connection",
		[]edit{{"internal/lock/line/release.go", " && l.allowsShortcuts()", ""}}, byLineTests,
	},
	{
		"handoff fails the release", "a release fails because the next goroutine has taken the last free connection",
		[]edit{{"internal/lock/line/release.go", "defer borrowed.Add(-1)", "borrowed.Add(-1)"}}, byLineTests,
	},
	{
		"departure without a seat", "the next goroutine asks for a permit while the previous one still occupies a connection",
		[]edit{{"internal/lock/line/permit.go", "d.Await(context.Background())", ""}}, byLineTests,
	},
	{
		"work awaits the departure", "the work on a permit begins only after the client has left the queue",
		[]edit{{"internal/lock/lease/ticket.go", "t.dropping = t.Leave(ctx, permit, NoPermit, took)", "t.Leave(ctx, permit, NoPermit, took).Await(ctx)"}}, byLineTests,
	},
	{
		"release overtakes the departure", "a permit is released while its client still leaves the queue",
		[]edit{{"internal/lock/lease/ticket.go", "t.dropping.Await(ctx)", ""}}, byRootTests,
	},
}
