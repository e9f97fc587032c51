package main

// startMutants contains bugs in commands that outlast their call, and in the release of a lock without waiting clients.
var startMutants = []mutant{
	{
		"started request repeated", "an exchange sends a request again that the driver has already started",
		[]edit{{"internal/lock/node/errand.go", ", started: finish}", "}"}}, 5000,
	},
	{
		"started command repeated", "a request sends a command again that the driver has already started",
		[]edit{{"pool/start.go", "case finish != nil:", "case false:"}}, byPoolTests,
	},
	{
		"started command unsent", "after a pause, a started command counts as not sent",
		[]edit{{"pool/redis.go", "if !ok && c.finish == nil {", "if !ok {"}}, byPoolTests,
	},
	{
		"started command loses keys", "the reply to a started command is judged as if the command had no helper keys",
		[]edit{{"pool/redis.go", "if c.finish == nil && (k.queue", "if (k.queue"}}, byPoolTests,
	},
	{
		"waiting client overlooked", "a release deletes the key although a client waits",
		[]edit{{"pool/scripts/unawaited.lua", "if not front[1] then", "if true then"}}, byQueueTests,
	},
}
