package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/task"
	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// page returns the contents of results.md and results.csv.
func page(rec record) report.Page {
	r := rec.Results
	overview := report.Paragraphs(summaryTable(r), summaryNote, ratiosTable(r), ratiosNote, peakNote(r)+capacityNote(r)+tasksNote(r))
	return report.Page{
		Name:         "results",
		Title:        "Benchmarks",
		Introduction: "This page compares the speed of redlatch's `Do` and its peers. Other pages compare\n[features](comparison.md) and [faults](parity.md).",
		Summary:      report.Paragraphs(overview, nativeTable(r), threeServers(r), crowdTable(r), failedServer(r)),
		LossesTitle:  "Where redlatch loses",
		LossesNote:   fmt.Sprintf("There are %d comparisons. Bold labels name differences in design, not measured causes.\nA loss within the noise does not occur in every run.", len(duels(r))),
		Losses:       losses(r),
		Method:       report.Paragraphs("`make bench` writes this page. "+rec.About, method),
		Data:         data(r),
		Readme:       readmeRows(r),
		Guide:        guideRows(r),
	}
}

// summaryTable shows the libraries on their usual clients.
func summaryTable(r report.Results) string {
	libraries := []peer.Peer{ours, redsync, redislock, rueidislock}
	rows := [][]string{{""}}
	for _, name := range libraries {
		rows[0] = append(rows[0], shortName(name))
	}
	few, many := slices.Min(processCounts), slices.Max(processCounts)
	free := duel{what: "free locks, 64 goroutines", figure: names64.title, ours: ours, unit: perSecond}
	for _, d := range []duel{awayHandoffDuel, longestWaitDuel(few), longestWaitDuel(many), free} {
		if !d.measured(r) {
			continue
		}
		row := []string{d.what}
		for _, name := range libraries {
			row = append(row, d.median(r, name))
		}
		rows = append(rows, row)
	}
	return report.Table(rows)
}

const summaryNote = `A handoff lasts from the end of one holder's work to the start of a waiter's. redsync and redislock sleep
between their tries, so they need less time with more waiters. rueidislock runs on rueidis, which pipelines, and the others on go-redis.`

// freeSpeeds returns the throughput of some uses of redlatch, relative to redsync on the same client. It covers all
// clients, and all loads in which each goroutine has its own lock.
func freeSpeeds(r report.Results, uses ...peer.Library) (all []float64) {
	for _, l := range loads {
		for _, name := range l.peers {
			if !l.contended() && slices.Contains(uses, name.Library()) {
				all = append(all, speeds(r, name, peer.Redsync.On(name.Client()), l)...)
			}
		}
	}
	return all
}

// ratiosTable shows the figures of redlatch relative to redsync's.
func ratiosTable(r report.Results) string {
	rows := [][]string{{"on the same client", "redlatch / redsync"}}
	add := func(what string, values []float64) {
		if len(values) > 0 {
			rows = append(rows, []string{what, report.Range(values, report.Ratio)})
		}
	}
	add(hotLockDuel.what, ratios(r, redsync, hotLockDuel))
	add("p99 wait below capacity", ratios(r, redsync, p99Duel))
	add("requests finished in time at 1.5 to 2 × capacity, local server", inTimeRatios(r, overloadStreams...))
	add("the same at 2 to 10 × capacity, 20 ms holds, 40 ms away", inTimeRatios(r, distantStreams...))
	add(distantPermitsDuel.what, ratios(r, redsync, distantPermitsDuel))
	add("time of a free call", ratios(r, redsyncOnRedigo, singleDuel))
	add("free locks per second, go-redis", speeds(r, ours, redsync, oneGoroutine, names64, names640, onCluster))
	add("the same, across clients and protections", freeSpeeds(r, peer.Default, peer.Guarded))
	add("the same with [`NewBatchingPool`](../reference.md#client-hooks-and-batching)", freeSpeeds(r, peer.Batching))
	return report.Table(rows)
}

const ratiosNote = "Capacity means one request per hold plus two round trips."

func peakNote(r report.Results) string {
	if !peakLostDuel.measured(r) {
		return ""
	}
	return fmt.Sprintf("- When a burst of other names exhausts the client's connections, redlatch loses %s of %d held locks (redsync: %s),\n"+
		"  and %s of the program's GETs fail (redsync: %s).\n",
		peakLostDuel.median(r, ours), peakLocks, peakLostDuel.median(r, extending),
		peakGetsDuel.median(r, ours), peakGetsDuel.median(r, extending))
}

func capacityNote(r report.Results) string {
	locks := slices.Max(capacityLocks)
	kept := medians(r, capacityFigure(locks))
	if kept == nil {
		return ""
	}
	return fmt.Sprintf("- Without pipelining, %d connections 100 ms away [keep](../operating.md#capacity) %s of %s locks, with late renewals.\n",
		capacityConnections, report.Number(kept[0]), report.Number(float64(locks)))
}

func tasksNote(r report.Results) string {
	var gains []float64
	for _, t := range task.All() {
		rates := medians(r, t.Name+" "+worker.OneStep, t.Name+" "+worker.UnderLock)
		if len(rates) < 2 {
			return ""
		}
		gains = append(gains, rates[0]/rates[1])
	}
	return fmt.Sprintf("- [Tasks that need no lock](../using.md#do-you-need-a-lock) run %s times as fast without one.\n", report.Range(gains, report.Number))
}

// nativeTable shows the rate of each native call, relative to its counterpart in redsync.
func nativeTable(r report.Results) string {
	rows := [][]string{{"calls per second / redsync's"}}
	for _, l := range nativeLoads {
		rows[0] = append(rows[0], l.title)
	}
	for _, c := range nativeCalls {
		row := []string{c.title}
		for _, l := range nativeLoads {
			d := l.duel(c)
			if !d.measured(r) {
				return ""
			}
			row = append(row, report.Range(ratios(r, c.rival, d), report.Ratio))
		}
		rows = append(rows, row)
	}
	return report.Paragraphs("### Free locks", report.Table(rows), nativeNote)
}

const nativeNote = "All calls share one client of go-redis. By default, the acquire is a script that reads the server's identity. With\n" +
	"`WithRestartGuard(0)`, it is a plain `SET NX`, as in redsync. `Once` keeps its key after the job, so it is compared with\n" +
	"redsync's `Lock` and `Extend`, and both use a new name in each call."

// threeServers shows redlatch on three servers, beside redsync and beside redlatch on one server.
func threeServers(r report.Results) string {
	rows := [][]string{{"", "redlatch, one server", "redlatch, three", "redsync, three", "redlatch / redsync"}}
	for _, m := range moves {
		d := m.duel()
		if !d.measured(r) {
			return ""
		}
		onOne := d.unit.format(r.Median(key(m.baseline(), ours)))
		for _, rival := range m.rivals {
			title := m.title
			if rival == failFast {
				title = "the same, " + shortName(rival)
			}
			ratio := report.Range(ratios(r, rival, d), report.Ratio)
			rows = append(rows, []string{title, onOne, d.median(r, ours), d.median(r, rival), ratio})
		}
	}
	return report.Paragraphs("### Three servers", report.Table(rows), threeServersNote)
}

const threeServersNote = "The servers share the clients' cores. In the last two rows, the single server is 1 ms away. By default, redsync waits\n" +
	"for all servers. With `WithFailFast`, it returns at the quorum, as redlatch does."

// crowdTable shows the cost of a turn for each number of waiting Lockers.
func crowdTable(r report.Results) string {
	rows := [][]string{{"Lockers", "queued at the start", "turns", "commands for a turn", "failed calls, worst run"}}
	for _, n := range crowdSizes {
		if len(r[n.turns()]) == 0 {
			continue
		}
		commands := "no turn"
		if len(r[n.commands()]) > 0 {
			commands = asCount.format(r.Median(n.commands()))
		}
		rows = append(rows, []string{
			asCount.format(float64(n)),
			asCount.format(r.Median(n.queued())),
			perSecond.format(r.Median(n.turns())),
			commands,
			asCount.format(slices.Max(r[n.failures()])),
		})
	}
	if len(rows) == 1 {
		return ""
	}
	return report.Paragraphs("### Many waiting Lockers", report.Table(rows), crowdNote)
}

const crowdNote = "The Lockers take turns under one lock on three local servers, and hold it for 1 ms. Each has its own clients, as a replica\n" +
	"has, but all share the servers' cores. The commands are the sum for the three servers, and include the request that each\n" +
	"waiter sends to each server once a second."

// failedServer shows the turns on three servers, of which one is dead or hangs.
func failedServer(r report.Results) string {
	rows := [][]string{{"", "redlatch", "redlatch / its healthy rate", "redsync", shortName(failFast), string(peer.Tuned), string(peer.LongDelays)}}
	for _, l := range loops {
		for _, h := range healths {
			d := l.duel(h)
			if !d.measured(r) {
				return ""
			}
			share := ""
			if h != healthy {
				share = report.Ratio(r.Median(key(l.share(h), ours)))
			}
			row := []string{d.what, d.median(r, ours), share}
			for _, rival := range []peer.Peer{redsync, failFast, tuned, longDelays} {
				row = append(row, d.median(r, rival))
			}
			rows = append(rows, row)
		}
	}
	return report.Paragraphs("### One of three servers fails", report.Table(rows), failedServerNote, tunedNote)
}

const failedServerNote = "The table counts turns under one lock, 1 ms away. A dead server refuses connections, and a hung server never answers.\n" +
	"For single tries, 8 processes use `WithNoWait` or redsync's `TryLock`, and hold the lock for 10 ms. The turns of\n" +
	"one second count, from a second after the failure. A rate of 0 means that no turn ended in that second."

const tunedNote = "Tuned redsync has `WithFailFast(true)` and `WithTimeoutFactor(0.0025)`, which is 20 ms, and its go-redis client has\n" +
	"`ContextTimeoutEnabled`. With long delays, it also retries after 250 to 1,250 ms, so its waiters sleep five times as long.\n" +
	"The README shows the best of these four settings for each load. Other settings or clients may be faster. Redlatch and its\n" +
	"client keep their defaults."

const method = "Most figures are medians of five runs. The [full method](../../integration/lab/bench/method.md) has the settings."

// about describes the run. The argument info is the server's reply to INFO.
func about(info string, quick bool) string {
	_, version, _ := strings.Cut(info, "redis_version:")
	version, _, _ = strings.Cut(version, "\r")
	text := report.Machine("Redis " + version)
	if quick {
		text += "\n\n**This was a quick run, which measures everything only once.**"
	}
	return text
}
