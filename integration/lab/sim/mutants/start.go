package main

// startMutants contains bugs in commands that outlast their call.
var startMutants = []mutant{
	{
		"started request repeated", "a node sends a request again that the driver has already started",
		[]edit{{"internal/lock/node/hedge.go", ", started: started}", "}"}}, 5000,
	},
}
