package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/proof/history"
)

// A seed always produces the same history.
func TestReplaysExactly(t *testing.T) {
	for seed := uint64(1); seed <= 60; seed++ {
		first, second := sortedHistory(t, seed), sortedHistory(t, seed)
		for i := range first {
			if i >= len(second) || first[i] != second[i] {
				t.Fatalf("seed %d: line %d of %d differs in a replay:\n%s\n\nthe replay:\n%s", seed, i, len(first),
					strings.Join(first[max(0, i-8):min(len(first), i+5)], "\n"), strings.Join(second[max(0, i-8):min(len(second), i+5)], "\n"))
			}
		}
	}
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
