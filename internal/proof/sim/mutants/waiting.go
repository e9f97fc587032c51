package main

const handoverScript = "pool/scripts/handover.lua"

// waitingMutants contains bugs that let a waiting client starve, or that mishandle its entry in the wait queue.
var waitingMutants = []mutant{
	{
		"dead pollers stay", "a polling client that has missed its deadline stays first in the queue",
		[]edit{{handoverScript, "elseif left == 0 then", "elseif false then"}}, byQueueTests,
	},
	{
		"old poller starves", "a polling client of release 0.2.0 never receives the lock",
		[]edit{{handoverScript, "ttl > 89700", "ttl > 90000"}}, byQueueTests,
	},
	{
		"old poller unnoticed", "a waiting client shortens the time to live that shows a client of release 0.2.0",
		[]edit{{"pool/scripts/wait.lua", "lasts < tonumber(ARGV[5])", "true"}}, byQueueTests,
	},
	{
		"poll never announced", "a polling client starves while other clients take turns",
		[]edit{{"internal/lock/line/queued.go", "e.Waited >=", "false && e.Waited >="}}, byLineTests,
	},
	{
		"redsync unnoticed", "calls without the settings of the drop-in starve clients of redsync",
		[]edit{{"internal/lock/line/share.go", "owner.IsRedsync(a.Owner) || ", ""}}, byLineTests,
	},
	{
		"witness leaves the queue", "a process that has seen a holder of redsync is starved by those that have not",
		[]edit{{"internal/lock/line/poll.go", "return s.YieldsToPollers && l.polled", "return l.polled"}}, byLineTests,
	},
	{
		"value reused after repeat", "a repeated release of a split vote deletes the key of a later grant with the same value",
		[]edit{{"internal/lock/ledger/ledger.go", " || !rest.Paid()", ""}}, byLineTests,
	},
	{
		"value reused after resend", "the first copy of a resent release deletes the key of a later grant with the same value",
		[]edit{{"internal/lock/ledger/ledger.go", "a.Resent || ", ""}}, byLineTests,
	},
	{
		"late entry stays", "a request that was overtaken leaves an entry in the wait queue of a single node",
		[]edit{{"internal/lock/ledger/ledger.go", "queued && inOrder:", "(queued || inOrder):"}}, byLineTests,
	},
	{
		"release repeated for the queue", "a final release is repeated for as long as the node refuses the wait queue",
		[]edit{
			{"internal/lock/node/pending.go", "After(&r.req", "After(&request.Request{Request: r.req.Request, Final: r.req.Final && receipt.State == pool.Yes}"},
			{"internal/lock/node/pending.go", "import (", "import (\n\t\"github.com/redlatch/redlatch/pool\""},
		}, byLineTests,
	},
}
