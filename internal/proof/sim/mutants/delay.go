package main

// delayMutants contains bugs that let the work begin although an earlier holder, whose key has vanished, might still work.
var delayMutants = []mutant{
	{
		"short start delay", "the work begins after half of the start delay",
		[]edit{{"delay.go", "time.NewTimer(l.mutex.startDelay)", "time.NewTimer(l.mutex.startDelay / 2)"}}, byRootTests,
	},
	{
		"takeover without delay", "a lock from WithValue has no start delay",
		[]edit{{"context.go", "l.mutex.startDelay > 0", "l.mutex.startDelay > 0 && l.mutex.terms.Values == defaultValues() && !l.Lease.Inherited()"}}, byRootTests,
	},
	{
		"cancelled delay starts work", "the work begins when the context ends during the start delay",
		[]edit{{"delay.go", "reasons = lease.", "passed, _ = true, lease."}}, byRootTests,
	},
	{
		"delay on a Ring", "the start delay is accepted although the client moves names between servers",
		[]edit{{"delay.go", "case m.locker.rehashes:", "case false:"}}, byRootTests,
	},
}
