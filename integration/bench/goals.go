package main

import (
	"fmt"

	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

// goals returns the performance goals of redlatch. They are for its developers, so the benchmark prints them on the
// terminal, and not in results.md. Each goal is set against a physical limit, such as the round-trip time, or against
// another lock library.
func goals() []report.Target {
	all := sectionGoals()
	atMost := func(what, figure string, goal float64) {
		all = append(all, report.Target{What: what, Figure: figure, Goal: goal})
	}
	faster := func(l load, own, rival peer.Peer, goal float64) {
		figure := ratioKey(l.title, own, rival)
		all = append(all, report.Target{What: figure, Figure: figure, Goal: goal, AtLeast: true})
	}
	relative := func(d duel, rival peer.Peer, goal float64) {
		atMost(ratioKey(d.what, d.ours, rival), ratioKey(d.figure, d.ours, rival), goal)
	}

	faster(oneGoroutine, ours, redsync, 1)
	faster(names64, ours, redsync, 1)
	faster(names640, ours, redsync, 1)
	faster(oneName, ours, redsync, 1)
	faster(names64, guarded, redsync, 0.75)
	faster(onCluster, ours, redsync, 1)
	faster(names64, oursPiped, redsyncPiped, 0.8)
	faster(onCluster, oursPiped, redsyncPiped, 0.8)
	faster(names64, batching, redsyncPiped, 1.1)
	faster(names64, batching, redsync, 3)
	faster(names64, peer.Batching.On(peer.Redigo), redsyncOnRedigo, 2.5)
	faster(names64, peer.Batching.On(peer.Rueidis), rawRueidis, 1.4)
	for _, s := range []scaling{lockScaling, waiterScaling} {
		for _, c := range s.costs {
			what := fmt.Sprintf("%d to %d %s, %s: greatest / least", s.numbers[0], s.numbers[len(s.numbers)-1], s.what, c.heading)
			atMost(what, s.growth(c), 1.5)
		}
	}
	relative(singleDuel, redsyncOnRedigo, 0.9)
	relative(awayDuels[1], rawRedigo, 1.05)
	relative(awayDuels[3], rawRedigo, 1.05)
	atMost(hungDuel.what+": time / that without a fault", "hung / healthy", 1.2)
	for _, client := range clients {
		relative(busyDuel(client), peer.Redsync.On(client), 1)
	}
	atMost(awayHandoffDuel.what+", in round trips", "away handoff in round trips", 2.5)
	relative(awayWaitDuel, redsyncOnRedigo, 0.05)
	atMost(waitingCommands.what, key(waitingCommands.figure, waitingCommands.ours), 10)
	relative(waitingMemory, redsyncOnRedigo, 0.8)
	all = append(all, report.Target{What: "a holder crashes: " + crashDuel.what, Figure: "crash in ms", Goal: 5, Unit: " ms"})
	for _, name := range heldPeers {
		atMost(key("locks lost 100 ms away", name), key("held lost", name), 0)
	}
	for _, k := range permitCounts {
		what := fmt.Sprintf("%d permits: share of the time for which they are busy", k)
		all = append(all, report.Target{What: what, Figure: fmt.Sprint("permits busy ", k), Goal: 90, AtLeast: true, Unit: " %"})
		atMost(fmt.Sprintf("%d permits: commands for each turn", k), fmt.Sprint("permits commands ", k), 10)
	}
	for _, n := range crowdSizes {
		what := fmt.Sprintf("5 permits, %d goroutines, 40 ms away: ", n)
		atMost(what+"commands for each turn", fmt.Sprint("crowd commands ", n), 10)
		all = append(all, report.Target{What: what + "busy time", Figure: fmt.Sprint("crowd busy ", n), Goal: 50, AtLeast: true, Unit: " %"})
	}
	atMost(readCommands, readCommands, 2)
	atMost(writerWait, writerWait, 2)
	atMost("100 free names, 1 ms away: time of DoAll / that of nested Do", "several / nested", 0.1)
	atMost("free locks whose hooks report a wait, of 20,000", "free", 0)
	return all
}
