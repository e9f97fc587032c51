package main

// delayMutants contains bugs that let the work begin although an earlier holder, whose key has vanished, might still work.
var delayMutants = []mutant{
	{
		"short start delay", "the work begins after half of the start delay",
		[]edit{{"delay.go", "time.NewTimer(l.mutex.startDelay)", "time.NewTimer(l.mutex.startDelay / 2)"}}, byRootTests,
	},
	{
		"takeover without delay", "a lock from WithValue has no start delay",
		[]edit{{"context.go", "if l.mutex.startDelay > 0 {", "if l.mutex.startDelay > 0 && l.mutex.values == defaultValues() && !l.takenOver {"}}, byRootTests,
	},
	{
		"cancelled delay starts work", "the work begins when the context ends during the start delay",
		[]edit{{"delay.go", "reasons = ended(c.call)", "passed = true"}}, byRootTests,
	},
	{
		"delay on a Ring", "the start delay is accepted although the client moves names between servers",
		[]edit{{"delay.go", "case m.locker.rehashes:", "case false:"}}, byRootTests,
	},
}
