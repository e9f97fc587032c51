package main

import (
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// eventTitles describes the events of standbyRows. The titles identify rows of the README and of the guide.
var eventTitles = map[event]string{
	aofRestart:      "restart with an append-only file",
	snapshotRestart: "restart from an old snapshot",
	crash:           "restart without data",
	failover:        "planned failover",
}

// standbySection returns the part of the page about the load long-holds.
func standbySection(rows []row) string {
	table := [][]string{{"event", "contender", "second holders", "lost locks", "short calls that fail", "median time without a holder"}}
	for _, s := range standbyRows {
		for c := range contenders {
			cells := standbyCellsOf(rows, s, c)
			table = append(table, []string{eventTitles[s.Event], c.String(), cells.secondHolders, cells.lost, cells.failed, cells.vacancy})
		}
	}
	introduction := fmt.Sprintf(standbyIntroduction, longLocks, report.Duration(longDuration), report.Duration(shortTimeout))
	return report.Paragraphs("### Long work across a restart or a failover", introduction, report.Table(table), standbyNote)
}

const standbyIntroduction = `One process holds %d locks for up to %s, and a standby process waits for each of them. With redsync and the drop-in,
a holder calls ` + "`Extend`" + ` after each third of the expiry, and stops if that fails. Meanwhile, a third process makes short
calls on free names, each with a deadline of %s. The restarts hit a single server, and Sentinel performs the failover.`

const standbyNote = `A second holder begins while the first one still works. A lock also counts as lost if its holder stops in time. The time
without a holder lasts from the end of the holder's work until the standby begins. Each client has used the server before
the event, so these runs do not show the [gaps of the default pause](../limits.md#gaps-of-the-default-pause).`

// standbyHeadlines shows what the default pause prevents and what it costs, for one use of redlatch and for redsync.
func standbyHeadlines(rows []row, own contender) []report.Headline {
	var holders, calls []report.Headline
	for _, s := range standbyRows {
		title := eventTitles[s.Event]
		ours := standbyCellsOf(rows, s, own)
		theirs := standbyCellsOf(rows, s, original)
		holders = append(holders, report.Headline{What: "second holders, " + title, Redlatch: ours.secondHolders, Redsync: theirs.secondHolders})
		calls = append(calls, report.Headline{What: "short calls that fail, " + title, Redlatch: ours.failed, Redsync: theirs.failed})
	}
	return slices.Concat(holders, calls)
}

// standbyCells contains the formatted figures of a contender in the load long-holds.
type standbyCells struct{ secondHolders, lost, failed, vacancy string }

func standbyCellsOf(rows []row, s situation, c contender) standbyCells {
	i := slices.IndexFunc(rows, func(r row) bool { return r.situation == s })
	if i < 0 || rows[i].missing() {
		return noCells(string(notMeasured))
	}
	f := rows[i].runs[0].figures[c]
	if f.crashes > 0 { // the records are incomplete, so a count of 0 would mislead
		return noCells("crashed")
	}
	cells := standbyCells{
		secondHolders: outOf(f.secondHolders, longLocks),
		lost:          fmt.Sprint(f.lost),
		failed:        outOf(f.late, int(longDuration/shortInterval)),
		vacancy:       "no standby began",
	}
	if len(f.gaps) > 0 {
		median := report.Quantile(f.gaps, 0.5) // negative if most standbys were second holders
		cells.vacancy = report.Duration(max(0, median))
	}
	return cells
}

func noCells(reason string) standbyCells { return standbyCells{reason, reason, reason, reason} }

func outOf(part, whole int) string {
	return report.Number(float64(part)) + " of " + report.Number(float64(whole))
}
