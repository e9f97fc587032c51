package guides

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/suite"
)

// The Makefile selects some tests by their names. If such a test is renamed, go test runs nothing in its place, and passes.
func TestNamesInMakefile(t *testing.T) {
	makefile, err := os.ReadFile("../../Makefile")
	suite.Must(t, err)
	patterns := regexp.MustCompile(`\bTest[A-Z.][\w.*]*`).FindAllString(string(makefile), -1)
	if !slices.Contains(patterns, t.Name()) {
		t.Errorf("got the patterns %q, want this test among them", patterns)
	}
	tests := slices.Collect(maps.Keys(testNames(t)))
	for _, pattern := range patterns {
		if !slices.ContainsFunc(tests, regexp.MustCompile("^"+pattern+"$").MatchString) {
			t.Errorf("the Makefile mentions %s, which matches no test", pattern)
		}
	}
}
