package main

// outcomeMutants contains bugs that keep a call from its result: a job that no client runs, an error that hides the end of
// the context, or a status that waits for a hung server.
var outcomeMutants = []mutant{
	{
		"all names at once", "simultaneous calls divide free names among themselves, so that all of these calls fail",
		[]edit{{"all.go", "\tfor {\n\t\tl, err :=", "\tif next = g.try(ctx, 0, mayWait()); next.index == len(g.locks) {\n\t\treturn nil\n\t}\n\tif !mayWait() {\n\t\treturn first.reportFailure(ctx, start, false, next.err)\n\t}\n\tg.releaseFrom(ctx, next.index)\n\tfor {\n\t\tl, err :="}}, byRootTests,
	},
	{
		"DoAll waits twice", "a hung server costs a failed call for several names a second timeout",
		[]edit{{"all.go", "\t\tctx = over\n", "\t\t_ = over\n"}}, byRootTests,
	},
	{
		"deadline not in error", "a call that its context has ended returns a bare ErrTaken",
		[]edit{{"acquisition.go", "m.addEnd(ctx, err)", "err"}}, byRootTests,
	},
	{
		"Lead hides its deadline", "Lead returns a bare ErrLost although only its context keeps it from a new election",
		[]edit{{"lead.go", "m.addEnd(ctx, err)", "err"}}, byRootTests,
	},
	{
		"Status waits for minority", "Status, Watch and List let a hung server decide",
		[]edit{{"internal/survey/survey.go", "go s.cancelIfHung(asking, silent, cancel)", ""}}, byRootTests,
	},
}
