package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// duels returns all comparisons with other libraries that were measured.
func duels(r report.Results) (all []duel) {
	for _, l := range loads {
		all = append(all, l.duels(r)...)
	}
	var ofBoth []duel // of Do and the drop-in
	for _, n := range processCounts {
		ofBoth = append(ofBoth, handoffDuel(n), longestWaitDuel(n))
	}
	for _, d := range slices.Concat(ofBoth, []duel{awayHandoffDuel, awayWaitDuel, hotLockDuel}, requestDuels()) {
		all = append(all, d)
		d.ours = dropIn
		all = append(all, d)
	}
	all = slices.Concat(all, nativeDuels(), latencyDuels(), []duel{
		hotNameDuel, earlyFaultDuel, waitingCommands, waitingMemory, severalDuel,
		allocationDuel, binaryDuel, distantPermitsDuel, peakLostDuel, peakGetsDuel, peakCallsDuel,
	})
	for _, m := range moves {
		all = append(all, m.duel())
	}
	for _, l := range loops {
		for _, h := range healths {
			all = append(all, l.duel(h))
		}
	}
	return slices.DeleteFunc(all, func(d duel) bool { return !d.measured(r) })
}

func handoffDuel(processes int) duel { return contentionDuel("handoff", "handoff", processes) }

func longestWaitDuel(processes int) duel { return contentionDuel("longest wait", "longest", processes) }

func contentionDuel(what, figure string, processes int) duel {
	return duel{
		what: fmt.Sprintf("%s, %d processes", what, processes), figure: fmt.Sprint(figure, " ", processes),
		ours: ours, peers: handoffRivals, unit: inNanoseconds,
	}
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
				what: "throughput, " + strings.ToLower(l.title[:1]) + l.title[1:], figure: l.title,
				ours: name, peers: []peer.Peer{rival}, better: higher, unit: perSecond, cause: l.cause(name, rival),
			})
		}
	}
	return all
}

// cause returns the main difference between a use of redlatch and a rival under this load, if one is known.
func (l load) cause(own, rival peer.Peer) cause {
	pipelines := rival.Client() == peer.AutoPipeline || rival.Client() == peer.Rueidis
	switch {
	case l.contended():
		return cause{}
	case own == guarded:
		return keepsRecords
	case own == ours && pipelines && l.goroutines > 1:
		return sendsSingly
	case own.Client() != rival.Client(), rival == rueidislock:
		return otherClient
	}
	return looksAtServer
}
