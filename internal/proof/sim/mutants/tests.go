package main

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
)

// These limits replace the number of seeds for a bug that no rule of the simulator describes, or that too few scenarios
// show. The tests of a package must find the bug instead.
const (
	byNodeTests = -1 - iota
	byPoolTests
	byDriverTests
	byRoundTests
	byLineTests
	byQueueTests  // the tests of the scripts for the wait queue
	byRootTests   // the tests of package redlatch, in the root and in internal/proof/behavior
	byReaderTests // the tests of the scripts for readers
	byDropInTests
)

// queueTests matches the tests that byQueueTests stands for.
const queueTests = "Reserved|Dead|RollCall|Starve|Permit|Offer|Frozen|NegativeWait|Subscribers|NoWaitQueue|Stranger|LikeTheScript"

var failedTest = regexp.MustCompile(`--- FAIL: (\w+)`)

// findInTests is like [mutant.find], but runs the tests of a package that match the pattern. It returns the name of a
// failed test instead of a rule.
func findInTests(root, overlay, pattern string, packages ...string) (seed, test, output string, err error) {
	tests := exec.Command("go", append([]string{"test", "-vet=off", "-failfast", "-overlay", overlay, "-run", pattern}, packages...)...)
	tests.Dir = root
	out, err := tests.CombinedOutput()
	if found := failedTest.FindSubmatch(out); found != nil {
		return "-", string(found[1]), string(out), nil
	} else if err != nil {
		return "", "", "", fmt.Errorf("the tests of %s did not run: %w\n%s", strings.Join(packages, " and "), err, out)
	}
	return "", "", string(out), nil
}
