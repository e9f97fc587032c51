package report

import (
	"cmp"
	"fmt"
	"slices"
)

// A Cause explains why another library is ahead of redlatch.
type Cause struct {
	Name string // a few words, which also mark the rows of the CSV file
	Text string
}

// Unexplained returns the cause of the losses in a figure to which no known cause applies.
func Unexplained(figure string) Cause { return Cause{Name: "Not explained: " + figure} }

// A Loss is a comparison in which another library is ahead of redlatch.
type Loss struct {
	Cause  Cause
	Text   string  // the case and the figures of both sides
	Factor float64 // how far the other library is ahead; only ranks the losses of a cause
	Noise  bool    // chance can explain the difference
}

// lossesTable returns a row for each cause, in the order of their first losses, and a row with the totals.
func lossesTable(losses []Loss) string {
	if len(losses) == 0 {
		return "No other library was ahead."
	}
	var causes []Cause
	groups := make(map[Cause][]Loss)
	for _, l := range losses {
		if groups[l.Cause] == nil {
			causes = append(causes, l.Cause)
		}
		groups[l.Cause] = append(groups[l.Cause], l)
	}
	rows := [][]string{{"cause", "worse", "within noise", "worst case"}}
	add := func(label string, group []Loss, example string) {
		n := len(beyondNoise(group))
		rows = append(rows, []string{label, fmt.Sprint(n), fmt.Sprint(len(group) - n), example})
	}
	for _, c := range causes {
		add("**"+c.Name+".** "+c.Text, groups[c], worst(groups[c]).Text)
	}
	add("total", losses, "")
	return Table(rows)
}

func beyondNoise(losses []Loss) []Loss {
	return slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return l.Noise })
}

func worst(losses []Loss) Loss {
	if certain := beyondNoise(losses); len(certain) > 0 {
		losses = certain
	}
	return slices.MaxFunc(losses, func(a, b Loss) int { return cmp.Compare(a.Factor, b.Factor) })
}
