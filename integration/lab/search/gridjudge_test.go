package search

import (
	"math"
	"regexp"
	"slices"
)

// rounds lists how many fresh pairs follow the first look at a suspect. Most suspects need only the first few pairs.
var rounds = []int{0, 5, 12, 24, 48, 96}

// enoughToCount limits the fresh pairs of a suspect that would not fail the grid.
const enoughToCount = 24

type decision int

const (
	cleared decision = iota
	suspected
	confirmed
)

// A comparison is one measure in one cell.
type comparison struct {
	cell    *cell
	class   class
	measure *measure

	theirs, ours float64 // the means of the latest look
}

// A gridJudge compares the working tree with one library.
type gridJudge struct {
	*standard
	theirs, ours *side
	accepted     []acceptedLoss
}

// An acceptedLoss keeps worse cells from failing the grid.
type acceptedLoss struct {
	cells     string // a regular expression for their names
	measure   *measure
	ceiling   float64 // for the difference between the two figures
	statement string  // a part of the entry in integration/lab/limits.md that states the loss
}

// worseIn returns the comparisons in which the working tree is worse, both at the first look and in a replay.
func (j *gridJudge) worseIn(cells []*cell) (worse []*comparison) {
	suspects := comparisonsOf(cells)
	for _, fresh := range rounds {
		j.play(suspects, fresh)
		var remaining []*comparison
		for _, c := range suspects {
			switch j.decide(c, fresh) {
			case confirmed:
				worse = append(worse, c)
			case suspected:
				remaining = append(remaining, c)
			}
		}
		suspects = remaining
	}
	return worse
}

// decide examines a suspect after a round, and sets its figures.
func (j *gridJudge) decide(c *comparison, fresh int) decision {
	all := j.pairs(c.cell, fresh)
	replay := all[c.cell.runs:] // the first look has selected the suspects, so it is biased
	exceedsAgain := fresh > 0 && c.look(replay)
	exceeds := c.look(all)
	isLast := fresh == rounds[len(rounds)-1]
	switch ownSecondHolder := c.hasOwnSecondHolder(all); {
	case ownSecondHolder && isLast: // a single one counts
		return confirmed
	case ownSecondHolder:
		return suspected
	case !exceeds:
		return cleared
	case j.exceedsCeiling(c) && !isLast: // a ceiling is close to its loss, so it needs a precise figure
		return suspected
	case exceedsAgain && (c.alwaysExceeds(all) || c.losesBeyondChance(replay)):
		return confirmed
	case !j.fails(c) && fresh >= enoughToCount:
		return cleared
	}
	return suspected
}

func comparisonsOf(cells []*cell) (all []*comparison) {
	for _, c := range cells {
		for rank, measures := range c.measures {
			for _, m := range measures {
				all = append(all, &comparison{cell: c, class: class(rank), measure: m})
			}
		}
	}
	return all
}

// play makes both sides play the first look and the given number of fresh runs.
func (j *gridJudge) play(suspects []*comparison, fresh int) {
	wanted := map[*cell]int{}
	for _, c := range suspects {
		wanted[c.cell] = c.cell.runs + fresh
	}
	j.theirs.complete(wanted)
	j.ours.complete(wanted)
}

// pairs returns the pairs of the first look, followed by the given number of fresh ones.
func (j *gridJudge) pairs(c *cell, fresh int) (pairs []pair) {
	theirs, ours := j.theirs.runsOf(c), j.ours.runsOf(c)
	for i := range c.runs + fresh {
		pairs = append(pairs, pair{theirs: theirs[i], ours: ours[i]})
	}
	return pairs
}

// hasOwnSecondHolder reports whether the working tree has a second holder that the judge's runs do not excuse. They excuse none
// after an empty restart, because the pause promises one holder there.
func (c *comparison) hasOwnSecondHolder(pairs []pair) bool {
	sum := sumOf(pairs)
	excused := sum.theirs.SecondHolders > 0 && !c.cell.scenario.has("restart=empty")
	return c.measure == secondHolders && sum.ours.SecondHolders > 0 && !excused
}

func sumOf(pairs []pair) (sum pair) {
	for _, p := range pairs {
		sum.add(p)
	}
	return sum
}

// look sets the figures of c, and reports whether they exceed the margin.
func (c *comparison) look(pairs []pair) bool {
	c.theirs, c.ours = 0, 0
	for _, p := range pairs {
		c.theirs += c.measure.of(&p.theirs) / float64(len(pairs))
		c.ours += c.measure.of(&p.ours) / float64(len(pairs))
	}
	return c.measure.exceeds(c.theirs, c.ours) && c.measure.isComparable(sumOf(pairs))
}

func (c *comparison) alwaysExceeds(pairs []pair) bool {
	return !slices.ContainsFunc(pairs, func(p pair) bool { return !c.measure.exceedsMargin(p) })
}

// losesBeyondChance is a sign test with three standard deviations.
func (c *comparison) losesBeyondChance(pairs []pair) bool {
	var losses, wins float64
	for _, p := range pairs {
		switch lost := c.measure.loss(c.measure.of(&p.theirs), c.measure.of(&p.ours)); {
		case lost > 0:
			losses++
		case lost < 0:
			wins++
		}
	}
	return losses > 0 && losses-wins >= 3*math.Sqrt(losses+wins)
}

func (c *comparison) loss() float64 { return c.measure.loss(c.theirs, c.ours) }

// entryFor returns the first accepted loss that names the cell and the measure of c, or nil.
func (j *gridJudge) entryFor(c *comparison) *acceptedLoss {
	for i, a := range j.accepted {
		if a.measure == c.measure && regexp.MustCompile(a.cells).MatchString(c.cell.name) {
			return &j.accepted[i]
		}
	}
	return nil
}

func (j *gridJudge) exceedsCeiling(c *comparison) bool {
	a := j.entryFor(c)
	return a != nil && c.loss() > a.ceiling
}

// fails reports whether a worse comparison fails the grid.
func (j *gridJudge) fails(c *comparison) bool {
	if c.class != outcomeClass && j.kind != lastRelease {
		return false
	}
	return j.entryFor(c) == nil || j.exceedsCeiling(c)
}
