package main

// returnMutants contains bugs that let a call have effects after it has returned.
var returnMutants = []mutant{
	{
		"returns before cleanup", "a failed call returns while its releases are under way",
		[]edit{{"internal/scope/cleanup.go", "each.await()", "_ = each"}}, 2000,
	},
	{
		"Do outlives its context", "Do waits for a hung server although its context has ended",
		[]edit{{"renewed.go", "unlock(ctx", "unlock(context.WithoutCancel(ctx)"}}, byRootTests,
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
		"leave not owed", "a client stays in the permits' wait queue of a slow server",
		[]edit{{"internal/lock/request/request.go", "q.Again", "false"}}, byRootTests,
	},
	{
		"leave not repeated", "a client stays in the permits' wait queue if its request to join arrives last",
		[]edit{{"internal/lock/ledger/debt.go", " && r.Permits == nil", ""}}, byRootTests,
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
		[]edit{{"internal/lock/renewer/renewal.go", "r.lease.Partial()", "false"}}, byRootTests,
	},
	{
		"panic keeps the key", "the lock stays taken after a hook has panicked on Acquired",
		[]edit{{"hook.go", "if !returned {", "if false && !returned {"}}, byRootTests,
	},
}
