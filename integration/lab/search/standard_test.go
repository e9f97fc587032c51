package search

import (
	"os"
	"slices"
	"strings"
)

// A standard is the part of a [judge] that all seeds share: a library, and the rules for comparing with it.
type standard struct {
	name     string // "redsync", the version of the last release, or a commit
	kind     standardKind
	revision string // identifies the library
	program  string // the search, compiled with the library

	measures   []*measure
	allowances []allowance
}

type standardKind int

const (
	commit standardKind = iota // has no allowances, because it has usually paid the prices already
	lastRelease
	original // redsync
)

// An allowance is an excuse or a price, and accepts a loss that the documentation states.
type allowance struct {
	measure *measure

	// knobs must all remain in the shrunk scenario. "a" means any value of the knob a but the plainest, "a=1,2" means one
	// of these values, "a=" means the plainest, and "a|b" means either knob.
	knobs string

	ceiling margin

	statement string // a part of the entry in integration/lab/limits.md that states the loss
}

func newStandard(name string) *standard {
	std := &standard{name: name, kind: commit, revision: name, program: os.Args[0], measures: releaseMeasures}
	if name == "redsync" {
		std.kind = original
		std.measures = measures
		for _, e := range excuses {
			std.allowances = append(std.allowances, e.allowance)
		}
	}
	if last := release(); last.Version == strings.TrimPrefix(name, "v") {
		std.name = last.Version
		std.kind = lastRelease
		std.revision = last.Commit
		std.allowances = prices[last.Version]
	}
	if *control {
		std.allowances = nil
	}
	return std
}

func (std *standard) isRedsync() bool { return std.kind == original }

func (std *standard) String() string {
	if std.isRedsync() {
		return std.name
	}
	return "redlatch " + std.name
}

// leaveOut keeps the standard from judging the given measures.
func (std *standard) leaveOut(open []*measure) {
	std.measures = slices.DeleteFunc(slices.Clone(std.measures), func(m *measure) bool { return slices.Contains(open, m) })
}

// allowancesFor returns the allowances for a measure whose knobs s has.
func (std *standard) allowancesFor(s scenario, measure string) (all []*allowance) {
	for i, a := range std.allowances {
		if a.measure.name == measure && s.hasAll(a.knobs) {
			all = append(all, &std.allowances[i])
		}
	}
	return all
}

// cover returns the first allowance that accepts a finding, or nil.
func (std *standard) cover(f finding) *allowance {
	for _, a := range std.allowancesFor(f.Scenario, f.Measure) {
		unnamed := func(knob string) bool { return f.Scenario.has(knob) && !strings.Contains(a.knobs, knob) }
		if std.isRedsync() && slices.ContainsFunc(distinctKnobs, unnamed) {
			continue
		}
		if !a.measure.within(a.ceiling).exceeds(f.Theirs, f.Ours) {
			return a
		}
	}
	return nil
}
