package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// headlinesMark precedes the headline figures in the README. They end at the next empty line.
const headlinesMark = "<!-- make bench writes these three lines. -->\n"

// headlines returns the three figures for the README.
func headlines(r report.Results) string {
	ratio := func(figure string) string { return fmt.Sprintf("%.2f", r.Median(figure)) }
	fastest := names64.fastestPeer(r)
	return fmt.Sprintf("- With many locks at once, `Do` has **%s times** the throughput of redsync on the same go-redis client.\n", ratio(ratioKey(names64.title, ours, redsync))) +
		fmt.Sprintf("- With `NewBatchingPool`, `Do` has **%s times** the throughput of the fastest peer, %s.\n", ratio(ratioKey(names64.title, batching, fastest)), fastest) +
		fmt.Sprintf("- A released lock reaches a waiting process in **%s**.\n", duration(r.Median(key("handoff 2", ours))))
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
