package main

import (
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// A cause is a difference in design by which the page groups losses. Its text states what redlatch does, and is true
// whatever the figures are.
type cause struct {
	name string // a few words, which also mark the rows of the CSV file
	text string
}

var (
	looksAtServer   = cause{name: "Look at the server", text: "By default, the acquire is a script that reads the server's identity, to notice a restart or a failover. These calls also schedule renewal."}
	retainsKey      = cause{name: "Retention", text: "`Once` looks at the server too, and replaces the key by one that marks the job as finished."}
	preparesRenewal = cause{name: "Renewal", text: "`Do` also schedules renewal, and creates a context that reports a lost lock."}
	sendsSingly     = cause{name: "No pipelining", text: "`NewPool` sends each command alone."}
	keepsRecords    = cause{name: "Protections", text: "With fencing tokens and the restart guard, the acquire also raises a counter, and checks the guard's record."}
	otherClient     = cause{name: "Different clients", text: "The fastest peer uses another Redis client."}
	pollsAnyway     = cause{name: "Polling", text: "The first waiter polls, because another library may hold the lock."}
	locksEachName   = cause{name: "Separate names", text: "`DoAll` sends commands for each name, so names need not share a Cluster slot."}
	hasMoreCode     = cause{name: "More code", text: "redlatch includes queues, renewal and pending releases."}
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

// loss compares redlatch with its rival, and reports whether the rival is ahead in the median. A loss without a known
// cause has its own row.
func (d duel) loss(r report.Results) (report.Loss, bool) {
	rival := d.rival(r)
	factors := r[ratioKey(d.figure, d.ours, rival)]
	if d.better == higher {
		factors = r[ratioKey(d.figure, rival, d.ours)]
	}
	loss := report.Loss{
		Group:  d.what,
		Text:   fmt.Sprintf("%s (%s) against %s (%s)", d.median(r, d.ours), shortName(d.ours), d.median(r, rival), shortName(rival)),
		Factor: report.Quantile(factors, 0.5),
		Noise:  slices.ContainsFunc(factors, func(f float64) bool { return f <= 1 }),
	}
	if d.cause != (cause{}) {
		loss.Group = "**" + d.cause.name + ".** " + d.cause.text
		loss.Text = d.what + ": " + loss.Text
	}
	return loss, loss.Factor > 1
}
