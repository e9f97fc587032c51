package main

// topUpMutants contains bugs in the setting of keys that a node has missed.
var topUpMutants = []mutant{
	{
		"no top-up", "a lock keeps its bare majority until an extension",
		[]edit{{"internal/lock/lease/lease.go", "l.startTopUp(o.vote, start)", ""}}, 5000,
	},
	{
		"top-up without reading", "a missing key is set although no quorum has confirmed the lock",
		[]edit{{"internal/lock/round/topup.go", "check.Verdict != quorum.Won", "false"}}, 5000,
	},
	{
		"top-up outlasts the lock", "a missing key is set with the whole expiry",
		[]edit{{"internal/lock/round/topup.go", "r.restoreFor(i, left)", "r.restore(i)"}}, 1000,
	},
	{
		"top-up without guard", "a missing key is set without the restart guard",
		[]edit{{"internal/lock/lease/request.go", "RestoreGuard: k.Guard,\n\t\tLimits:", "Limits:"}}, 1000,
	},
}
