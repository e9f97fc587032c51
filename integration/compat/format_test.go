package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// formats lists the first release with each format of the stored data, from format 1 on.
var formats = []string{"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.7.0"}

// forEachFormat runs a subtest for each release, even with -short. It fails if these releases omit a format.
func forEachFormat(t *testing.T, test func(*testing.T, version)) {
	for i, name := range formats {
		if !slices.ContainsFunc(releases, func(v version) bool { return v.name == name }) {
			t.Fatalf("format %d would not be read: the releases must include %s", i+1, name)
		}
	}
	forEach(t, releases, test)
}

func TestReleasedFormatsAreListed(t *testing.T) {
	last := releases[len(releases)-1]
	want := fmt.Sprintf("This is format %d", len(formats))
	if !strings.Contains(last.read(t, "docs/design.md"), want) {
		t.Errorf("docs/design.md of %s does not say %q: add the release to formats", last.name, want)
	}
}
