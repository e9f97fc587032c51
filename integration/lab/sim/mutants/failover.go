package main

// failoverMutants contains bugs that matter when a replica is promoted.
var failoverMutants = []mutant{
	{
		"release on successor", "a client that notices a failover repeats its latest confirmed release on the new master",
		[]edit{
			{"internal/lock/node/node.go", "import (", "import (\n\t\"github.com/redlatch/redlatch/internal/lock/ledger\""},
			{"internal/lock/node/node.go", "\treporter reporter\n", "\treporter reporter\n\tRepeat atomic.Pointer[func()]\n"},
			{"internal/lock/node/node.go", "n.sendAndWait(ctx, &req)\n", "n.sendAndWait(ctx, &req)\n\tif req.Op == protocol.Release && a.State == protocol.Yes {\n\t\tq := &request.Spec{Request: req.Request, Limits: request.HardLimit(req.Limits.Timeout)}\n\t\trepeat := func() { n.AddPending(ctx, q, ledger.Ledger{}.Owed(q)) }\n\t\tn.Repeat.Store(&repeat)\n\t}\n"},
			{"internal/lock/line/subscriptions.go", "s.uses[i].joined.lost()\n", "s.uses[i].joined.lost()\n\t\tif repeat := s.nodes.All[i].Repeat.Swap(nil); repeat != nil {\n\t\t\t(*repeat)()\n\t\t}\n"},
		}, 10000,
	},
	{
		"release never final", "a confirmed release is repeated because an earlier acquire had no answer",
		[]edit{{"internal/lock/lease/request.go", "k.Guard == 0", "false"}}, 10000,
	},
	{
		"retry never final", "a release is repeated after the node has confirmed it in the background",
		[]edit{{"internal/lock/node/pending.go", "r.debt = r.debt.After(&r.req", "receipt.Queued = receipt.Queued && !r.req.Final\n\tr.debt = r.debt.After(&request.Spec{Request: r.req.Request, Limits: r.req.Limits}"}}, 20000,
	},
	{
		"READONLY is a no", "a replica's refusal to extend a lock counts as a missing key",
		[]edit{{"internal/protocol/conversation.go", "a.Resent = c.resent\n", "a.Resent = c.resent\n\tif c.Op == Extend && refusedWith(err, \"READONLY\") && errors.Is(err, ErrClosed) {\n\t\ta, err = Answer{State: Absent}, nil\n\t}\n"}}, 10000,
	},
	{
		"refusal is a grant", "the refusal of the restart guard counts as a grant, because it is not an error reply",
		[]edit{{"internal/protocol/reply.go", "return Answer{}, refusal\n", "return Answer{State: Yes, Guarded: true}, nil\n"}}, 2000,
	},
	{
		"guard never watched", "a Locker does not watch the restart guard after a node has replied",
		[]edit{{"internal/lock/lease/lease.go", "k.Observer.Guarded(ctx)", ""}}, 2000,
	},
	{
		"guard watched after Close", "a closed Locker still asks the restart guard",
		[]edit{{"locker.go", "\tl.guards.Close()\n", ""}}, 2000,
	},
}
