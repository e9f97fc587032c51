package model

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../../"

func read(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(root + file)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// The tests of package sim search Assumptions and Errors, because they replay the events with the real code.
func TestScenarios(t *testing.T) {
	for _, sc := range Selected(slices.Concat(Promises, Readers, Lapses, Bookings, TopUps, Pauses, StandIns, Ticks)) {
		t.Run(sc.Name, func(t *testing.T) {
			result := sc.Search()
			fmt.Fprintln(t.Output(), result)
			if result.Broken != sc.Broken {
				t.Errorf("got %q, want %q", result.Broken, sc.Broken)
			}
		})
	}
}

// Each rule contains the name of the function or script that implements it. This function or script must exist.
func TestRulesNameTheirCode(t *testing.T) {
	for _, r := range slices.Concat(protocol[2:], bookingRules[:4], topUpRules, retainedTopUpRules, breaks, standInRules, tickRules, []rule{lengthening}) { // the first rules let time pass, so no code implements them
		file, function, _ := strings.Cut(r.code, " ")
		declaration := regexp.MustCompile(`(?m)^func (\(.*\) )?` + function + `\(`)
		if code := read(t, file); strings.HasSuffix(file, ".go") && !declaration.MatchString(code) {
			t.Errorf("%q: %s has no function %q", r.text, file, function)
		}
	}
}
