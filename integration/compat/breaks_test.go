package compat

import (
	_ "embed" // for go:embed
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/history"
)

//go:embed breaks.txt
var breaks string

// A breakKind is the first word of an entry in breaks.txt. One test finds all breaks of a kind.
type breakKind string

const (
	apiBreak     breakKind = "api"
	structBreak  breakKind = "struct"
	programBreak breakKind = "program"
	usageBreak   breakKind = "usage"
	outputBreak  breakKind = "output"
)

// intended returns the entries of a kind, without their first word.
func (kind breakKind) intended() (entries []string) {
	for _, line := range history.Entries(breaks) {
		if entry, found := strings.CutPrefix(line, string(kind)+" "); found {
			entries = append(entries, entry)
		}
	}
	return entries
}

// unintended returns a message for each of the found breaks that breaks.txt lacks.
func (kind breakKind) unintended(found []string) (problems []string) {
	for _, entry := range without(found, kind.intended()) {
		problems = append(problems, "repair this break, or list it in breaks.txt: "+string(kind)+" "+entry)
	}
	return problems
}

// stale returns a message for each entry of breaks.txt that is not among the found breaks.
func (kind breakKind) stale(found []string) (problems []string) {
	for _, entry := range without(kind.intended(), found) {
		problems = append(problems, "this break does not occur, so remove it from breaks.txt: "+string(kind)+" "+entry)
	}
	return problems
}

// wantListed checks that breaks.txt lists exactly the found breaks of a kind.
func (kind breakKind) wantListed(t *testing.T, found []string) {
	t.Helper()
	wantNone(t, slices.Concat(kind.unintended(found), kind.stale(found)))
}

func TestBreaksHaveAKind(t *testing.T) {
	kinds := []breakKind{apiBreak, structBreak, programBreak, usageBreak, outputBreak}
	for _, line := range history.Entries(breaks) {
		if kind, _, found := strings.Cut(line, " "); !found || !slices.Contains(kinds, breakKind(kind)) {
			t.Errorf("invalid line %q in breaks.txt: use one of %q, and then the break", line, kinds)
		}
	}
}

func wantNone(t *testing.T, problems []string) {
	t.Helper()
	if len(problems) > 0 {
		t.Error(strings.Join(problems, "\n"))
	}
}

// wantAgreement fails the test if a comparison finds problems several times in a row. On a busy machine, a timeout in
// the compared program can change a single result.
func wantAgreement(t *testing.T, compare func() []string) {
	t.Helper()
	var problems []string
	for range 3 {
		if problems = compare(); len(problems) == 0 {
			return
		}
	}
	wantNone(t, problems)
}

// without returns the distinct elements of all that are not in others, sorted.
func without(all, others []string) []string {
	distinct := slices.Compact(slices.Sorted(slices.Values(all)))
	return slices.DeleteFunc(distinct, func(s string) bool { return slices.Contains(others, s) })
}
