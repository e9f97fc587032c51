package main

import (
	"fmt"
	"strings"

	"github.com/redlatch/redlatch/integration/bench/internal/task"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

func capacityTable(r report.Results) string {
	rows := [][]string{{"locks acquired", "locks kept"}}
	for _, locks := range capacityLocks {
		rows = append(rows, []string{report.Number(float64(locks)), report.Number(r.Median(capacityFigure(locks)))})
	}
	return report.Table(rows)
}

// crowdsPart returns the part of results.md.
func crowdsPart(r report.Results) string {
	rows := [][]string{{"goroutines", "share of the time for which the permits are busy", "commands for each turn"}}
	for _, n := range crowdSizes {
		rows = append(rows, []string{
			report.Number(float64(n)), report.Number(r.Median(fmt.Sprint("crowd busy ", n))) + " %", report.Number(r.Median(fmt.Sprint("crowd commands ", n))),
		})
	}
	return `## Many goroutines behind permits

Goroutines in one process compete for five permits on a server that is 40 ms away, and hold each permit for 200 ms. The
figures come from one run of 7 s, which begins 2 s after the goroutines have started. A run without a turn counts as one turn.

` + report.Table(rows)
}

func heldTable(r report.Results) string {
	rows := [][]string{{"library", "locks lost, of " + report.Number(heldLocks)}}
	for _, name := range heldPeers {
		rows = append(rows, []string{string(name), report.Number(r.Median(key("held lost", name)))})
	}
	return report.Table(rows)
}

func permitsTable(r report.Results) string {
	rows := [][]string{{"permits", "share of the time for which they are busy", "commands for each turn"}}
	for _, k := range permitCounts {
		rows = append(rows, []string{
			fmt.Sprint(k), report.Number(r.Median(fmt.Sprint("permits busy ", k))) + " %", report.Number(r.Median(fmt.Sprint("permits commands ", k))),
		})
	}
	return report.Table(rows)
}

func severalTable(r report.Results) string {
	return report.Table([][]string{
		{"call", "time"},
		{"`DoAll`", duration(r.Median(key(severalDuel.figure, ours)))},
		{"nested calls of `Do`", duration(r.Median("several nested"))},
		{"`ObtainMulti` and `Release` of redislock, the only peer with such a call", duration(r.Median(key(severalDuel.figure, redislock)))},
	})
}

func readersTable(r report.Results) string {
	return report.Table([][]string{
		{"what", string(ours)},
		{readCommands, report.Number(r.Median(readCommands))},
		{writerWait, report.Number(r.Median(writerWait))},
	})
}

func (s scaling) table(r report.Results) string {
	rows, note := [][]string{{s.what}}, ""
	for _, c := range s.costs {
		rows[0] = append(rows[0], c.heading)
	}
	for _, n := range s.numbers {
		row := []string{report.Number(float64(n))}
		for _, c := range s.costs {
			row = append(row, c.format(r.Median(s.figure(c.name, n))))
		}
		rows = append(rows, row)
		if late := len(r[s.figure(worker.Overlap, n)]); late > 0 {
			note += fmt.Sprintf("\nThe machine fell behind the pace in %d of %d measurements of %s %s, which makes their figures too high.\n",
				late, len(r[s.figure(worker.Memory, n)]), row[0], s.what)
		}
	}
	return report.Table(rows) + note
}

func tasksTable(r report.Results) string {
	rows := [][]string{{"task", "with", "calls per second", "under a lock", "times as fast", "harmful calls without a lock"}}
	for _, t := range task.All() {
		fast, slow := r.Median(t.Name+" "+worker.OneStep), r.Median(t.Name+" "+worker.UnderLock)
		rows = append(rows, []string{
			t.Name, t.By, report.Number(fast), report.Number(slow), report.Number(fast / slow), report.Number(r.Median(t.Name+" harm")) + " %",
		})
	}
	return report.Table(rows)
}

// handoffDuels returns the comparisons in the table of handoffTable.
func handoffDuels() (all []duel) {
	for _, n := range processCounts {
		d := duel{anchor: "contention", ours: ours, peers: handoffRivals, cause: keepsOrder}
		d.what, d.figure = fmt.Sprintf("handoff, %d processes", n), fmt.Sprint("handoff ", n)
		all = append(all, d)
		d.what, d.figure = fmt.Sprintf("longest wait, %d processes", n), fmt.Sprint("longest ", n)
		all = append(all, d)
	}
	return all
}

// handoffTable returns a table with the results of the function handoff.
func handoffTable(r report.Results) string {
	rows := [][]string{{"processes", "library", "handoff", "fewest and most turns", "longest wait"}}
	for _, n := range processCounts {
		fastest := best(r, fmt.Sprint("handoff ", n), handoffRivals, lower)
		for _, name := range handoffPeers {
			figure := func(what string) float64 { return r.Median(key(fmt.Sprint(what, " ", n), name)) }
			rows = append(rows, []string{
				fmt.Sprint(n), label(name, fastest), duration(figure("handoff")),
				report.Number(figure("least")) + " and " + report.Number(figure("most")), duration(figure("longest")),
			})
		}
	}
	return report.Table(rows)
}

func handoffPicture(r report.Results) string {
	picture := report.Bars{Title: handoffTitle, Better: "Shorter bars are better."}
	for _, n := range processCounts {
		group := report.Group{Heading: fmt.Sprintf("%d processes", n)}
		figure := fmt.Sprint("handoff ", n)
		for _, name := range append([]peer.Peer{ours}, handoffRivals...) {
			v := r.Median(ratioKey(figure, name, ours))
			group.Bars = append(group.Bars, report.Bar{Name: string(name.Library()), Value: v, Text: report.Number(v) + " ×", Ours: name.Ours()})
		}
		picture.Groups = append(picture.Groups, group)
	}
	return picture.SVG()
}

// sides returns the peers that use redlatch, and those that use another lock library.
func (l load) sides() (own, rivals []peer.Peer) {
	for _, name := range l.peers {
		if name.Ours() {
			own = append(own, name)
		} else if name.Library() != peer.Raw {
			rivals = append(rivals, name)
		}
	}
	return own, rivals
}

// fastestPeer returns the other lock library and client with the highest throughput.
func (l load) fastestPeer(r report.Results) peer.Peer {
	_, rivals := l.sides()
	return best(r, l.title, rivals, higher)
}

func (l load) anchor() string { return strings.ToLower(strings.ReplaceAll(l.title, " ", "-")) }

func (l load) table(r report.Results) string {
	fastest := l.fastestPeer(r)
	rows := [][]string{{"library", "locks per second", "relative to redsync on the same client", "relative to the fastest peer"}}
	for _, name := range l.peers {
		row := []string{label(name, fastest), report.Number(r.Median(key(l.title, name))), "", ""}
		if name.Ours() {
			same := peer.Redsync.On(name.Client())
			row[2], row[3] = report.Spread(r[ratioKey(l.title, name, same)]), report.Spread(r[ratioKey(l.title, name, fastest)])
			if same == fastest {
				row[3] = "the same"
			}
		}
		rows = append(rows, row)
	}
	return report.Table(rows)
}

// duels compares each use of redlatch with redsync on the same client. It also compares the fastest peer with the
// default use of redlatch, and with the fastest use.
func (l load) duels(r report.Results) (all []duel) {
	own, _ := l.sides()
	fastest, ownFastest := l.fastestPeer(r), best(r, l.title, own, higher)
	for _, name := range own {
		rivals := []peer.Peer{peer.Redsync.On(name.Client())}
		if (name == ours || name == ownFastest) && fastest != rivals[0] {
			rivals = append(rivals, fastest)
		}
		for _, rival := range rivals {
			all = append(all, duel{
				what: "throughput, " + strings.ToLower(l.title[:1]) + l.title[1:], anchor: l.anchor(), figure: l.title,
				ours: name, peers: []peer.Peer{rival}, better: higher, cause: l.cause(name, rival),
			})
		}
	}
	return all
}

// cause returns the main difference between a use of redlatch and a rival under this load.
func (l load) cause(own, rival peer.Peer) string {
	pipelines := rival.Client() == peer.AutoPipeline || rival.Client() == peer.Rueidis
	switch {
	case l.contended():
		return keepsOrder
	case own == guarded:
		return usesScript
	case own == ours && pipelines && l.goroutines > 1:
		return sendsSingly
	case own.Client() != rival.Client(), rival == rueidislock:
		return otherClient
	}
	return preparesRenewal
}

const handoffTitle = "How long a released lock lies idle, relative to redlatch on go-redis"
