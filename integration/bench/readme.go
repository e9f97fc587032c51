package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

// headlinesMark precedes the headline figures in the README. They end at the next empty line.
const headlinesMark = "<!-- make bench writes these three lines. -->\n"

// headlines returns the three lines for the README.
func headlines(r report.Results) string {
	of := func(wanted peer.Peer) string { return freeRange(r, func(p peer.Peer) bool { return p == wanted }) }
	plain := freeRange(r, func(p peer.Peer) bool { return p.Library() != peer.Batching })
	batched := freeRange(r, func(p peer.Peer) bool { return p.Library() == peer.Batching })
	return fmt.Sprintf("- On free locks, `Do` has **%s times** the throughput of redsync on the same client: ", plain) +
		fmt.Sprintf("%s on plain go-redis, %s on `AutoPipeline()`, and %s with fencing tokens and the restart guard.\n", of(ours), of(oursPiped), of(guarded)) +
		fmt.Sprintf("- With `NewBatchingPool`, the ratio is **%s**. Only concurrent calls gain.\n", batched) +
		fmt.Sprintf("- A released lock reaches a waiting process in **%s**.\n", duration(r.Median(key("handoff 2", ours))))
}

// freeRange returns the lowest and the highest throughput of the wanted uses of redlatch, relative to redsync on the same
// client. It covers all loads in which each goroutine has its own lock. At least one use must be wanted.
func freeRange(r report.Results, wanted func(peer.Peer) bool) string {
	var ratios []float64
	for _, l := range loads {
		for _, name := range l.peers {
			if !l.contended() && name.Ours() && wanted(name) {
				ratios = append(ratios, r.Median(ratioKey(l.title, name, peer.Redsync.On(name.Client()))))
			}
		}
	}
	low, high := fmt.Sprintf("%.2f", slices.Min(ratios)), fmt.Sprintf("%.2f", slices.Max(ratios))
	if low == high {
		return low
	}
	return low + " to " + high
}

// rewriteReadme replaces the headline figures in a file. It does nothing if the path is empty.
func rewriteReadme(path string, r report.Results) error {
	if path == "" {
		return nil
	}
	old, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, rest, marked := strings.Cut(string(old), headlinesMark)
	_, after, ends := strings.Cut(rest, "\n\n")
	if !marked || !ends {
		return fmt.Errorf("%s has no headline figures: add the line %q, the figures and an empty line", path, strings.TrimSpace(headlinesMark))
	}
	return os.WriteFile(path, []byte(before+headlinesMark+headlines(r)+"\n"+after), 0o644)
}
