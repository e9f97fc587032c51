package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// These are the causes that the duels name. Each states what redlatch does, and is true whatever the figures are.
var (
	preparesRenewal = report.Cause{Name: "Renewal", Text: "`Do` also schedules renewal, and creates a context that reports a lost lock."}
	sendsSingly     = report.Cause{Name: "No pipelining", Text: "`NewPool` sends each command alone. A pipelining client or, outside a Cluster, [`NewBatchingPool`](../reference.md#client-hooks-and-batching) shares round trips."}
	usesScript      = report.Cause{Name: "Protections", Text: "Fencing tokens and the restart guard need a script."}
	keepsOrder      = report.Cause{Name: "Fairness", Text: "redlatch queues its waiters. The peers let any client win."}
	otherClient     = report.Cause{Name: "Different clients", Text: "The fastest peer uses another Redis client."}
	pollsAnyway     = report.Cause{Name: "Polling", Text: "The first waiter polls, because another library may hold the lock."}
	pollsAtExpiry   = report.Cause{Name: "Silent expiry", Text: "No notification reports an expired key."}
	racesWaiters    = report.Cause{Name: "Competing waiters", Text: "A waiter can briefly occupy the holder's missing key."}
	locksEachName   = report.Cause{Name: "Separate names", Text: "`DoAll` sends commands for each name, so names need not share a Cluster slot."}
	hasMoreCode     = report.Cause{Name: "More code", Text: "redlatch includes queues, renewal and pending releases."}
)

// losses returns one loss for each duel in which another library is ahead.
func losses(r report.Results) (all []report.Loss) {
	for _, d := range duels(r) {
		if loss, lost := d.loss(r); lost {
			all = append(all, loss)
		}
	}
	return all
}

// loss compares redlatch with its rival, and reports whether the rival is ahead in the median.
func (d duel) loss(r report.Results) (report.Loss, bool) {
	rival := d.rival(r)
	factors := r[ratioKey(d.figure, d.ours, rival)]
	if d.better == higher {
		factors = r[ratioKey(d.figure, rival, d.ours)]
	}
	loss := report.Loss{
		Cause:  cmp.Or(d.cause, report.Unexplained(d.what)),
		Text:   fmt.Sprintf("%s: %s (%s) against %s (%s)", d.what, d.median(r, d.ours), shortName(d.ours), d.median(r, rival), shortName(rival)),
		Factor: report.Quantile(factors, 0.5),
		Noise:  slices.ContainsFunc(factors, func(f float64) bool { return f <= 1 }),
	}
	return loss, loss.Factor > 1
}
