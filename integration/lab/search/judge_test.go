package search

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

const (
	// A suspect must be worse in all but one of so many pairs, and so must each step of its shrinking.
	votingPairs = 5

	// Without an allowance, the shrunk scenario must also be worse in the sum of so many further pairs. Among thousands of
	// seeds, some lose a vote by chance.
	confirmingPairs = 20

	// While single pairs disagree with the verdict on their sum, the confirming pairs double, up to this number.
	mostPairs = 8 * confirmingPairs
)

// A finding is a shrunk scenario in which the working tree is worse.
type finding struct {
	Seed         uint64
	Scenario     scenario
	Measure      string
	Theirs, Ours float64
}

// A judge compares the working tree with a standard, in the scenarios of one seed.
type judge struct {
	*standard
	seed         uint64
	theirs, ours player
	known        map[string]pair // by number and scenario, because several measures often shrink along the same path
}

func newJudge(t *testing.T, seed uint64, std *standard) *judge {
	j := &judge{std, seed, playerWith(t, withRedsync), playerWith(t, withRedlatch), map[string]pair{}}
	if !std.isRedsync() {
		j.theirs = playerIn(t, std.program)
	}
	if *control {
		j.ours = j.theirs
	}
	return j
}

// pair returns the pair of runs with the given number.
func (j *judge) pair(s scenario, number int) pair {
	key := fmt.Sprint(number, " ", s)
	if _, ok := j.known[key]; !ok {
		seed := seedOf(j.seed, number)
		theirs := j.theirs(order{s, seed, 0})
		ours := j.ours(order{s, seed, theirs.Length})
		p := pair{theirs: theirs, ours: ours}
		if longer := s.withPauseAsOutage(j.name); longer != nil && !*control {
			p.longerOutage = j.theirs(order{longer, seed, theirs.Length})
		}
		j.known[key] = p
	}
	return j.known[key]
}

// seedOf returns the seed of both runs of a pair.
func seedOf(scenario uint64, number int) uint64 { return scenario<<10 + uint64(number) }

// sum adds n pairs, beginning with the given number.
func (j *judge) sum(s scenario, first, n int) (sum pair) {
	for i := range n {
		sum.add(j.pair(s, first+i))
	}
	return sum
}

// examine returns a finding for each measure in which the working tree is worse.
func (j *judge) examine(s scenario) (findings []finding) {
	if j.hasOwnSecondHolder(s, 1, 5*confirmingPairs) {
		small := shrink(s, func(s scenario) bool { return j.hasOwnSecondHolder(s, confirmingPairs, confirmingPairs) })
		return []finding{j.finding(small, secondHolders, j.sum(small, 0, confirmingPairs))}
	}
	var fault scenario // of the latest finding without an allowance; further measures reuse its pairs
	for _, m := range j.measures {
		if !m.worse(s, j.pair(s, 0)) {
			continue
		}
		suspect := s
		if fault != nil && j.losesVote(fault, m) && m.worse(fault, j.confirmation(fault, m)) {
			suspect = fault
		}
		if f, ok := j.examineMeasure(suspect, m); ok {
			findings = append(findings, f)
			if j.cover(f) == nil {
				fault = f.Scenario
			}
		}
	}
	return findings
}

// examineAimed is like examine for a scenario that is already small. It compares sums, and so finds smaller losses.
func (j *judge) examineAimed(s scenario) (findings []finding) {
	if j.hasOwnSecondHolder(s, 1+votingPairs, 5*confirmingPairs) {
		return []finding{j.finding(s, secondHolders, j.sum(s, 0, 1+votingPairs))}
	}
	for _, m := range j.measures {
		if m.worse(s, j.sum(s, 0, 1+votingPairs)) && m.worse(s, j.confirmation(s, m)) {
			findings = append(findings, j.finding(s, m, j.confirmation(s, m)))
		}
	}
	return findings
}

// hasOwnSecondHolder reports whether only the working tree has a second holder, in the given numbers of runs.
func (j *judge) hasOwnSecondHolder(s scenario, ours, theirs int) bool {
	own := j.sum(s, 0, ours).ours.SecondHolders > 0
	for i := 0; own && i < theirs; i++ {
		own = j.pair(s, i).theirs.SecondHolders == 0
	}
	return own
}

// examineMeasure first tries each ceiling as the margin. Otherwise, a loss could shrink until it is below its ceiling.
func (j *judge) examineMeasure(s scenario, m *measure) (f finding, ok bool) {
	for _, a := range j.allowancesFor(s, m.name) {
		if f, ok := j.pursue(s, m.within(a.ceiling)); ok && j.cover(f) == nil {
			return f, true
		}
	}
	return j.pursue(s, m)
}

// pursue shrinks and confirms a suspect.
func (j *judge) pursue(suspect scenario, m *measure) (f finding, ok bool) {
	shows := func(s scenario) bool {
		all := j.allowancesFor(s, m.name)
		gainsAllowance := len(all) > 0 && !suspect.hasAll(all[0].knobs) // a fault must not shrink into a stated loss
		return !gainsAllowance && j.losesVote(s, m)
	}
	confirmed := func(s scenario) bool { return m.worse(s, j.confirmation(s, m)) }
	if !shows(suspect) {
		return f, false
	}
	small := shrink(suspect, shows)
	switch voted := j.finding(small, m, j.sum(small, 1, votingPairs)); {
	case j.cover(voted) != nil:
		return voted, true
	case confirmed(small):
	case confirmed(suspect): // a step of the shrinking has succeeded by chance
		small = shrink(suspect, func(s scenario) bool { return shows(s) && confirmed(s) })
	default:
		return f, false
	}
	// Near the margin, a vote can keep a knob that is not needed. Such a knob must not void an excuse.
	if plain := small.without(distinctKnobs); j.isRedsync() && !small.has("api") && confirmed(plain) {
		small = plain
	}
	return j.finding(small, m, j.confirmation(small, m)), true
}

// confirmation returns the sum of the pairs after the vote. A noisy suspect takes more pairs, on either side of its limit.
func (j *judge) confirmation(s scenario, m *measure) pair {
	const first = 1 + votingPairs
	n := confirmingPairs
	for n < mostPairs && !j.isClear(s, m, first, n) {
		n *= 2
	}
	return j.sum(s, first, n)
}

// isClear reports whether n single pairs agree with the verdict on their sum, in a sign test with three standard deviations.
func (j *judge) isClear(s scenario, m *measure, first, n int) bool {
	fails := func(p pair) bool { return m.worse(s, p) && j.cover(j.finding(s, m, p)) == nil }
	verdict := fails(j.sum(s, first, n))
	agreeing := 0
	for i := range n {
		if fails(j.pair(s, first+i)) == verdict {
			agreeing++
		}
	}
	dissenting := n - agreeing
	return float64(agreeing-dissenting) >= 3*math.Sqrt(float64(n))
}

// losesVote reports whether the working tree is worse in four of five fresh pairs.
func (j *judge) losesVote(s scenario, m *measure) bool {
	notWorse := 0
	for i := 1; i <= votingPairs && notWorse <= 1; i++ {
		if !m.worse(s, j.pair(s, i)) {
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
	names := slices.DeleteFunc(s.names(), func(name string) bool { return name == "api" }) // a loss of Do must not shrink into one of the drop-in
	slices.Reverse(names)
	for some := range slices.Chunk(names, n) {
		if smaller := s.without(some); shows(smaller) {
			s = smaller
		}
	}
	return s
}
