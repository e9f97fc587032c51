package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/task"
	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// A meaning describes a figure for the readers of results.csv.
type meaning struct {
	what string
	unit unit
}

// meanings describes the figures by their names, which do not include a peer.
func meanings(r report.Results) map[string]meaning {
	all := map[string]meaning{
		"round trip":       {"PING, 1 ms away", inNanoseconds},
		awayHandoffTrips:   {"handoff in round trips, 1 ms away", inRoundTrips},
		hotLockGap:         {"hot lock: median gap between holds", inRoundTrips},
		hotLockWork:        {"hot lock: median hold", inNanoseconds},
		"held lost":        {fmt.Sprintf("locks lost of %d, 100 ms away", heldLocks), asCount},
		"several nested":   {"time for 100 names with nested Do", inNanoseconds},
		"several / nested": {"time for 100 names with DoAll / nested Do", asRatio},
		hotNameRatio:       {hotNameDuel.what + " / best peer", asRatio},
	}
	for _, d := range duels(r) {
		all[d.figure] = meaning{d.what, d.unit}
	}
	for _, m := range moves {
		all[m.baseline()] = meaning{m.baseline(), perSecond}
	}
	for _, l := range loops {
		for _, h := range healths {
			all[l.share(h)] = meaning{l.share(h), asRatio}
		}
	}
	for _, n := range crowdSizes {
		all[n.queued()] = meaning{n.queued(), asCount}
		all[n.turns()] = meaning{n.turns(), perSecond}
		all[n.commands()] = meaning{n.commands(), asCount}
		all[n.failures()] = meaning{n.failures(), asCount}
	}
	each := func(figure string, numbers []int, format string, u unit) {
		for _, n := range numbers {
			all[fmt.Sprint(figure, " ", n)] = meaning{fmt.Sprintf(format, n), u}
		}
	}
	each("least", processCounts, "fewest turns of a process, %d processes", asCount)
	each("most", processCounts, "most turns of a process, %d processes", asCount)
	each("capacity", capacityLocks, "locks kept of %d, 100 ms away", asCount)
	for _, t := range task.All() {
		all[t.Name+" "+worker.OneStep] = meaning{t.Name + ": calls with " + t.By, perSecond}
		all[t.Name+" "+worker.UnderLock] = meaning{t.Name + ": calls " + worker.UnderLock, perSecond}
		all[t.Name+" "+worker.Steps] = meaning{t.Name + ": calls " + worker.Steps, perSecond}
		all[t.Name+" harm"] = meaning{t.Name + ": harmful calls " + worker.Steps, inPercent}
	}
	return all
}

// data returns the lines of results.csv: one for each run of each figure. Of the ratios between peers, it keeps those
// that divide redlatch by another library. A figure without a meaning appears under its name, without a unit.
func data(r report.Results) [][]string {
	causes := make(map[string]string)
	for _, d := range duels(r) {
		if _, lost := d.loss(r); lost {
			causes[ratioKey(d.figure, d.ours, d.rival(r))] = cmp.Or(d.cause.name, "Not explained")
		}
	}
	known := meanings(r)
	lines := [][]string{{"measurement", "library", "relative_to", "unit", "run", "value", "median", "cause_of_loss"}}
	for _, name := range slices.Sorted(maps.Keys(r)) {
		figure, peers, _ := strings.Cut(name, ": ")
		m := cmp.Or(known[figure], meaning{what: figure})
		one, other, relative := strings.Cut(strings.ReplaceAll(peers, "`", ""), " / ")
		if relative {
			if !peer.Peer(one).Ours() || peer.Peer(other).Ours() {
				continue
			}
			m.unit = asRatio
		}
		for i, v := range r[name] {
			lines = append(lines, []string{m.what, one, other, string(m.unit), fmt.Sprint(i + 1), plainNumber(v), plainNumber(r.Median(name)), causes[name]})
		}
	}
	return lines
}

// plainNumber formats a number with at least four significant digits, and without separators.
func plainNumber(v float64) string {
	if v >= 1000 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.4g", v)
}
