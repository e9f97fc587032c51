package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// A seed determines its history. The simulator does not control the scheduler, so a replay can differ if two goroutines act
// at the same moment. Such races change few histories, whereas randomness that ignores the seed usually changes many.
func TestSeedsReplay(t *testing.T) { checkReplays(t, 0, 60, 5) }

// checkReplays plays each of the seeds that follow the given one twice, and compares the histories.
func checkReplays(t *testing.T, after, seeds uint64, tolerated int) {
	var differences []string
	for seed := after + 1; seed <= after+seeds; seed++ {
		first, replay := sortedHistory(t, seed), sortedHistory(t, seed)
		if !slices.Equal(first, replay) {
			differences = append(differences, fmt.Sprintf("seed %d: %s", seed, firstDifference(first, replay)))
		}
	}
	if len(differences) > tolerated {
		t.Errorf("%d of %d replays differ, want at most %d; the first is %s", len(differences), seeds, tolerated, differences[0])
	}
}

// firstDifference returns the lines around the first difference of two histories.
func firstDifference(first, replay []string) string {
	i := 0
	for i < min(len(first), len(replay)) && first[i] == replay[i] {
		i++
	}
	around := func(lines []string) string { return strings.Join(lines[max(0, i-8):min(len(lines), i+5)], "\n") }
	return fmt.Sprintf("line %d:\n%s\n\nthe replay:\n%s", i, around(first), around(replay))
}

// sortedHistory returns the history of a seed as sorted lines. Sorting is necessary because the order of events at the
// same moment can differ between replays.
func sortedHistory(t *testing.T, seed uint64) []string {
	var log []history.Event
	o := play(t, generate(seed), &log)
	lines := o.violations
	for _, e := range log {
		lines = append(lines, fmt.Sprintf("%15d %s %s", e.At, e.Column, e.Text))
	}
	slices.Sort(lines)
	return lines
}
