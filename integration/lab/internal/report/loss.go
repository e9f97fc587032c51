package report

import (
	"cmp"
	"fmt"
	"slices"
)

// A Loss is a comparison in which another library is ahead of redlatch.
type Loss struct {
	Group  string  // the first cell of the row that counts the loss
	Text   string  // the case and the figures of both sides
	Factor float64 // how far the other library is ahead; only ranks the losses of a group
	Noise  bool    // chance can explain the difference
}

// lossesTable returns a row for each group, in the order of their first losses.
func lossesTable(losses []Loss) string {
	if len(losses) == 0 {
		return "No other library was ahead."
	}
	var order []string
	groups := make(map[string][]Loss)
	for _, l := range losses {
		if groups[l.Group] == nil {
			order = append(order, l.Group)
		}
		groups[l.Group] = append(groups[l.Group], l)
	}
	rows := [][]string{{"", "worse", "within noise", "worst case"}}
	for _, name := range order {
		group := groups[name]
		n := len(beyondNoise(group))
		rows = append(rows, []string{name, fmt.Sprint(n), fmt.Sprint(len(group) - n), worst(group).Text})
	}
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
