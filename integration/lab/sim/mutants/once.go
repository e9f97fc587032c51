package main

import "slices"

// needsRenewedMutexes reports whether the limit of m counts the seeds with renewed mutexes, instead of the ordinary seeds.
func (m *mutant) needsRenewedMutexes() bool {
	return slices.ContainsFunc(renewedMutants, func(other mutant) bool { return other.name == m.name })
}

// needsOnce reports whether the limit of m counts the seeds with calls of Once, instead of the ordinary seeds.
func (m *mutant) needsOnce() bool {
	return slices.ContainsFunc(onceMutants, func(other mutant) bool { return other.name == m.name })
}

// renewedMutants contains bugs in the renewal of a Mutex.
var renewedMutants = []mutant{
	{
		"Mutex not renewed", "the lock of a Mutex without WithExpiry expires during the work",
		[]edit{{"mutex.go", "renewUntilUnlock(call, l)", "_ = l"}}, 100,
	},
	{
		"Mutex ignores max hold", "WithMaxHold does not end the renewals of a Mutex",
		[]edit{{"renewed.go", "noGrace, l.mutex.maxHold)", "noGrace, 0)"}}, 300,
	},
}

// onceMutants contains bugs in Once, and in the takeover of a value that is delivered twice.
var onceMutants = []mutant{
	{
		"any key is a success", "a standby takes the key of any holder for a finished job",
		[]edit{{"standby.go", "owner.IsRetained(value)", "owner.IsOurs(value)"}}, 100,
	},
	{
		"stopped job is a success", "a job that returns nil after the end of its context counts as finished",
		[]edit{{"once.go", "err != nil || ctx.Err() == nil", "true"}}, 100,
	},
	{
		"success overlooked", "a standby waits until the retained key expires, and repeats the job",
		[]edit{{"standby.go", "return found.retained != 0 &&", "return false &&"}}, 100,
	},
	{
		"no retention after job", "the key of a long job is released before the standbys can see it",
		[]edit{{"standby.go", "s.elapsed(), s.afterJob())", "s.elapsed(), 0)"}}, 300,
	},
	{
		"retention from the job", "the duration of Once counts from the end of the job, and swallows the next tick",
		[]edit{{"standby.go", "MinHold-s.elapsed(),", "MinHold,"}}, 1000,
	},
	{
		"no takeover delay", "a standby begins at once if the key of the holder vanishes",
		[]edit{{"standby.go", "if s.sawHolder {\n\t\treturn delay", "if false {\n\t\treturn delay"}}, 300,
	},
	{
		"takeover keeps the value", "each receiver of a detached value can take the lock over",
		[]edit{{"handover.go", "l, err = m.changeValue(ctx, l, m.terms.NewValue())", ""}}, 500,
	},
}
