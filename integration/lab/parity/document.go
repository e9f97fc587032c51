package main

import (
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// page returns the contents of parity.md and parity.csv. The argument about describes the run.
func page(rows []row, about string) report.Page {
	return report.Page{
		Name:  "parity",
		Title: "Comparison with redsync",
		Introduction: "redsync, redlatch's [drop-in](../from-redsync.md) and `Do` run side by side on real servers. A situation combines a\n" +
			"deployment, a client, a load and an event, such as a crash. The [benchmarks](results.md) compare the speed.",
		Summary:     report.Paragraphs(verdicts(rows), totals(rows), totalsNote, failuresByDeployment(rows), standbySection(rows)),
		LossesTitle: "Where redlatch is worse",
		LossesNote:  "Each row counts situations. The runs do not show the causes.",
		Losses:      losses(rows),
		Method:      report.Paragraphs("`make parity` writes this page. "+about, method),
		Data:        data(rows),
		Readme:      readmeRows(rows),
		Guide:       guideRows(rows),
	}
}

// verdicts counts the situations by their verdicts.
func verdicts(rows []row) string {
	count := make(map[verdict]int)
	var connections, alone int
	for _, r := range rows {
		if !r.missing() && !slices.Contains(r.Load.contenders(), original) {
			alone++
			continue
		}
		count[r.verdict()]++
		if r.verdict() == worse && !slices.ContainsFunc(r.worstFaults(), fault.serious) {
			connections++
		}
	}
	text := fmt.Sprintf("Of %d situations, redlatch is no worse than redsync in %d, worse within the noise in %d, and worse in %d.\n",
		len(rows), count[notWorse]+count[worseOnce], count[withinNoise], count[worse])
	if alone > 0 {
		text += fmt.Sprintf("The remaining %d use permits, which redsync lacks.\n", alone)
	}
	if count[notMeasured] > 0 {
		text += fmt.Sprintf("**Not measured: %d.**\n", count[notMeasured])
	}
	return text + fmt.Sprintf("In %d of the %d worse situations, only the connections exceed the noise.", connections, count[worse])
}

// serious reports whether a fault exceeds the noise, and concerns another figure than the connections.
func (f fault) serious() bool { return !f.noise && f.concern < peakConnections }

// withoutDeadlines reports whether no call of a situation has a deadline.
func withoutDeadlines(s situation) bool { return !s.Load.hasDeadlines() && s.Load != longHolds }

// saturating reports whether the processes ask for one lock in a loop. Calls of redsync can then fail without any fault.
func saturating(s situation) bool { return s.Load == saturated || s.Load.onRedsync() > 0 }

var faultEvents = []event{stall, longStall, dropped, failover, crash, hungMaster, aofRestart, snapshotRestart}

// faulty reports whether a server or its connections fail, under a load that does not itself make calls fail.
func faulty(s situation) bool {
	return withoutDeadlines(s) && !saturating(s) && slices.Contains(faultEvents, s.Event)
}

// replacesMaster reports whether a situation is faulty, and its event can cause the default pause.
func replacesMaster(s situation) bool {
	return faulty(s) && (s.Event.endsMaster() || s.Event == failover)
}

func healthy(s situation) bool { return withoutDeadlines(s) && !saturating(s) && !faulty(s) }

// total adds up a figure of a contender. Only first runs count, because only the worse situations are repeated.
func total(rows []row, c contender, figure func(figures) int) (sum float64) {
	for _, r := range rows {
		if !r.missing() {
			sum += float64(figure(r.runs[0].figures[c]))
		}
	}
	return sum
}

func callsOf(f figures) int       { return f.calls }
func failuresOf(f figures) int    { return f.failed }
func connectionsOf(f figures) int { return f.connections }

func totals(rows []row) string {
	table := [][]string{{"sums of first runs without deadlines", "redsync", "drop-in", "`Do`"}}
	add := func(what string, wanted func(situation) bool, figure func(figures) int) {
		line := []string{what}
		for c := range contenders {
			line = append(line, report.Number(total(filter(rows, wanted), c, figure)))
		}
		table = append(table, line)
	}
	add("calls under faults", faulty, callsOf)
	add("failed calls under faults", faulty, failuresOf)
	add("of these, cancelled at the limit of the wait", faulty, func(f figures) int { return f.unserved })
	add("failed calls in runs with a crash or a failover", replacesMaster, failuresOf)
	add(fmt.Sprint("situations with failures under faults, of ", len(filter(rows, faulty))), faulty, func(f figures) int { return min(1, f.failed) })
	add("failed calls without faults", healthy, failuresOf)
	add("failed calls on saturated locks", saturating, failuresOf)
	add("second holders", withoutDeadlines, func(f figures) int { return f.secondHolders })
	add("lost locks", withoutDeadlines, func(f figures) int { return f.lost })
	add("failed GETs", withoutDeadlines, func(f figures) int { return len(f.getErrors) })
	add("peak connections", withoutDeadlines, connectionsOf)
	return report.Table(table)
}

const totalsNote = `Faults are stalls, dropped connections, failovers and crashes. Callers of saturated locks can time out
without any fault. GETs stand for the program's other commands. A second holder acquires a held lock,
which the first holder has then lost. After work that ended in time, a late or unconfirmed release is a failed call.

Redlatch has its [default pause](../operating.md#the-default-pause), and crashed servers lose their data. These calls have no
deadline, so they wait for that pause: 8 s after a restart, and 9 s after a failover. The benchmark cancels a call after
6 s, or 11 s over TLS, and counts it as failed. Most loads end before the pause does, so the sums describe the first
seconds of a fault. They omit the [long work](#long-work-across-a-restart-or-a-failover) below.`

// failuresByDeployment splits the calls that fail under faults, because most of them belong to a few deployments.
func failuresByDeployment(rows []row) string {
	table := [][]string{{"failed calls under faults", "calls", "redsync", "drop-in", "`Do`"}}
	for _, d := range deployments {
		faults := faultsOn(rows, d)
		line := []string{string(d), report.Number(total(faults, original, callsOf))}
		for c := range contenders {
			line = append(line, report.Number(total(faults, c, failuresOf)))
		}
		table = append(table, line)
	}
	return report.Table(table)
}

// faultsOn returns the rows with a fault on one of the given deployments.
func faultsOn(rows []row, wanted ...deployment) []row {
	return filter(rows, func(s situation) bool { return faulty(s) && slices.Contains(wanted, s.Deployment) })
}

// readmeRows returns this benchmark's rows of the README.
func readmeRows(rows []row) []report.Headline {
	ratios := connectionRatios(rows)
	connections := report.Headline{
		What:     "peak number of connections, typical / worst case",
		Redlatch: report.Ratio(report.Quantile(ratios, 0.5)) + " × / " + report.Ratio(report.Quantile(ratios, 1)) + " ×",
		Redsync:  "1 ×",
	}
	return slices.Concat(failuresRows(rows, do), []report.Headline{connections}, standbyHeadlines(rows, do))
}

// guideRows returns this benchmark's rows of the migration guide.
func guideRows(rows []row) []report.Headline {
	return slices.Concat(failuresRows(rows, dropIn), standbyHeadlines(rows, dropIn))
}

// failuresRows shows the shares of calls that fail or are cancelled under faults, for one use of redlatch and for redsync.
func failuresRows(rows []row, own contender) []report.Headline {
	headline := func(where string, faults []row) report.Headline {
		failed := func(c contender) string {
			return report.Number(100*total(faults, c, failuresOf)/total(faults, c, callsOf)) + " %"
		}
		return report.Headline{What: "calls that fail or time out during faults, " + where, Redlatch: failed(own), Redsync: failed(original)}
	}
	return []report.Headline{
		headline("one server", faultsOn(rows, oneServer, noChannels, distantTLS)),
		headline("Sentinel or Cluster", faultsOn(rows, sentinel, cluster)),
	}
}

// connectionRatios divides the peak connections of Do by redsync's, for each row in which both have run. Only first
// runs count, as in total.
func connectionRatios(rows []row) (ratios []float64) {
	for _, r := range rows {
		if r.missing() {
			continue
		}
		if f := r.runs[0].figures; f[original].connections > 0 {
			ratios = append(ratios, float64(f[do].connections)/float64(f[original].connections))
		}
	}
	return ratios
}

const method = "The [full method](../../integration/lab/parity/method.md) defines the situations, limits and noise, and the margins for\n" +
	"connections and turns that do not count as worse."
