package protocoltest

import (
	"context"
	"fmt"
	"runtime/pprof"
	"strconv"
	"strings"
	"testing"
)

// labelKey is the key of a goroutine label that contains the name of a test. With this label, a
// test can count its own goroutines while other tests run in parallel.
const labelKey = "pooltest"

// label tags the calling goroutine with the test's name. Child goroutines inherit the label.
func label(t *testing.T) {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels(labelKey, t.Name())))
}

// unlabel removes the label from the calling goroutine, so that new children do not inherit it.
func unlabel() { pprof.SetGoroutineLabels(context.Background()) }

// goroutines returns the number of goroutines with the label of the test.
func goroutines(t *testing.T) int {
	t.Helper()
	var profile strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
		t.Fatal(err)
	}
	sum, n := 0, 0
	for line := range strings.Lines(profile.String()) { // a line with a count comes before the line with the labels
		if number, _, found := strings.Cut(line, " @ "); found {
			n, _ = strconv.Atoi(number)
		} else if strings.HasPrefix(line, "# labels:") && strings.Contains(line, fmt.Sprintf("%q:%q", labelKey, t.Name())) {
			sum += n
		}
	}
	if sum == 0 {
		t.Fatalf("no goroutine has the label of this test: %s", profile.String())
	}
	return sum
}
