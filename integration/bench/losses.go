package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// These constants are the causes of several duels. Each states what redlatch does, and is true whatever the figures are.
const (
	preparesRenewal = "`Do` also schedules the lock's renewal, and creates a context that is cancelled if the lock is lost. redsync and redislock do neither."
	sendsSingly     = "On a plain client, `NewPool` sends each command on its own, so that the client's hooks see the caller's context. " +
		"A pipelining client or [`NewBatchingPool`](../reference.md#client-hooks-and-batching) shares round trips among calls. " +
		"On a Cluster, only a pipelining client does."
	usesScript  = "With fencing tokens and the restart guard, the server runs a script instead of a plain `SET`. redsync has neither feature."
	keepsOrder  = "redlatch keeps its waiters in a queue, and serves them in order. The other libraries let any client win, even the previous holder."
	otherClient = "The two sides use different clients."
)

// duels returns all comparisons with other libraries that results.md contains.
func duels(r report.Results) (all []duel) {
	for _, l := range loads {
		all = append(all, l.duels(r)...)
	}
	return slices.Concat(all, latencyDuels(), handoffDuels(), []duel{
		awayHandoffDuel, awayWaitDuel, waitingCommands, waitingMemory, crashDuel, severalDuel,
	})
}

// losses lists the comparisons in which another library is ahead, grouped by their causes. It gives the margins only
// roughly, and links to the figures.
func losses(r report.Results) string {
	var causes []string
	rows := make(map[string][][]string)
	for _, d := range duels(r) {
		if !d.measured(r) {
			continue
		}
		rival := best(r, d.figure, d.peers, d.better)
		factor := r.Median(ratioKey(d.figure, d.ours, rival))
		if d.better == higher {
			factor = 1 / factor
		}
		if factor <= 1 {
			continue
		}
		if rows[d.cause] == nil {
			causes, rows[d.cause] = append(causes, d.cause), [][]string{{"measurement", "behind", "ahead", "by"}}
		}
		rows[d.cause] = append(rows[d.cause], []string{fmt.Sprintf("[%s](#%s)", d.what, d.anchor), string(d.ours), string(rival), margin(factor)})
	}
	if len(causes) == 0 {
		return "No other library was ahead of redlatch in these measurements.\n"
	}
	var groups []string
	for _, cause := range causes {
		groups = append(groups, cause+"\n\n"+report.Table(rows[cause]))
	}
	return "In these measurements, another library was ahead. The text above each table says what differs.\n\n" + strings.Join(groups, "\n")
}

func margin(factor float64) string {
	switch {
	case factor < 1.1:
		return "less than 10 %"
	case factor < 1.5:
		return "10 to 50 %"
	case factor < 2:
		return "50 to 100 %"
	}
	return "a factor of 2 or more"
}
