package model

import (
	"cmp"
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

func TestScenarios(t *testing.T) { // slow with -race
	for _, sc := range Selected(slices.Concat(Promises, Assumptions, Errors, Readers, Lapses)) {
		t.Run(sc.Name, func(t *testing.T) {
			result := sc.Search()
			var events strings.Builder
			for i, event := range result.Events {
				fmt.Fprintf(&events, "%2d  %s\n", i+1, event)
			}
			fmt.Fprintf(t.Output(), "%s, %d states visited\n%s", cmp.Or(result.Broken, "every promise is kept"), result.States, &events)
			if result.Broken != sc.Broken {
				t.Errorf("got %q, want %q", result.Broken, sc.Broken)
			}
		})
	}
}

// Each rule contains the name of the function or script that implements it. This function or script must exist.
func TestRulesNameTheirCode(t *testing.T) {
	for _, r := range protocol[2:] { // the first rules let time pass, so no code implements them
		file, function, _ := strings.Cut(r.code, " ")
		declaration := regexp.MustCompile(`(?m)^func (\(.*\) )?` + function + `\(`)
		if code := read(t, file); strings.HasSuffix(file, ".go") && !declaration.MatchString(code) {
			t.Errorf("%q: %s has no function %q", r.text, file, function)
		}
	}
}
