package main

const handoverScript = "pool/scripts/handover.lua"

// waitingMutants contains bugs that leave a lock idle, let a waiting client starve, or waste connections.
var waitingMutants = []mutant{
	{
		"queue left slowly", "calls give up faster than they leave the wait queue, and the lock stays reserved for them",
		[]edit{{"internal/node/pending.go", "queueWeight = 16", "queueWeight = 1"}}, byLineTests,
	},
	{
		"reserved for a poller", "a release reserves the lock for a client that is not notified",
		[]edit{{handoverScript, "toPoller(front[1], tonumber(front[2]))", "remove(front[1]) and reserve(front[1])"}}, byQueueTests,
	},
	{
		"reserved without notification", "a release reserves the lock although the user may not publish",
		[]edit{{handoverScript, "and heard or nil", "and heard or 1"}}, byQueueTests,
	},
	{
		"dead pollers stay", "a polling client that has missed its deadline stays first in the queue",
		[]edit{{handoverScript, "elseif left == 0 then", "elseif false then"}}, byQueueTests,
	},
	{
		"old poller starves", "a polling client of release 0.2.0 never receives the lock",
		[]edit{{handoverScript, "ttl > 89700", "ttl > 90000"}}, byQueueTests,
	},
	{
		"old poller unnoticed", "a waiting client shortens the time to live that shows a client of release 0.2.0",
		[]edit{{"pool/scripts/wait.lua", "lasts < tonumber(ARGV[5])", "true"}}, byQueueTests,
	},
	{
		"poll never announced", "a polling client starves while other clients take turns",
		[]edit{{"internal/line/waiter.go", "q.Waited >= pool.Overdue", "false"}}, byLineTests,
	},
	{
		"release prompts no goroutine", "the next goroutine of the releasing process waits for its next poll",
		[]edit{{"release.go", "\tm.locker.line.Released(l.Value)\n", ""}}, byLineTests,
	},
	{
		"redsync unnoticed", "calls without the settings of the drop-in starve clients of redsync",
		[]edit{{"internal/line/share.go", "owner.IsRedsync(a.Owner) || ", ""}}, byLineTests,
	},
	{
		"witness leaves the queue", "a process that has seen a holder of redsync is starved by those that have not",
		[]edit{{"internal/line/waiter.go", "return w.Shares && w.line.polled", "return w.line.polled"}}, byLineTests,
	},
	{
		"no roll call", "each frozen process costs a reservation",
		[]edit{{"internal/line/waiter.go", "w.claim.Overtook = overtook", "w.claim.Overtook = false"}}, byLineTests,
	},
	{
		"late entry stays", "a request that was overtaken leaves an entry in the wait queue of a single node",
		[]edit{{"internal/round/nodes.go", " || c.Unanswered || c.resent)", ")"}}, byLineTests,
	},
	{
		"redirection causes releases", "each failed acquire that may have been sent twice costs three releases",
		[]edit{{"internal/round/direct.go", "case c.Unanswered:\n\t\treturn", "case c.Unanswered, c.resent:\n\t\treturn"}}, byLineTests,
	},
	{
		"release repeated for the queue", "a final release is repeated for as long as the node refuses the wait queue",
		[]edit{{"internal/round/direct.go", "q.Again, a.Queued = false, false", ""}}, byLineTests,
	},
	{
		"subscription for each Locker", "Lockers over one client do not share their subscription",
		[]edit{{"internal/line/subscriptions.go", "subscribers.Of(shared.Client(n.Pool()))", "subscribers.Of(shared.Client(nil))"}}, byLineTests,
	},
	{
		"close ends shared subscription", "closing a Locker ends the subscription of other Lockers",
		[]edit{{"internal/line/subscription.go", "s.lockers == 0 {", "true {"}}, byLineTests,
	},
	{
		"moving slot forgotten", "each request tries the wait queue of a slot that is moving",
		[]edit{{"pool/keys.go", "until, ttl = &r.moving, movingTTL", "return"}}, byPoolTests,
	},
}
