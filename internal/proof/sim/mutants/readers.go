package main

import "slices"

// needsReaders reports whether the limit of m counts the seeds with readers, instead of the ordinary seeds.
func (m *mutant) needsReaders() bool {
	return slices.ContainsFunc(readerMutants, func(other mutant) bool { return other.name == m.name })
}

// simulatedReaders is the simulator's version of the readers' scripts.
const simulatedReaders = "internal/proof/sim/readerset.go"

// readerMutants contains bugs in WithShared. The simulator runs no Lua, so a bug in a script can have two mutants. The first
// edits the simulated server, and shows that the judge notices the consequences. The second one edits the script.
var readerMutants = []mutant{
	{
		"reader without guard", "a reader does not ask for the restart guard",
		[]edit{{"pool/readers.go", "req.Guard.Milliseconds()", "min(req.Guard.Milliseconds(), 1)"}}, 2000,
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
		"unguarded reader, Lua", "a reader joins an outdated marker despite the restart guard",
		[]edit{{"pool/scripts/join.lua", "if left > 0 then", "if left > 0 and not shared then"}}, byReaderTests,
	},
	{
		"first reader frees", "the first reader that leaves releases the lock",
		[]edit{{simulatedReaders, "if len(others) == 0 {", "if true {"}}, 500,
	},
	{
		"first reader frees, Lua", "the first reader that leaves releases the lock",
		[]edit{{"pool/scripts/depart.lua", "expires and others", "false"}}, byReaderTests,
	},
	{
		"last reader stays in a moving slot", "the last reader reads the set that it has emptied, and its release fails",
		[]edit{{"pool/scripts/depart.lua", "expires and others", "expires and redis.call('ZRANGE', readers, 0, 0)[1]"}}, byReaderTests,
	},
	{
		"latest reader's TTL", "the marker lasts only as long as the reader of the latest request",
		[]edit{{simulatedReaders, "max(marker.expires, e.expires)", "e.expires"}}, 2000,
	},
	{
		"latest reader's TTL, Lua", "the marker lasts only as long as the reader of the latest request",
		[]edit{{"pool/scripts/readers.lua", "local last = ", "local last = redis.call('ZSCORE', readers, reader) or "}}, byReaderTests,
	},
	{
		"reader revived", "a renewal creates the missing entry of a reader",
		[]edit{{simulatedReaders, "\tif state == 1 {\n", "\tif state != 0 {\n\t\tstate = 1\n"}}, 2000,
	},
	{
		"reader revived, Lua", "a renewal creates the missing entry of a reader",
		[]edit{{"pool/scripts/stay.lua", "if expires then\n\tredis", "if state ~= 0 then\n\tredis"}}, byReaderTests,
	},
	{
		"reader without the set", "a reader joins a marker whose set was evicted, and then frees the lock",
		[]edit{{"pool/scripts/readers.lua", "redis.call('ZRANGE', readers, 0, 0)[1] ~= nil and holder", "redis.call('ZRANGE', readers, 0, 0) and holder"}}, byReaderTests,
	},
	{
		"broken reader returns", "the first reader does not empty the set",
		[]edit{{"pool/scripts/join.lua", "if not shared then", "if false then"}}, byReaderTests,
	},
	{
		"dead reader stays", "a reader that has expired still counts",
		[]edit{{"pool/scripts/readers.lua", "'(%.0f', now", "'(%.0f', 0"}}, byReaderTests,
	},
	{
		"readers starve writers", "a reader overtakes a waiting writer",
		[]edit{{"pool/scripts/join.lua", "if writer then", "if false then"}}, byReaderTests,
	},
	{
		"readers not invited", "a reader does not notify the readers behind it",
		[]edit{{"pool/scripts/join.lua", "\tinvite()\n", ""}}, byReaderTests,
	},
	{
		"readers one by one", "the readers of a process enter one after the other",
		[]edit{{"internal/lock/line/queue.go", "won && m.Readers > 0", "false"}}, byRootTests,
	},
	{
		"readers starve the drop-in", "the drop-in takes the marker for a value of redsync, and leaves the queue",
		[]edit{{"internal/lock/line/share.go", "a.Owner == pool.ReadersMarker", "a.Owner == pool.ReaderSuffix"}}, byRootTests,
	},
	{
		"writer yields to readers", "a pressed writer gives up its place while it waits for readers",
		[]edit{{"internal/lock/line/seats.go", " && !m.behindReaders", ""}}, byRootTests,
	},
	{
		"reader not restored", "a reader cannot regain a node while a writer waits",
		[]edit{{"internal/lock/request/variant.go", "q.Waited = seniority", ""}}, byRootTests,
	},
	{
		"split reader keeps its rank", "readers keep entering on one node while a writer keeps another one",
		[]edit{{"internal/lock/line/split.go", "k.yielded = time.Now()", ""}}, byRootTests,
	},
	{
		"tenants share their readers", "a hook that changes only the lock's key makes two locks use one set",
		[]edit{{"pool/scripts/readers.lua", "string.sub(readers, 1, #KEYS[1]) ~= KEYS[1]", "false"}}, byReaderTests,
	},
}
