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
		"counter is the queue", "a waiting client shortens the life of the wait queue instead of the counter",
		[]edit{{"pool/vote.go", "position++", "position += 0"}}, byScriptTests,
	},
}
