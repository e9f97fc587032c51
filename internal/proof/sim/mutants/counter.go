package main

const counterTTLScript = "pool/scripts/counterttl.lua"

// counterMutants are bugs in WithCounterTTL.
var counterMutants = []mutant{
	{
		"counter ahead of clock", "a counter expires before the server's clock has reached its token",
		[]edit{{counterTTLScript, "ahead + ttl", "ttl"}}, byScriptTests,
	},
	{
		"counter of others cut", "a client shortens the time that another client has set",
		[]edit{{counterTTLScript, ", before)))", ")))"}}, byScriptTests,
	},
	{
		"counter ends before lock", "a counter expires while its lock is held",
		[]edit{{counterTTLScript, "tonumber(ARGV[2]), ", ""}}, byScriptTests,
	},
	{
		"counter not renewed", "an extension does not prolong the counter",
		[]edit{{counterTTLScript, "reply == 1 or ", ""}}, byScriptTests,
	},
	{
		"counter beyond a day", "a counter that is far ahead of the clock stays for years",
		[]edit{{counterTTLScript, "math.min(86400000, ", "math.min(1e15, "}}, byScriptTests,
	},
	{
		"counter is the queue", "a waiting client shortens the life of the wait queue instead of the counter",
		[]edit{{"pool/vote.go", "position++", "position += 0"}}, byScriptTests,
	},
	{
		"counter raised for a day", "an extension that raises a counter keeps it for a day",
		[]edit{{"lease.go", "q.CounterTTL = m.counterTTL // for", "// for"}}, byRootTests,
	},
}
