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

const (
	standbyFile  = "internal/lock/standby/standby.go"
	sightingFile = "internal/lock/standby/sighting.go"
	holdersFile  = "internal/lock/standby/holders.go"
	dormantFile  = "internal/lock/lease/dormant.go"
)

// onceMutants contains bugs in Once, and in the takeover of a value that is delivered twice.
var onceMutants = []mutant{
	{
		"any key is a success", "a standby takes the key of any holder for a finished job",
		[]edit{{sightingFile, "if !owner.IsRetained(k.value) {", "if !owner.IsOurs(k.value) {"}}, 100,
	},
	{
		"stopped job is a success", "a job that returns nil after the end of its context counts as finished",
		[]edit{{"once.go", "err != nil || ctx.Err() == nil", "true"}}, 100,
	},
	{
		"success overlooked", "a standby waits until the retained key expires, and repeats the job",
		[]edit{{standbyFile, "if s.showsSuccess(ctx, found) {", "if false {"}}, 100,
	},
	{
		"no retention after job", "the key of a long job is released before the standbys can see it",
		[]edit{{standbyFile, "max(rest, forStandbys)", "rest + 0*forStandbys"}}, 300,
	},
	{
		"retention from the job", "the duration of Once counts from the end of the job, and swallows the next tick",
		[]edit{{standbyFile, "MinHold-s.elapsed(),", "MinHold,"}}, 1000,
	},
	{
		"no takeover delay", "a standby begins at once if the key of the holder vanishes",
		[]edit{{standbyFile, "return s.holders.certain", "return false"}}, 300,
	},
	{
		"tail ignored", "the key that waits for the standbys swallows the next tick",
		[]edit{{sightingFile, "k.ttl > owner.Tail(k.value)", "k.ttl > 0"}}, 300,
	},
	{
		"tail outwaited", "a new tick waits until the key of the previous one expires",
		[]edit{{standbyFile, "earlier = found.replaceable(s.call.Began)", "earlier = line.Finished{}"}}, 300,
	},
	{
		"tail covers no standby", "a standby replaces the key of the run that it has waited for",
		[]edit{{sightingFile, "k.read.Sub(began)+k.ttl >", "k.ttl >"}}, 300,
	},
	{
		"next tick overlooked", "a standby stands by for the run of the next tick too",
		[]edit{{standbyFile, "return survey.Blocks(k.Nodes.Rule, following)", "return following != 0 && false"}}, 1000,
	},
	{
		"returned key trusted", "a new tick takes the run before it for its own, after a failover has brought back the holder's key",
		[]edit{{sightingFile, "seenAfter > owner.PassedAtMost(k.value)", "seenAfter >= 0"}}, 5000,
	},
	{
		"outdated key trusted", "a new tick takes the run before it for its own, if only a minority has kept the key of the next one",
		[]edit{{standbyFile, "return survey.Blocks(k.Nodes.Rule, following)", "return following != 0"}}, 5000,
	},
	{
		"replacement is a vote", "a new tick holds the lock without an acquire, its pause, its guard and its token",
		[]edit{{"internal/lock/round/replace.go", "\tstep = q.AfterReplacement(", "\tif a.Retained {\n\t\treturn protocol.Answer{State: protocol.Yes}, nil\n\t}\n\tstep = q.AfterReplacement("}}, 300,
	},
	{
		"job forgotten", "no client sets a retained key on a new master",
		[]edit{{dormantFile, "w.restore(a.Server)", "w.Forget()"}}, 500,
	},
	{
		"skipped job forgotten", "only the replica that has run the job sets its key again",
		[]edit{{standbyFile, "k.Remember(ctx, found.retained(covering))", ""}}, 1000,
	},
	{
		"deleted job returns", "a client sets a retained key again that the same master has dropped",
		[]edit{{dormantFile, " && w.server != \"\" && w.server != a.Server:", ":"}}, 1000,
	},
	{
		"job restored too long", "a retained key that is set again lasts a second longer",
		[]edit{{dormantFile, "left := l.Until().Left(l.now())", "left := l.Until().Left(l.now()) + time.Second"}}, 500,
	},
	{
		"stop is a death", "a standby gives up after two holders have failed or were stopped in order",
		[]edit{{holdersFile, "if h.latest.hasRunOut(now) {", "if h.latest.value != \"\" {"}}, 300,
	},
	{
		"deaths ignored", "a standby runs a job that has killed two replicas",
		[]edit{{standbyFile, "s.holders.deaths < maxDeaths", "true"}}, 1000,
	},
	{
		"long key outwaited", "a standby waits for the mark of another program, and repeats its job",
		[]edit{{standbyFile, "case found.outlasts(k.Expiry, k.Nodes.Rule):", "case false:"}}, 1000,
	},
	{
		"takeover keeps the value", "each receiver of a detached value can take the lock over",
		[]edit{{"handover.go", "l, err = m.changeValue(ctx, l, m.terms.NewValue())", ""}}, 500,
	},
}
