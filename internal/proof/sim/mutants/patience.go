package main

// patienceMutants contains bugs in the way that a client waits for slow servers, and gets around dead connections.
var patienceMutants = []mutant{
	{
		"impatient renewal", "a renewal ends after the node timeout",
		[]edit{{"renewal.go", "r.lock.extend(ctx, start, patience)", "r.lock.extend(ctx, start, 0)"}}, 5000,
	},
	{
		"renewal ends like a call", "a renewal ends after 3 s, although the lock is still valid",
		[]edit{
			{"renewal.go", "r.lock.patience(r.settings.expiry)", "r.lock.patience(3 * time.Second)"},
			{"renewal.go", "r.settings.patience(r.settings.validity())", "r.settings.patience(min(3*time.Second, r.settings.validity()))"},
		}, 10000,
	},
	{
		"impatient Lock", "an acquire ends after the node timeout",
		[]edit{{"lease.go", "q.Patience = m.patience(min(node.MaxPatience, m.validity()-m.grace))", "q.Patience = 0"}}, 5000,
	},
	{
		"impatient Extend", "Extend ends after the node timeout",
		[]edit{{"mutex.go", "l.extend(ctx, start, l.patience(node.MaxPatience))", "l.extend(ctx, start, 0)"}}, 5000,
	},
	{
		"loss without duration", "the duration of a lost lock is left to the event of its release",
		[]edit{{"renewal.go", "r.lock.takeHeld(r.lostAt)", "time.Duration(0)"}}, byRootTests,
	},
	{
		"impatient Unlock", "Unlock ends after the node timeout",
		[]edit{{"release.go", "q.Patience, q.Shared = patience,", "q.Patience, q.Shared = 0,"}}, 5000,
	},
	{
		"skipped node not needed", "a call does not ask an unresponsive node, although the quorum needs it",
		[]edit{{"internal/round/lane.go", "if !r.insists.Load() {", "if true {"}}, 20000,
	},
	{
		"late renewal counts", "the answer to a renewal or an Extend counts although the lock has expired meanwhile",
		[]edit{
			{"extend.go", "case !l.until.IsZero() && l.until.Passed(now), until.Passed(now):", "case until.Passed(now):"},
			{"timeout.go", "if !l.until.IsZero() {", "if false {"},
		}, 5000,
	},
	{
		"Until from second copy", "after a repeated acquire, Until counts from the second copy",
		[]edit{
			{"pool/answer.go", "\tResent bool\n", "\tResent bool\n\tDelay time.Duration\n"},
			{"internal/node/patience.go", "r.Resent = r.Resent ||", "r.Delay = e.sent.Sub(e.start)\n\tr.Resent = r.Resent ||"},
			{"internal/round/tally.go", "\trule   quorum.Rule\n", "\trule   quorum.Rule\n\tDelay time.Duration\n"},
			{"internal/round/tally.go", "\tt.Votes.Cast(", "\tt.Delay = a.Delay\n\tt.Votes.Cast("},
			{"acquire.go", "\to.Elapsed = now", "\tuntil = m.validUntil(start.Add(t.Delay))\n\to.Elapsed = now"},
		}, 5000,
	},
	{
		"connections not probed", "a client sends no probes while a needed node is silent",
		[]edit{{"internal/node/probe.go", "if now.Before(p.next) {", "if true {"}}, 5000,
	},
	{
		"probes do not double", "a client tries only one idle connection per node timeout",
		[]edit{{"internal/node/probe.go", "if count <= 0 {", "if true {"}}, 10000,
	},
	{
		"probes unlimited", "a client keeps doubling its probes although it has no idle connection left",
		[]edit{
			{"internal/node/probe.go", "min(p.running+1, idle, p.limit-maxNew-p.running)", "min(p.running+1, 16)"},
			{"internal/node/probe.go", "range min(count, limit-p.running)", "range count"},
		}, 5000,
	},
	{
		"no second copy", "a request is not repeated although a probe has overtaken it",
		[]edit{{"internal/node/patience.go", "case (!e.Single || e.Retries) && e.running < maxCopies:", "case false:"}}, 5000,
	},
	{
		"copy refused by own key", "a repeated acquire counts as refused if it finds the key of the first copy",
		[]edit{
			{"pool/redis.go", "resent: !req.FirstSent.IsZero()}", "resent: false}"},
			{"internal/node/patience.go", "r.State == pool.Yes || e.copies == 1:", "true:"},
		}, 10000,
	},
	{
		"stray not released", "an overtaken acquire sets the key again after the release, and the client leaves that key",
		[]edit{{"internal/round/stray.go", "if st.anew {", "if false {"}}, 10000,
	},
	{
		"stray always released", "a confirmed release is repeated for an overtaken acquire that has not set the key again",
		[]edit{{"internal/round/stray.go", "} else if !req.Final {", "} else {"}}, 5000,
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
		[]edit{{"internal/round/need.go", "Won || t.Taken() {\n\t\t\tr.needs.Store(false)\n", "Won || t.Taken() {\n"}}, byRoundTests,
	},
	{
		"split vote has full patience", "after a split vote, TryLock keeps its keys for 3 s while a minority hangs",
		[]edit{{"internal/round/need.go", "case r.split.Load():", "case false:"}}, byRoundTests,
	},
	{
		"split vote not decided", "after a split vote, the last try does not wait for a slow node",
		[]edit{{"internal/round/need.go", "if !r.q.Decides || t.Verdict == quorum.Won", "if true || t.Verdict == quorum.Won"}}, byRoundTests,
	},
	{
		"lost before split", "the last try gives up before it knows whether a skipped node could decide the vote",
		[]edit{{"internal/round/need.go", "|| !r.q.Decides || t.complete()", "|| true"}}, byRoundTests,
	},
	{
		"overtaken in the lane", "a pending release overtakes a final release that waits for an earlier request",
		[]edit{{"internal/round/lane.go", "r.nodes.All[i].Supersede(r.ctx, r.q.Request)", ""}}, byRoundTests,
	},
	{
		"probes fill a small pool", "several probes occupy a client with few connections",
		[]edit{{"internal/node/probe.go", "n.connections <= fewConnections", "false"}}, byNodeTests,
	},
	{
		"probe displaces a call", "a call fails because a probe has the client's last connection",
		[]edit{{"internal/node/probe.go", "|| !n.probes.recent()", "|| true"}}, byNodeTests,
	},
	{
		"work for each Locker", "each Locker over one client has its own probes and pending releases",
		[]edit{{"internal/node/node.go", "Of(shared.Client(p))", "Of([]any{shared.Client(p)})"}}, byNodeTests,
	},
	{
		"Close waits for others", "Close waits for the pending releases of other Lockers",
		[]edit{{"internal/node/server.go", "n.use.listed = n.use.releases ||", "n.use.listed = len(s.releases) > 0 ||"}}, byNodeTests,
	},
	{
		"patience for each try", "each try of a Lock waits for 3 s",
		[]edit{{"wait.go", "q.Spend(w.spent - min(w.spent, max(0, time.Until(w.lastTry))))", ""}}, 10000,
	},
	{
		"patience without end", "a call waits for a minute",
		[]edit{{"internal/node/patience.go", "const MaxPatience = 3 * time.Second", "const MaxPatience = time.Minute"}}, 5000,
	},
	{
		"patience after validity", "a call keeps waiting although the lock has expired",
		[]edit{{"timeout.go", "if !l.until.IsZero() {", "if false {"}}, 5000,
	},
	{
		"reacquire waits twice", "the drop-in's Extend waits for 3 s to release an expired lock, and again to acquire it",
		[]edit{{"extend.go", "q.HandOver, q.Patience = true, m.patience(0)", "q.HandOver = true"}}, 10000,
	},
	{
		"detour without values", "a probe for a working connection lacks the context values of the call",
		[]edit{{"internal/node/probe.go", "context.WithoutCancel(e.ctx)", "context.Background()"}}, 1000,
	},
	{
		"nearly expired lock", "a waiting call returns a lock that is about to expire",
		[]edit{{"timeout.go", "q.Patience, q.Retries = limit, true", "q.Retries = true"}}, byNodeTests,
	},
	{
		"shared value stays", "a waiting call with a shared value stays on a dead connection",
		[]edit{{"timeout.go", "q.Patience, q.Retries = limit, true", "q.Patience = limit"}}, byNodeTests,
	},
	{
		"renewals fill the pool", "renewals keep all connections of the client, although these are dead",
		[]edit{{"internal/node/patience.go", "op == pool.Extend && n.connections > 0", "false"}}, byNodeTests,
	},
	{
		"resent stray not released", "the client resends an overtaken acquire after the release, and its key remains",
		[]edit{{"internal/node/patience.go", `r.Owner == "" && !e.Wait`, `r.Owner == "" && !e.Wait && !r.Resent`}}, byNodeTests,
	},
}
