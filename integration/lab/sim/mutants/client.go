package main

// clientMutants contains bugs in the way that a Locker uses the Redis client of the program.
var clientMutants = []mutant{
	{
		"release without values", "a pending release lacks the context values of its caller",
		[]edit{{"internal/lock/node/pending.go", "ctx := r.ctx", "ctx := context.Background()"}}, 1000,
	},
	{
		"renewal without values", "a renewal lacks the context values of the holder",
		[]edit{{"internal/lock/renewer/extend.go", "Extend(ctx", "Extend(context.Background()"}}, 1000,
	},
	{
		"Listen without values", "the subscription lacks the context values of a caller",
		[]edit{{"internal/lock/line/subscription.go", "once, cancel := context.WithCancel(ctx)", "once, cancel := context.WithCancel(context.Background())\n\t\tcontext.AfterFunc(ctx, cancel)"}}, 1000,
	},
	{
		"Register without values", "a registration lacks the context values of a caller",
		[]edit{{"locker.go", "context.WithoutCancel(caller)", "context.Background()"}}, 2000,
	},
	{
		"Guard without values", "the Locker asks the restart guard without the context values that the client reads",
		[]edit{{"internal/survey/guard/guard.go", "u.Scope.Context()", "context.Background()"}}, 5000,
	},
	{
		"renewal keeps its admission", "a renewal does not pass its connection to the next renewal",
		[]edit{{"internal/lock/renewer/extend.go", "r.group.Gate.Leave(admission, e.Failure == nil)", ""}}, 5000,
	},
}
