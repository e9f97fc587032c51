package main

const (
	restartMaster = "internal/lock/restart/master.go"
	leasePause    = "internal/lock/lease/pause.go"

	restartCase = "case witnessed || old != nil:\n\t\tm.restarted = "
)

// pauseMutants contains bugs in the protection against restarts and failovers that clients have by default.
var pauseMutants = []mutant{
	{
		"first server pauses", "a client takes its first server for one that has restarted",
		[]edit{{restartMaster, "case witnessed || old != nil:", "case witnessed || old != nil || w.masters == nil:"}}, 5000,
	},
	{
		"AOF pauses", "a server that has loaded its append-only file pauses",
		[]edit{{restartMaster, "\tcase s.Origin.Loaded:\n", ""}}, 5000,
	},
	{
		"new backlog pauses", "a new replication id alone counts as a failover",
		[]edit{{restartMaster, "case old != nil && old.run == m.run &&", "case false && old.run == m.run &&"}}, 5000,
	},
	{
		"no pause after restart", "a server that has restarted has a vote at once",
		[]edit{{restartMaster, restartCase + "started", restartCase + "time.Time{}"}}, 5000,
	},
	{
		"pause from the outage", "the pause counts from the last answer of the old server",
		[]edit{{restartMaster, restartCase + "started", restartCase + "started\n\t\tif old != nil {\n\t\t\tm.restarted = old.seen\n\t\t}"}}, 5000,
	},
	{
		"uptime taken as exact", "the pause ignores that the uptime can be a second too long",
		[]edit{{"internal/protocol/look.go", "time.Duration(uptime-1)", "time.Duration(uptime)"}}, 5000,
	},
	{
		"pause from the sighting", "the pause counts from the client's first look, however old the restart is",
		[]edit{{restartMaster, restartCase + "started", restartCase + "s.At"}}, 5000,
	},
	{
		"seen from the answer", "a late answer of the old server makes a restart look like a replacement",
		[]edit{{"internal/lock/restart/watch.go", "= s.Sent, s.Name", "= s.At, s.Name"}}, 5000,
	},
	{
		"paused answer counts", "a try that a paused server has only looked at is sent again, and that answer counts",
		[]edit{{"internal/lock/node/look.go", "if pause == nil {", "if pause == nil || err == nil {"}}, 5000,
	},
	{
		"no pause after failover", "no call pauses on a promoted replica",
		[]edit{{restartMaster, "case c.outwaits(failover, now) &&", "case false &&"}}, 5000,
	},
	{
		"no second for old master", "the pause after a failover lasts only one expiry",
		[]edit{{restartMaster, "m.succeeded.Add(overlap + c.Pause)", "m.succeeded.Add(c.Pause)"}}, 5000,
	},
	{
		"failover pauses all", "calls that cannot outwait the pause after a failover have it too",
		[]edit{{restartMaster, "case c.outwaits(failover, now) &&", "case failover.After(now) &&"}}, 5000,
	},
	{
		"idle client pauses", "a client pauses after a failover although it has not used the old master for long",
		[]edit{{restartMaster, "m.succeeded.Sub(m.lastUsed) < overlap+c.Pause", "true"}}, 5000,
	},
	{
		"top-up pauses", "a holder does not set its key on a server that pauses",
		[]edit{{"internal/lock/node/node.go", "\tif q.Call.Pause > 0 {\n", "\tif q.Op == protocol.Acquire && q.Call.Pause == 0 && q.Guard == 0 && q.Waited > 24*time.Hour {\n\t\tlooking := *q\n\t\tlooking.Call.Pause = 8 * time.Second\n\t\tq = &looking\n\t}\n\tif q.Call.Pause > 0 {\n"}}, 5000,
	},
	{
		"pause uses up tries", "the tries of the drop-in's Lock count during the pause after a restart",
		[]edit{{"internal/lock/line/pause.go", "!restarted && c.lock.CountsTries()", "c.lock.CountsTries()"}}, 5000,
	},
	{
		"paused call keeps seat", "a paused call keeps the other calls of its process waiting",
		[]edit{{"internal/lock/line/waiter.go", "\t\tw.stepAside(ctx)\n", "\t\tw.leaveNodes(ctx)\n"}}, 5000,
	},
	{
		"no young delay", "Lead begins its work at once on a server that has just started",
		[]edit{{leasePause, "return restart.Youth", "return 0"}}, 5000,
	},
	{
		"leader not watched", "on several servers, Lead notices a restart only with its next renewal",
		[]edit{{leaseWard, " || k.Watchful)", ")"}}, 5000,
	},
}

// groupPauseMutants contains such bugs in calls for several names.
var groupPauseMutants = []mutant{
	{
		"later names impatient", "DoAll does not pause after a failover for any name but the first",
		[]edit{{"internal/lock/line/call.go", "\tc.patientUntil = budget.patientUntil(ctx, lock)\n\t_, failure := c.tryNow", "\t_, failure := c.tryNow"}}, 5000,
	},
}
