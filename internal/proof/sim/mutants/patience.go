package main

// patienceMutants contains bugs in the way that a client waits for slow servers, and gets around dead connections.
var patienceMutants = []mutant{
	{
		"impatient renewal", "a renewal ends after the node timeout",
		[]edit{{"internal/lock/renewer/renewal.go", "r.lease.Extend(ctx, start, patience)", "r.lease.Extend(ctx, start, 0)"}}, 5000,
	},
	{
		"renewal ends like a call", "a renewal ends after 3 s, although the lock is still valid",
		[]edit{
			{"renewed.go", "k.lease.patience(m.expiry)", "k.lease.patience(3 * time.Second)"},
			{"renewed.go", "m.patience(m.validity())", "m.patience(min(3*time.Second, m.validity()))"},
		}, 10000,
	},
	{
		"impatient Lock", "an acquire ends after the node timeout",
		[]edit{{"lease.go", "m.patience(min(node.MaxPatience, m.validity()-m.grace))", "0"}}, 5000,
	},
	{
		"impatient Extend", "Extend ends after the node timeout",
		[]edit{{"mutex.go", "l.extend(ctx, start, l.patience(node.MaxPatience), by)", "l.extend(ctx, start, 0, by)"}}, 5000,
	},
	{
		"impatient Unlock", "Unlock ends after the node timeout",
		[]edit{{"release.go", "q.Patience = patience", "q.Patience = 0 * patience"}}, 5000,
	},
	{
		"skipped node not needed", "a call does not ask an unresponsive node, although the quorum needs it",
		[]edit{{"internal/lock/round/lane.go", "if !r.insists.Load() {", "if true {"}}, 20000,
	},
	{
		"late renewal counts", "the answer to a renewal or an Extend counts although the lock has expired meanwhile",
		[]edit{
			{"extend.go", "case l.tooLate(now, by),", "case"},
			{"timeout.go", "if !l.until.IsZero() {", "if false {"},
		}, 5000,
	},
	{
		"Until from second copy", "after a repeated acquire, Until counts from the second copy",
		[]edit{
			{"pool/answer.go", "\tResent bool\n", "\tResent bool\n\tDelay time.Duration\n"},
			{"internal/lock/node/exchange.go", "r.Resent = r.Resent ||", "r.Delay = e.sent.Sub(e.start)\n\tr.Resent = r.Resent ||"},
			{"internal/lock/round/tally.go", "\trule   quorum.Rule\n", "\trule   quorum.Rule\n\tDelay time.Duration\n"},
			{"internal/lock/round/tally.go", "\tt.Votes.Cast(", "\tt.Delay = a.Delay\n\tt.Votes.Cast("},
			{"acquire.go", "\to.Elapsed = now", "\tuntil = m.validUntil(start.Add(t.Delay))\n\to.Elapsed = now"},
		}, 5000,
	},
	{
		"copy refused by own key", "a repeated acquire counts as refused if it finds the key of the first copy",
		[]edit{{"internal/lock/node/exchange.go", "r.State == pool.Yes || e.copies == 1:", "true:"}}, byNodeTests,
	},
	{
		"copy unaware of the first", "a pool does not take the key of the first copy for the key of a repeated acquire",
		[]edit{{"pool/redis.go", "resent: !req.FirstSent.IsZero()}", "resent: false}"}}, byPoolTests,
	},
	{
		"hidden resend refused", "an acquire that the client library has resent unnoticed counts as refused by its own key",
		[]edit{{"pool/redis.go", "c.redis.own.HidesResends() &&", "false &&"}}, byPoolTests,
	},
	{
		"stray not released", "an overtaken acquire sets the key again after the release, and the client leaves that key",
		[]edit{{"internal/lock/round/account.go", "if anew {", "if false {"}}, 10000,
	},
	{
		"stray always released", "a confirmed release is repeated for an overtaken acquire that has not set the key again",
		[]edit{{"internal/lock/round/ledger.go", "(r == deleted || l.key == overtaken)", "r == deleted"}}, 5000,
	},
	{
		"no room for probes", "renewals keep all connections of a small pool, although these connections are dead",
		[]edit{{"internal/lock/node/request.go", "hurried := n.crowded(", "hurried := false && n.crowded("}}, 2000,
	},
	{
		"idle connections not tried", "a call gives up, although only the client's idle connections are dead",
		[]edit{{"internal/lock/node/probe.go", "idle = n.idle(underWay)", "idle = 0"}}, 5000,
	},
	{
		"released before it is sent", "the client library sends an abandoned acquire after its last release",
		[]edit{{"internal/lock/node/pending.go", "return !early", "return true"}}, byNodeTests,
	},
	{
		"silence not reported", "a call whose context ends does not name the server that hangs",
		[]edit{{"internal/lock/node/silence.go", "if length < timeout {", "if true {"}}, byRootTests,
	},
	{
		"node timeout not hard", "a call waits longer than WithNodeTimeout allows",
		[]edit{{"timeout.go", "if s.nodeTimeout > 0 || s.timeoutShare() > 0 {", "if s.timeoutShare() > 0 {"}}, 2000,
	},
	{
		"timeout factor not hard", "a call waits longer than WithTimeoutFactor allows",
		[]edit{{"timeout.go", "if s.nodeTimeout > 0 || s.timeoutShare() > 0 {", "if s.nodeTimeout > 0 {"}}, 2000,
	},
	{
		"waits for hung minority", "after a split vote, Lock waits for a minority of hung nodes",
		[]edit{{"internal/lock/round/need.go", "t.Taken() {\n\t\t\tr.needs.Store(false)", "t.Taken() {"}}, byRoundTests,
	},
	{
		"split vote not decided", "after a split vote, the last try does not wait for a slow node",
		[]edit{{"internal/lock/round/need.go", "if !r.q.Decides || t.Verdict == quorum.Won", "if true || t.Verdict == quorum.Won"}}, byRoundTests,
	},
	{
		"patience for each try", "each try of a Lock waits for 3 s",
		[]edit{{"wait.go", "q.Spend(min(spent, spendable))", "q.Spend(min(spent, spendable, 0))"}}, 10000,
	},
	{
		"patience without end", "a call waits for a minute",
		[]edit{{"internal/lock/node/request.go", "const MaxPatience = 3 * time.Second", "const MaxPatience = time.Minute"}}, 5000,
	},
	{
		"patience after validity", "a call keeps waiting although the lock has expired",
		[]edit{{"timeout.go", "if !l.until.IsZero() {", "if false {"}}, 5000,
	},
	{
		"reacquire waits twice", "the drop-in's Extend waits for 3 s to release an expired lock, and again to acquire it",
		[]edit{{"extend.go", "q.Patience = m.patience(0)", ""}}, byNodeTests,
	},
	{
		"resent stray not released", "the client resends an overtaken acquire after the release, and its key remains",
		[]edit{{"internal/lock/node/exchange.go", `r.Owner == "" && !e.Wait`, `r.Owner == "" && !e.Wait && !r.Resent`}}, byNodeTests,
	},
}
