package main

import (
	"slices"

	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

// goals judges the medians. Each goal is set against a physical limit, such as the round-trip time, or against another
// lock library.
func goals(r report.Results) []report.Goal {
	return slices.Concat(contentionGoals(r), freeLockGoals(r), featureGoals(r))
}

func contentionGoals(r report.Results) []report.Goal {
	return []report.Goal{
		report.AtLeast(1.1, "overload: requests in time †", inTimeRatios(r, deadlines150, deadlines200)),
		report.AtLeast(1, "the same if callers hang up †", inTimeRatios(r, hangUps150, hangUps200)),
		report.AtMost(0, "beside a burst: held locks lost", peakLostDuel.own(r)),
		report.AtMost(0, "beside a burst: failed GETs, in %", peakGetsDuel.own(r)),
		report.AtMost(0, "below capacity: late or failed requests, in %", failedDuel.own(r)),
		report.AtMost(0.6, "below capacity: p99 wait †", ratios(r, redsync, p99Duel)),
		report.AtMost(9, "below capacity: overtaken calls, in %", overtakenDuel.own(r)),
		report.AtMost(0.18, "below capacity: handoff †", ratios(r, redsync, gapDuel)),
		report.AtLeast(1.1, "1 ms away: turns within one process / best peer's", medians(r, hotNameRatio)),
		report.AtMost(2.5, "1 ms away: handoff between processes, in round trips", medians(r, "away handoff in round trips")),
		report.AtMost(0.05, "1 ms away: longest wait †", ratios(r, redsyncOnRedigo, awayWaitDuel)),
		report.AtMost(10, "2,000 waiters: commands per second", waitingCommands.own(r)),
		report.AtMost(0.8, "2,000 waiters: memory †", ratios(r, redsyncOnRedigo, waitingMemory)),
		report.AtMost(5, "takeover of an expired lock, in ms", medians(r, "crash in ms")),
		report.AtMost(0.1, "locks lost if one of three servers fails early in a hold †", ratios(r, extending, earlyFaultDuel)),
	}
}

func freeLockGoals(r report.Results) []report.Goal {
	var busy []float64
	for _, client := range clients {
		busy = append(busy, ratios(r, peer.Redsync.On(client), busyDuel(client))...)
	}
	return []report.Goal{
		report.AtLeast(1, "throughput: one goroutine †", speeds(r, ours, redsync, oneGoroutine)),
		report.AtLeast(1, "throughput: 64 names, also on a Cluster †", speeds(r, ours, redsync, names64, onCluster)),
		report.AtLeast(1, "throughput: 640 names †", speeds(r, ours, redsync, names640)),
		report.AtLeast(1.1, "throughput: 64 goroutines, one name †", speeds(r, ours, redsync, oneName)),
		report.AtLeast(0.75, "throughput: 64 names, fencing tokens and restart guard †", speeds(r, guarded, redsync, names64)),
		report.AtLeast(0.8, "throughput: 64 names on `AutoPipeline()`, also on a Cluster †", speeds(r, oursPiped, redsyncPiped, names64, onCluster)),
		report.AtLeast(3, "throughput of `NewBatchingPool`, 64 names †", speeds(r, batching, redsync, names64)),
		report.AtLeast(1.1, "the same / redsync's on `AutoPipeline()`", speeds(r, batching, redsyncPiped, names64)),
		report.AtLeast(2.5, "the same on redigo †", speeds(r, peer.Batching.On(peer.Redigo), redsyncOnRedigo, names64)),
		report.AtLeast(1.4, "the same on rueidis / bare commands", speeds(r, peer.Batching.On(peer.Rueidis), rawRueidis, names64)),
		report.AtMost(0.9, "time of a free call †", ratios(r, redsyncOnRedigo, singleDuel)),
		report.AtMost(1.05, "time of a free call, 1 ms away / bare commands", ratios(r, rawRedigo, awayDuels[1], awayDuels[3])),
		report.AtMost(1.2, "time of a free call with a hung server / without", medians(r, "hung / healthy")),
		report.AtMost(1, "p99 time of a free call on a busy server †", busy),
		report.AtMost(0, "free locks that report a wait", medians(r, "free")),
		report.AtMost(2800, "bytes allocated per call", allocationDuel.own(r)),
		report.AtMost(3, "MB added to a binary", binaryDuel.own(r)),
	}
}

func featureGoals(r report.Results) []report.Goal {
	var growths, lost []string
	for _, s := range []scaling{lockScaling, waiterScaling} {
		for _, c := range s.costs {
			growths = append(growths, s.growth(c))
		}
	}
	for _, name := range heldPeers {
		lost = append(lost, key("held lost", name))
	}
	commands := slices.Concat(numbered("permits commands", permitCounts), numbered("crowd commands", crowdSizes))
	return []report.Goal{
		report.AtMost(1.5, "cost per lock or waiter over a hundredfold growth: greatest / least", medians(r, growths...)),
		report.AtMost(0, "locks lost of 10,000, pipelined, 100 ms away", medians(r, lost...)),
		report.AtMost(2, "permits: round trips to acquire a free one", medians(r, freePermitTrips)),
		report.AtMost(10, "permits: commands per turn", medians(r, commands...)),
		report.AtLeast(90, "permits: busy time, in %", medians(r, numbered("permits busy", permitCounts)...)),
		report.AtLeast(50, "permits: busy time with thousands of waiters, 40 ms away, in %", medians(r, numbered("crowd busy", crowdSizes)...)),
		report.AtMost(2, "readers: commands per free read", medians(r, readCommands)),
		report.AtMost(2, "readers: a writer's wait, in holds", medians(r, writerWait)),
		report.AtMost(0.1, "100 names: time of `DoAll` / nested `Do`", medians(r, "several / nested")),
	}
}

// own returns the median of redlatch, if it was measured.
func (d duel) own(r report.Results) []float64 { return medians(r, key(d.figure, d.ours)) }

// ratios divides the figure of redlatch in each duel by that of the rival.
func ratios(r report.Results, rival peer.Peer, duels ...duel) (all []float64) {
	for _, d := range duels {
		all = append(all, medians(r, ratioKey(d.figure, d.ours, rival))...)
	}
	return all
}

// speeds divides the throughput of a peer under each load by that of the rival.
func speeds(r report.Results, own, rival peer.Peer, loads ...load) (all []float64) {
	for _, l := range loads {
		all = append(all, medians(r, ratioKey(l.title, own, rival))...)
	}
	return all
}

func inTimeRatios(r report.Results, streams ...stream) (all []float64) {
	for _, s := range streams {
		all = append(all, ratios(r, redsync, s.inTimeDuel())...)
	}
	return all
}
