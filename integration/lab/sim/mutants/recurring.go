package main

// recurringMutants contains bugs in the order of commands for a value that can recur.
var recurringMutants = []mutant{
	{
		"recurring release retried", "the release of a generated value is retried after its call has returned",
		[]edit{{"internal/lock/round/account.go", " && q.Recurrence == request.Unique", ""}}, 2000,
	},
	{
		"quorum not awaited", "with several nodes, Unlock returns when its context ends",
		[]edit{{"internal/lock/round/round.go", "ctx = context.WithoutCancel(ctx)", ""}}, 10000,
	},
	{
		"undone try undone again", "a failed try with one value repeats the release of an earlier try",
		[]edit{{"internal/lock/round/lane.go", " && l.Undone()", " && false"}}, 3000,
	},
}
