package main

import "slices"

const (
	leaseWard    = "internal/lock/lease/ward.go"
	leaseStandIn = "internal/lock/lease/standin.go"
)

// needsNewMaster reports whether the limit of m counts the seeds with a new master, instead of the ordinary seeds.
func (m *mutant) needsNewMaster() bool {
	return slices.ContainsFunc(defenceMutants, func(other mutant) bool { return other.name == m.name })
}

// defenceMutants contains bugs in what holders and rivals do when their only server has a new master.
var defenceMutants = []mutant{
	{
		"no stand-in", "a holder sets no key on a new master that has lost its lock",
		[]edit{{leaseWard, "defends := l.defends()", "defends := false"}}, 500,
	},
	{
		"stand-in with old value", "a stand-in has the value of the lost lock, so another process can extend that lock",
		[]edit{{leaseStandIn, "case w.keepsValue:", "case true:"}}, 500,
	},
	{
		"stand-in after break", "a holder sets a stand-in on the server that has granted its lock",
		[]edit{{leaseWard, "a.Server == known ||", `known == "" ||`}}, 500,
	},
	{
		"stand-in before cancel", "the work goes on while its holder sets the stand-in",
		[]edit{{leaseStandIn, "w.stopWork(loss)", "defer w.stopWork(loss)"}}, 500,
	},
	{
		"stand-in hides the loss", "Unlock returns nil if it has released a stand-in",
		[]edit{{leaseStandIn, "r.lost = s.loss", ""}}, 500,
	},
	{
		"stand-in not renewed", "a stand-in expires while the work goes on",
		[]edit{{leaseWard, "works := w.keeper != nil &&", "works := w.lease.currentStandIn() == nil && w.keeper != nil &&"}}, 500,
	},
	{
		"stand-in not released", "a stand-in stays after the release until it expires",
		[]edit{{leaseStandIn, "r.send(ctx, s.lease,", "r.send(ctx, l,"}}, 500,
	},
	{
		"stand-in outlasts lock", "the stand-in of a lock that is not renewed has the whole expiry",
		[]edit{{leaseStandIn, "w.request.Expiring(w.left())", "w.request"}}, 500,
	},
	{
		"lost extension ignored", "a key expires early on a new master that has missed its extension",
		[]edit{{leaseWard, "w.read(w.values != nil)", "w.read(false)"}}, 500,
	},
	{
		"no short pause", "no call waits for the holders to return to a new master",
		[]edit{{restartMaster, "case c.outwaits(short, now) &&", "case false &&"}}, 500,
	},
	{
		"short pause from start", "the short pause counts from the start of a promoted replica",
		[]edit{{restartMaster, "m.opened = s.At", "m.opened = started"}}, 500,
	},
	{
		"short pause for all", "calls that cannot outwait the short pause have it too",
		[]edit{{restartMaster, "case c.outwaits(short, now) &&", "case short.After(now) &&"}}, 500,
	},
	{
		"replacement is a failover", "only patient calls pause on a replacement that has never copied the old master",
		[]edit{{restartMaster, "old.wasCopied(s.Origin, started)", "s.Origin.Fed || old.seen.After(started)"}}, 500,
	},
	{
		"replacement from its start", "the pause on a replacement counts from its start, although the old master has served since",
		[]edit{{restartMaster, "s.At.Sub(old.seen) < MaxPause", "false"}}, 500,
	},
}
