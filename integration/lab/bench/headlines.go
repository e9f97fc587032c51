package main

import (
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// readmeRows returns this benchmark's rows of the README.
func readmeRows(r report.Results) []report.Headline {
	few, many := slices.Min(processCounts), slices.Max(processCounts)
	waits := func(name peer.Peer) string {
		return longestWaitDuel(few).median(r, name) + " / " + longestWaitDuel(many).median(r, name)
	}
	handoff := absoluteRow(r, awayHandoffDuel.what, awayHandoffDuel, ours)
	handoff.Redsync += fmt.Sprintf(" (redislock: %s, rueidislock: %s)", awayHandoffDuel.median(r, redislock), awayHandoffDuel.median(r, rueidislock))
	return []report.Headline{
		{What: fmt.Sprintf("longest wait with 2 ms holds, %d / %d processes, local server", few, many), Redlatch: waits(ours), Redsync: waits(redsync)},
		handoff,
		relativeRow(hotLockDuel.what, ratios(r, redsync, hotLockDuel)),
		relativeRow(nearOverload, inTimeRatios(r, overloadStreams...)),
		relativeRow(distantOverload, inTimeRatios(r, distantStreams...)),
		relativeRow("uncontended throughput, by client, load and protection", freeSpeeds(r, peer.Default, peer.Guarded)),
		absoluteRow(r, "added binary size", binaryDuel, ours),
	}
}

// guideRows returns this benchmark's rows of the migration guide.
func guideRows(r report.Results) []report.Headline {
	wait := longestWaitDuel(slices.Max(processCounts))
	return []report.Headline{
		absoluteRow(r, "handoff in round trips, 2 processes, 1 ms away", awayHandoffDuel, dropIn),
		absoluteRow(r, wait.what, wait, dropIn),
		relativeRow("turns of a hot lock, 8 processes, 1 ms away", medians(r, ratioKey(hotLockDuel.figure, dropIn, redsync))),
	}
}

// absoluteRow shows the figure of a duel for one use of redlatch, and for redsync.
func absoluteRow(r report.Results, what string, d duel, own peer.Peer) report.Headline {
	return report.Headline{What: what, Redlatch: d.median(r, own), Redsync: d.median(r, redsync)}
}

// relativeRow shows figures of redlatch that are already divided by redsync's.
func relativeRow(what string, ratios []float64) report.Headline {
	return report.Headline{What: what, Redlatch: report.Range(ratios, report.Ratio) + " ×", Redsync: "1 ×"}
}
