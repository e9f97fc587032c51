package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// examples returns the guides, and the Go files whose code users copy.
func examples(t *testing.T) []guide {
	t.Helper()
	all := guides(t)
	for _, pattern := range []string{
		"../../doc.go", "../../*/doc.go", "../../example*.go", "../../*/example*.go", "../../*/*/example*.go",
		"../recipes/*.go", "../recipes/*/*.go", "../metrics/*.go",
	} {
		paths, err := filepath.Glob(pattern)
		if err != nil || paths == nil {
			t.Fatalf("%s: got no files and %v", pattern, err)
		}
		isTest := func(path string) bool {
			return strings.HasSuffix(path, "_test.go") && !strings.HasPrefix(filepath.Base(path), "example_")
		}
		for _, path := range slices.DeleteFunc(paths, isTest) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, guide{path, string(text)})
		}
	}
	return all
}

// Locker.Close waits for a hung server until its context ends. An example must set a timeout just before such a call.
func TestExamplesCloseWithATimeout(t *testing.T) {
	closes := regexp.MustCompile(`\.(?:Close|Shutdown)\(([^)]+)\)`)
	for _, example := range examples(t) {
		lines := strings.Split(example.text, "\n")
		for i, line := range lines {
			call := closes.FindStringSubmatch(line)
			before := strings.Join(lines[max(0, i-4):i], "\n")
			if call != nil && !strings.Contains(before, call[1]+", cancel := context.WithTimeout(") {
				t.Errorf("%s:%d: got %q, want a context with a timeout, or no call", example.path, i+1, strings.TrimSpace(line))
			}
		}
	}
}

// The documentation shows only the body of an example, so the body must contain the call that the example is named after.
func TestExamplesShowTheirCalls(t *testing.T) {
	example := regexp.MustCompile(`(?ms)^func Example(?:[A-Z]\w*_)?([A-Z][A-Za-z]*)(?:_[a-z]\w*)?\(\) \{$(.*?)^\}$`)
	checked := 0
	for _, file := range examples(t) {
		for _, found := range example.FindAllStringSubmatch(file.text, -1) {
			name, body := found[1], found[2]
			if !strings.Contains(body, "."+name+"(") {
				t.Errorf("%s: the example of %s does not call it", file.path, name)
			}
			checked++
		}
	}
	if checked < 20 {
		t.Errorf("found only %d examples", checked)
	}
}
