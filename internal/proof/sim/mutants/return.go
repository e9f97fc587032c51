package main

// returnMutants contains bugs that let a call have effects after it has returned.
var returnMutants = []mutant{
	{
		"returns before cleanup", "a failed call returns while its releases are under way",
		[]edit{{"internal/scope/cleanup.go", "each.await()", "_ = each"}}, 2000,
	},
	{
		"Do outlives its context", "Do waits for a hung server although its context has ended",
		[]edit{{"renewed.go", "m.unlock(ctx, k.lease", "m.unlock(context.WithoutCancel(ctx), k.lease"}}, byRootTests,
	},
	{
		"context read after return", "background work keeps using the caller's context",
		[]edit{{"internal/scope/call.go", "c.clients.Of(c.caller).Context(), nil", "c.caller, nil"}}, byRootTests,
	},
	{
		"tenant not copied", "background work lacks the values of the caller's context",
		[]edit{{"internal/scope/call.go", "c.clients.Of(c.caller).Context(), nil", "context.Background(), nil"}}, 1000,
	},
	{
		"release without tenant", "the release of a generated value outlasts its call, and can reach another tenant's key",
		[]edit{{"internal/lock/round/nodes.go", "return q.Recurs && q.Op == pool.Release", "return false"}}, byRootTests,
	},
	{
		"leave not owed", "a client stays in the permits' wait queue of a slow server",
		[]edit{{"internal/lock/node/pending.go", "req.Permits.Leave && req.Again", "false"}}, byRootTests,
	},
	{
		"leave not repeated", "a client stays in the permits' wait queue if its request to join arrives last",
		[]edit{{"internal/lock/node/pending.go", " && a.Permits == nil", ""}}, byRootTests,
	},
	{
		"recurring release retried", "the release of a generated value is retried after its call has returned",
		[]edit{{"internal/lock/round/account.go", "d.times > 0 && !q.revocable()", "d.times > 0"}}, 2000,
	},
	{
		"recurring release queued", "the release of a generated value leaves its lane after its call has returned",
		[]edit{{"internal/lock/round/round.go", "defer r.revoke()", ""}}, byRootTests,
	},
	{
		"given value is unique", "the release of a generated value is retried if the value comes from WithValue",
		[]edit{{"lease.go", "return !owner.IsSigned(l.Value)", "return !owner.IsSigned(l.Value) && false"}}, byRootTests,
	},
	{
		"earlier try forgotten", "the key of an unanswered try blocks the later tries of the same call",
		[]edit{{"wait.go", "return &w.lease.Claim, nil // its", "w.lease = m.newLease(w.lease.Value)\n\t\treturn &w.lease.Claim, nil // its"}}, byRootTests,
	},
	{
		"settled try released again", "each failed try releases a generated value, although another call may hold the lock with it",
		[]edit{{"internal/lock/round/account.go", "c.update(i, ledger.settled)", ""}}, byRootTests,
	},
	{
		"name not copied", "a lock follows its caller's string when a framework reuses the bytes",
		[]edit{{"locker.go", "name = strings.Clone(name)", ""}}, byRootTests,
	},
	{
		"cached name not copied", "a command uses the key of an earlier caller whose string has changed",
		[]edit{{"pool/keys.go", "keysOf(strings.Clone(name))", "keysOf(name)"}}, byPoolTests,
	},
	{
		"tenant's bytes not copied", "a pending release goes to another tenant when a framework reuses the bytes of a context value",
		[]edit{{"internal/scope/scope.go", "ownCopy(value)", "value"}}, byRootTests,
	},
	{
		"Release cut short", "Release gives up in a short stall because the context of Hold has ended",
		[]edit{{"context.go", "if c.ofHeld {", "if c.ofHeld && retain > 0 {"}}, byRootTests,
	},
	{
		"no early renewal", "a lock with a bare majority is lost if a server fails in the first third of the expiry",
		[]edit{{"internal/lock/renewer/renewal.go", "if term.Partial {", "if false {"}}, byRootTests,
	},
	{
		"panic keeps the key", "the lock stays taken after a hook has panicked on Acquired",
		[]edit{{"hook.go", "if !returned {", "if false && !returned {"}}, byRootTests,
	},
}
