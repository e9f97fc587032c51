package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The edits of every mutant can be applied to the current source code.
func TestEditsApply(t *testing.T) {
	const root = "../../../.."
	names := make(map[string]bool)
	for _, m := range mutants {
		if names[m.name] {
			t.Errorf("two mutants have the name %q", m.name)
		}
		names[m.name] = true
		if _, err := m.overlay(root, t.TempDir()); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
	if len(mutants) < 15 {
		t.Errorf("got %d mutants, want at least 15", len(mutants))
	}
}

// An overlay contains the source files with the edits, and no other changes.
func TestOverlay(t *testing.T) {
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "a.go"), []byte("one two three"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	m := mutant{edits: []edit{{"a.go", "one", "1"}, {"a.go", "three", "3"}}}
	overlay, err := m.overlay(root, dir)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(overlay)
	if err != nil {
		t.Fatal(err)
	}
	edited := filepath.Join(dir, "a.go")
	if !strings.Contains(string(text), edited) || !strings.Contains(string(text), filepath.Join(root, "a.go")) {
		t.Errorf("the overlay does not list the files: %s", text)
	}
	if got, err := os.ReadFile(edited); string(got) != "1 two 3" || err != nil {
		t.Errorf("got the file %q, %v; want 1 two 3", got, err)
	}
	for _, bad := range []mutant{{edits: []edit{{"a.go", "four", ""}}}, {edits: []edit{{"a.go", "t", ""}}}, {edits: []edit{{"b.go", "one", ""}}}} {
		if _, err := bad.overlay(root, dir); err == nil {
			t.Errorf("overlay of %v: got no error, want one", bad.edits)
		}
	}
}

// A seed that fails without a bug must fail the check, even if only one mutant would play that seed.
func TestFailingSeedFindsNoMutant(t *testing.T) {
	hot := bookingMutants[0]
	selected := []mutant{lockMutants[0], hot}
	for failing, wantError := range map[int]bool{1: true, hot.limit: true, hot.limit + 1: false} {
		err := check(selected, func(m mutant, s seeds) (seed, rule string, err error) {
			if m.edits != nil || s.hot >= failing {
				return "1", "a rule", nil
			}
			return "", "", nil
		})
		if (err != nil) != wantError {
			t.Errorf("if hot seed %d always fails: got %v, want an error: %v", failing, err, wantError)
		}
	}
}
