package main

// startMutants contains bugs in commands that outlast their call.
var startMutants = []mutant{
	{
		"started request repeated", "an exchange sends a request again that the driver has already started",
		[]edit{{"internal/lock/node/errand.go", ", started: finish}", "}"}}, 5000,
	},
}
