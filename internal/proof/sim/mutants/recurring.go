package main

// recurringMutants contains bugs in the order of commands for a value that can recur.
var recurringMutants = []mutant{
	{
		"given value is unique", "the release of a generated value is retried if the value comes from WithValue",
		[]edit{{"internal/lock/lease/lease.go", "!owner.IsSigned", "false && !owner.IsSigned"}}, byRootTests,
	},
	{
		"earlier try forgotten", "the key of an unanswered try blocks the later tries of the same call",
		[]edit{
			{"internal/lock/line/call.go", "return nil //", "c.lease = c.lease.Afresh()\n\t\treturn nil //"},
			{"internal/lock/lease/lease.go", "var _ ", "func (l *Lease) Afresh() *Lease { return l.lock.lease(l.Value(), l.lock.nextLanes()) }\n\nvar _ "},
		}, byRootTests,
	},
	{
		"recurring release retried", "the release of a generated value is retried after its call has returned",
		[]edit{{"internal/lock/round/account.go", " && q.Recurrence == request.Unique", ""}}, 2000,
	},
	{
		"settled try released again", "each failed try releases a generated value, although another call may hold the lock with it",
		[]edit{{"internal/lock/ledger/ledger.go", "l.key = absent", ""}}, byRootTests,
	},
	{
		"unsent try released", "each try that has waited in its lane adds a release",
		[]edit{{"internal/lock/ledger/ledger.go", "l.undone = q.Again", ""}}, byRootTests,
	},
	{
		"hidden retry trusted", "a try leaves the key that a wrapped client has set before its retry",
		[]edit{{"pool/redis.go", " || time.Since(c.start) >= c.redis.own.ReadTimeout()", ""}}, byDriverTests,
	},
	{
		"releases pile up", "each lock of a mutex leaves a release in the lane of a hung node",
		[]edit{{"internal/lock/lease/lock.go", "!l.recurs()", "true"}}, byRootTests,
	},
	{
		"no barrier", "an acquire overtakes the release of its value",
		[]edit{{"internal/lock/node/barrier.go", "return b.fallen", "return nil"}}, byRootTests,
	},
	{
		"barrier falls early", "an acquire waits only for the latest release of its value",
		[]edit{{"internal/lock/node/barrier.go", "previous.next = b\n\t\tb.supports++", ""}}, byRootTests,
	},
	{
		"Unlock without barrier", "an acquire overtakes the Unlock of another goroutine",
		[]edit{{"internal/lock/round/direct.go", "if q.Awaited()", "if false"}}, byRootTests,
	},
	{
		"acquire not awaited", "a release overtakes the abandoned acquire of a generated value",
		[]edit{{"internal/lock/node/awaited.go", "req.uncancelled = true", ""}}, byRootTests,
	},
	{
		"client not awaited", "Unlock returns while the client can still send the release",
		[]edit{{"internal/driver/sender.go", "if scope.IsAwaited(ctx)", "if false"}}, byDriverTests,
	},
	{
		"quorum not awaited", "with several nodes, Unlock returns when its context ends",
		[]edit{{"internal/lock/round/round.go", "r.decide(context.WithoutCancel(ctx)", "r.decide(ctx"}}, 10000,
	},
	{
		"silent node keeps its key", "a stalled minority receives no release of a generated value",
		[]edit{{"internal/lock/round/lane.go", " && !r.lastChance(i)", ""}}, byRootTests,
	},
	{
		"minority release cancelled", "a cancellation after Unlock ends the release on a slow node",
		[]edit{{"internal/lock/node/exchange.go", "!e.IsLastRelease() || e.Caller.Needs()", "true"}}, byRootTests,
	},
	{
		"release leaves for good", "the release of an abandoned try is lost in a peak",
		[]edit{{"internal/lock/node/peak.go", " || e.IsLastRelease()", ""}}, byNodeTests,
	},
}
