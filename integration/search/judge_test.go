package search

import (
	"fmt"
	"slices"
	"testing"
)

const (
	// A suspect must be worse in all but one of so many pairs, and so must each step of its shrinking.
	votingPairs = 5

	// Without an excuse, the shrunk scenario must also be worse in the sum of so many further pairs. Among thousands of
	// seeds, some lose a vote by chance.
	confirmingPairs = 20
)

// A finding is a shrunk scenario in which the drop-in is worse.
type finding struct {
	Seed         uint64
	Scenario     scenario
	Measure      string
	Theirs, Ours float64
}

// A judge compares the two libraries in the scenarios of one seed.
type judge struct {
	seed  uint64
	play  func(s scenario, seed uint64) pair
	known map[string]pair // by number and scenario, because several measures often shrink along the same path
}

func newJudge(t *testing.T, seed uint64, contender library) *judge {
	playPair := func(s scenario, seed uint64) pair {
		set, err := s.setup()
		if err != nil {
			t.Fatal(err)
		}
		theirs := play(t, set, withRedsync, seed, 0)
		return pair{theirs, play(t, set, contender, seed, theirs.length)}
	}
	return &judge{seed: seed, play: playPair, known: map[string]pair{}}
}

// pair returns the pair of runs with the given number.
func (j *judge) pair(s scenario, number int) pair {
	key := fmt.Sprint(number, " ", s)
	if _, ok := j.known[key]; !ok {
		j.known[key] = j.play(s, j.seed<<10+uint64(number))
	}
	return j.known[key]
}

// sum adds n pairs, beginning with the given number.
func (j *judge) sum(s scenario, first, n int) (sum pair) {
	for i := range n {
		sum.add(j.pair(s, first+i))
	}
	return sum
}

// examine returns a finding for each measure in which the drop-in is worse.
func (j *judge) examine(s scenario) (findings []finding) {
	if j.hasOwnSecondHolder(s, 1, 5*confirmingPairs) {
		small := shrink(s, func(s scenario) bool { return j.hasOwnSecondHolder(s, confirmingPairs, confirmingPairs) })
		return []finding{j.finding(small, secondHolders, j.sum(small, 0, confirmingPairs))}
	}
	for _, m := range measures {
		if !m.worse(j.pair(s, 0)) {
			continue
		}
		if f, ok := j.pursue(s, m); ok {
			findings = append(findings, f)
		}
	}
	return findings
}

// hasOwnSecondHolder reports whether the drop-in has a second holder and redsync has none, in the given numbers of runs.
func (j *judge) hasOwnSecondHolder(s scenario, ours, theirs int) bool {
	return j.sum(s, 0, ours).ours.secondHolders > 0 && j.sum(s, 0, theirs).theirs.secondHolders == 0
}

// pursue shrinks and confirms a suspect.
func (j *judge) pursue(suspect scenario, m *measure) (f finding, ok bool) {
	shows := func(s scenario) bool {
		e := excuseFor(s, m.name)
		gainsExcuse := e != nil && !suspect.hasAll(e.knobs) // a fault must not shrink into a stated difference
		return !gainsExcuse && j.losesVote(s, m)
	}
	confirmation := func(s scenario) pair { return j.sum(s, 1+votingPairs, confirmingPairs) }
	confirmed := func(s scenario) bool { return m.worse(confirmation(s)) }
	if !shows(suspect) {
		return f, false
	}
	small := shrink(suspect, shows)
	switch {
	case excuseFor(small, m.name) != nil && !*control:
		return j.finding(small, m, j.sum(small, 1, votingPairs)), true
	case confirmed(small):
	case confirmed(suspect): // a step of the shrinking has succeeded by chance
		small = shrink(suspect, func(s scenario) bool { return shows(s) && confirmed(s) })
	default:
		return f, false
	}
	return j.finding(small, m, confirmation(small)), true
}

// losesVote reports whether the drop-in is worse in four of five fresh pairs.
func (j *judge) losesVote(s scenario, m *measure) bool {
	notWorse := 0
	for i := 1; i <= votingPairs && notWorse <= 1; i++ {
		if !m.worse(j.pair(s, i)) {
			notWorse++
		}
	}
	return notWorse <= 1
}

func (j *judge) finding(s scenario, m *measure, p pair) finding {
	return finding{j.seed, s, m.name, m.of(&p.theirs), m.of(&p.ours)}
}

// shrink resets knobs until each remaining one is needed to show the difference. Most knobs are not needed, so the first
// pass resets several in each step.
func shrink(s scenario, shows func(scenario) bool) scenario {
	s = shrinkOnce(s, 3, shows)
	for {
		smaller := shrinkOnce(s, 1, shows)
		if len(smaller) == len(s) {
			return s
		}
		s = smaller
	}
}

// shrinkOnce tries to reset each knob, n at a time. It begins with the last knobs, which cost the most time.
func shrinkOnce(s scenario, n int, shows func(scenario) bool) scenario {
	names := s.names()
	slices.Reverse(names)
	for some := range slices.Chunk(names, n) {
		if smaller := s.without(some); shows(smaller) {
			s = smaller
		}
	}
	return s
}
