package main

import (
	"slices"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// handoffHeadline is the label of awayHandoffDuel in the README and in the migration guide.
const handoffHeadline = "time from a release until a waiting process holds the lock"

// readmeRows returns this benchmark's rows of the README.
func readmeRows(r report.Results) []report.Headline {
	return []report.Headline{
		absoluteRow(r, handoffHeadline, awayHandoffDuel, ours),
		relativeRow("locks per second without contention, range over clients and options", freeSpeeds(r, peer.Default, peer.Guarded)),
		hungRow(r),
		absoluteRow(r, "added binary size", binaryDuel, ours),
	}
}

// guideRows returns this benchmark's rows of the migration guide.
func guideRows(r report.Results) []report.Headline {
	wait := longestWaitDuel(slices.Max(processCounts))
	return []report.Headline{
		absoluteRow(r, handoffHeadline, awayHandoffDuel, dropIn),
		absoluteRow(r, wait.what, wait, dropIn),
		relativeRow("locks per second, 8 competing processes, server 1 ms away", medians(r, ratioKey(hotLockDuel.figure, dropIn, redsync))),
	}
}

// hungRow shows a free and a hot lock beside a hung server. For each load, redsync has its best setting.
func hungRow(r report.Results) report.Headline {
	free, hot := freeLoop.duel(hung), hotLoop.duel(hung)
	return report.Headline{
		What:     "locks per second while one of three servers hangs, against tuned redsync",
		Redlatch: free.median(r, ours) + " free, " + hot.median(r, ours) + " contended",
		Redsync:  free.median(r, free.rival(r)) + " free, " + hot.median(r, hot.rival(r)) + " contended",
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
