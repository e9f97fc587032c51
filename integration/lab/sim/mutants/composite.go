package main

import "slices"

// needsCompositeCalls reports whether the limit of m counts the seeds with composite calls, instead of the ordinary seeds.
func (m *mutant) needsCompositeCalls() bool {
	return slices.ContainsFunc(slices.Concat(compositeMutants, groupPauseMutants), func(other mutant) bool { return other.name == m.name })
}

// compositeMutants contains bugs in permits, in calls for several names, and in the hand-over of a lock.
var compositeMutants = []mutant{
	{
		"one permit too many", "a call can acquire k+1 permits",
		[]edit{{"internal/lock/line/call.go", ": k.Permits", ": k.Permits + 1"}}, 500,
	},
	{
		"permit number twice", "two permits have the same number",
		[]edit{{"internal/lock/lease/state.go", "return l.permit", "return l.permit &^ 1"}}, 500,
	},
	{
		"permit without quorum", "a call keeps a permit that a single node has granted",
		[]edit{{"internal/lock/lease/lease.go", "o.Verdict !=", "(k.Permits == 1 || o.Votes.Yes == 0) && o.Verdict !="}}, 2000,
	},
	{
		"last permit unused", "a call waits although its last permit is free",
		[]edit{{"internal/lock/line/call.go", ": k.Permits", ": k.Permits - 1"}}, 2000,
	},
	{
		"permit renews the name", "a renewal extends the plain lock instead of the permit",
		[]edit{
			{"internal/lock/lease/extend.go", "t, vote := k.Nodes.CollectVotes(ctx, &l.claim, ", "q := ("},
			{"internal/lock/lease/extend.go", "Passed(start)))", "Passed(start)))\n\tq.Name = k.Key\n\tt, vote := k.Nodes.CollectVotes(ctx, &l.claim, q)"},
		}, 500,
	},
	{
		"only first loss cancels", "only the loss of the first name cancels the context",
		[]edit{{"context.go", "k.attach(cancel, maxHold)", "k.attach(cancel, maxHold)\n\t\tcancel = func(error) {}"}}, 5000,
	},
	{
		"only first name renewed", "a call for several names renews only the first name",
		[]edit{
			{"all.go", "terms.Grace, 0)", "terms.Grace, 0)\n\tif i > 0 {\n\t\tg.locks[i].renewal.Stall()\n\t}"},
			{"internal/lock/renewer/renewal.go", "// Caller returns", "func (r *Renewal) Stall() { r.mu.Lock(); r.renewing = true; r.mu.Unlock() }\n\n// Caller returns"},
		}, 500,
	},
	{
		"work without last name", "the work begins although the last name is taken",
		[]edit{{"all.go", "\t\tif next.index == len(g.locks) {\n", "\t\tif next.index > 0 && next.index >= len(g.locks)-1 {\n\t\t\tg.locks = g.locks[:next.index]\n"}}, 500,
	},
	{
		"failure keeps a name", "a failed call for several names lets its locks expire instead of releasing them",
		[]edit{{"all.go", "\tg.releaseFrom(ctx, 0)\n", "\tfor _, k := range g.locks {\n\t\tif k != nil {\n\t\t\tk.stop()\n\t\t}\n\t}\n"}}, 500,
	},
	{
		"names not sorted", "a call acquires the names in the order of its argument",
		[]edit{
			{"all.go", "names = slices.Compact(slices.Sorted(slices.Values(names)))", "seen := map[string]bool{}\n\tnames = slices.DeleteFunc(slices.Clone(names), func(name string) bool { defer func() { seen[name] = true }(); return seen[name] })"},
			{"context.go", "call: call, locks: locks}", "call: call, locks: slices.SortedFunc(slices.Values(locks), func(a, b *renewedLock) int { return strings.Compare(a.mutex.engine.Key, b.mutex.engine.Key) })}"},
		}, 2000,
	},
	{
		"later names kept", "a call keeps the names that sort after the name that it waits for",
		[]edit{
			{"all.go", "\t\tg.releaseFrom(ctx, next.index)\n", "\t\tif g.locks[next.index] != nil {\n\t\t\tg.releaseFrom(ctx, next.index)\n\t\t}\n"},
			{"all.go", "\tm := g.mutexes[i]\n", "\tif g.locks[i] != nil {\n\t\treturn nil\n\t}\n\tm := g.mutexes[i]\n"},
		}, 2000,
	},
	{
		"max wait for each name", "WithMaxWait limits the wait for each name, not the whole wait",
		[]edit{{"all.go", "maxWait = max(0, limit)", ""}}, 10000,
	},
	{
		"unguarded takeover", "Hold with WithValue counts an outdated key despite the restart guard",
		[]edit{{"internal/lock/lease/acquire.go", "takeoverRequest()", "takeoverRequest()\n\tq.Guard = 0"}}, 2000,
	},
	{
		"unguarded first Extend", "Extend with WithValue counts an outdated key despite the restart guard",
		[]edit{{"internal/lock/lease/extend.go", "guard = k.Guard", ""}}, 5000,
	},
}
