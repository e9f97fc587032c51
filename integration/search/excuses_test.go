package search

import (
	"slices"
	"strings"
)

// An excuse accepts a difference that the migration guide states.
type excuse struct {
	measure *measure

	// knobs must all remain in the shrunk scenario. "a" means any value of the knob a but the plainest, "a=1,2" means one
	// of these values, and "a|b" means either knob.
	knobs string

	row string // the first cell of a row under "Differences" in docs/from-redsync.md
}

var excuses = []excuse{}

// excuseFor returns the first excuse that covers f, or nil.
func excuseFor(f finding) *excuse {
	for i, e := range excuses {
		if e.measure.name == f.Measure && f.Scenario.hasAll(e.knobs) {
			return &excuses[i]
		}
	}
	return nil
}

func (s scenario) hasAll(knobs string) bool {
	for alternatives := range strings.FieldsSeq(knobs) {
		if !slices.ContainsFunc(strings.Split(alternatives, "|"), s.has) {
			return false
		}
	}
	return true
}

func (s scenario) has(knob string) bool {
	name, values, specific := strings.Cut(knob, "=")
	if specific {
		return slices.Contains(strings.Split(values, ","), s[name])
	}
	return s[name] != ""
}
