package main

import "slices"

// needsReaders reports whether the limit of m counts the seeds with readers, instead of the ordinary seeds.
func (m *mutant) needsReaders() bool {
	return slices.ContainsFunc(readerMutants, func(other mutant) bool { return other.name == m.name })
}

// simulatedReaders is the simulator's version of the readers' scripts.
const simulatedReaders = "integration/lab/sim/readerset.go"

// readerMutants contains bugs in WithShared. The simulator runs no Lua, so a mutant for a bug in a script edits the
// simulated server, and shows that the judge notices the consequences.
var readerMutants = []mutant{
	{
		"reader without guard", "a reader does not ask for the restart guard",
		[]edit{{"internal/protocol/readers.go", "req.Guard.Milliseconds()", "min(req.Guard.Milliseconds(), 1)"}}, 2000,
	},
	{
		"readers share a value", "all readers of a process have the same value",
		[]edit{
			{"internal/lock/lease/lock.go", "value = readerValue(value)", "first, _ := readerValues.LoadOrStore([2]any{k.Nodes, k.Key}, readerValue(value))\n\t\tvalue = first.(string)"},
			{"internal/lock/lease/lock.go", "func readerValue", "var readerValues sync.Map\n\nfunc readerValue"},
		}, 2000,
	},
	{
		"unguarded reader joins", "a reader joins an outdated marker despite the restart guard",
		[]edit{{simulatedReaders, "if left > 0 {", "if left > 0 && !k.shared() {"}}, 2000,
	},
	{
		"first reader frees", "the first reader that leaves releases the lock",
		[]edit{{simulatedReaders, "if len(others) == 0 {", "if true {"}}, 500,
	},
	{
		"latest reader's TTL", "the marker lasts only as long as the reader of the latest request",
		[]edit{{simulatedReaders, "max(marker.expires, e.expires)", "e.expires"}}, 2000,
	},
	{
		"reader revived", "a renewal creates the missing entry of a reader",
		[]edit{{simulatedReaders, "\tif state == 1 && (extends || lengthens) {\n", "\tif state != 0 && extends || state == 1 && lengthens {\n\t\tstate = 1\n"}}, 2000,
	},
}
