package main

const (
	overloadFile = "internal/lock/line/overload.go"
	seatsFile    = "internal/lock/line/seats.go"
)

// overloadMutants contains bugs that show when more calls want a lock than it can serve.
var overloadMutants = []mutant{
	{
		"miss in the queue unseen", "a call whose deadline passes while it waits does not count as a miss",
		[]edit{{"internal/lock/line/waiter.go", "case !w.waited, w.won:", "case true:"}}, byLineTests,
	},
	{
		"miss at work unseen", "calls acquire the lock just before their deadlines, and none finishes",
		[]edit{{"internal/lock/line/release.go", "g.span != nil", "false"}}, byLineTests,
	},
	{
		"slow work is a miss", "calls lose their order because the work of a call has outlasted its deadline",
		[]edit{{overloadFile, "/50 && mostlyWaited", "/50"}}, byLineTests,
	},
	{
		"limit of the wait is a miss", "calls lose their order because a deadline that limited only the wait has passed",
		[]edit{{overloadFile, "now.Sub(s.deadline) <= s.limit()/50 && ", ""}}, byLineTests,
	},
	{
		"overload never ends", "calls keep missing their deadlines only because they are served out of order",
		[]edit{{overloadFile, "maxOverload = 8", "maxOverload = 8000"}}, byLineTests,
	},
	{
		"long limits are pressed", "calls with long deadlines lose their order, and starve those with short ones",
		[]edit{{overloadFile, "s.guessed || s.limit()/2 <= o.limit", "true"}}, byLineTests,
	},
	{
		"hang-ups are no misses", "an overloaded lock finishes no request if callers hang up",
		[]edit{{"internal/lock/line/span.go", "o.hangUp == 0", "true"}}, byLineTests,
	},
	{
		"any cancellation is a miss", "calls lose their order because the program cancels each context before the release",
		[]edit{{overloadFile, " && seen.of(name).outlived", ""}}, byLineTests,
	},
	{
		"all callers may hang up", "calls that cannot be cancelled lose their order",
		[]edit{{"internal/lock/line/span.go", "s.done == nil || o.", "o."}}, byLineTests,
	},
	{
		"patient calls starve", "fresh calls of the same process always come first",
		[]edit{{seatsFile, "if l.patientsTurn {", "if false {"}}, byLineTests,
	},
	{
		"patient calls miss turns", "the seat passes from one pressed call to the next, and each acquires the lock",
		[]edit{{seatsFile, "case l.patientsTurn && ", "case false && "}}, byLineTests,
	},
	{
		"pressed calls starve", "patient calls of the same process always come first",
		[]edit{{seatsFile, "if l.patientsTurn {", "if true {"}}, byLineTests,
	},
	{
		"no wait of the group", "pressed calls never pass the patient calls of other processes",
		[]edit{{seatsFile, "rank = earliest(rank, o.since)", ""}}, byLineTests,
	},
	{
		"group never served", "pressed calls always pass the patient calls of other processes",
		[]edit{{"internal/lock/line/queue.go", "q.overloads.recordTurn(l.name, l.fresh.Len()+l.late.Len())", ""}}, byLineTests,
	},
	{
		"patient calls not stood in", "a patient call behind a pressed one is overtaken by later calls of other processes",
		[]edit{{seatsFile, "rank = earliest(rank, patient.Span.since)", ""}}, byLineTests,
	},
	{
		"stale call stays in front", "a call that is alone in its Locker receives the lock just before its deadline",
		[]edit{{seatsFile, "m.setRank(m.Span.deadline)", ""}}, byLineTests,
	},
	{
		"generated value rejoins", "a call leaves the queue, and asks again with a value that may be the same",
		[]edit{{seatsFile, " && !m.KeepsValue", ""}}, byLineTests,
	},
	{
		"all ask for permits", "each goroutine that waits for a permit asks the nodes",
		[]edit{{"internal/lock/line/call.go", "min(k.Permits, limits.Askers)", "math.MaxInt16"}}, byLineTests,
	},
	{
		"permits take all connections", "goroutines that wait for many permits cost an unrelated lock its renewal",
		[]edit{{"internal/lock/line/call.go", "min(k.Permits, limits.Askers)", "k.Permits"}}, byLineTests,
	},
	{
		"traced calls join", "each goroutine with context values of its own joins the queue for permits, and leaves it again",
		[]edit{{"internal/lock/line/permitask.go", "k.head = k.lock.NewTicket().Head(ctx)", ""}}, byLineTests,
	},
	{
		"traced calls wait alone", "each goroutine of a burst with context values of its own keeps asking the nodes",
		[]edit{{"internal/lock/line/permitask.go", `k.head != "" || ctx.Err() != nil`, "true"}}, byLineTests,
	},
	{
		"last tries join", "each goroutine joins the queue for permits when its maximum wait ends",
		[]edit{{"internal/lock/line/permitask.go", "if k.turn.refused {", "if false {"}}, byLineTests,
	},
	{
		"scan ends early", "a call does not find a free permit beyond the first request of a scan",
		[]edit{{"internal/lock/line/permitask.go", "left > 0; left -= p.Count", "left > 0; left = 0"}}, byLineTests,
	},
}
