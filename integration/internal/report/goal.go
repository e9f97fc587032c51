package report

import (
	"fmt"
	"math"
	"slices"
)

// A Goal limits a figure in one or several cases.
type Goal struct {
	what    string
	limit   float64
	atLeast bool
	values  []float64
}

// AtLeast returns a goal that is met if every value reaches the limit. NaN stands for a case without a result, and
// misses the goal. A goal without values was not measured.
func AtLeast(limit float64, what string, values []float64) Goal {
	return Goal{what: what, limit: limit, atLeast: true, values: values}
}

// AtMost is like [AtLeast], but no value may exceed the limit.
func AtMost(limit float64, what string, values []float64) Goal {
	return Goal{what: what, limit: limit, values: values}
}

func (g Goal) missedBy(value float64) bool {
	if math.IsNaN(value) {
		return true
	}
	if g.atLeast {
		return value < g.limit
	}
	return value > g.limit
}

// format adds digits if rounding would hide that the value misses the goal.
func (g Goal) format(value float64) string {
	if g.missedBy(value) && math.Abs(value-g.limit) < g.limit/100 {
		return fmt.Sprintf("%.5g", value)
	}
	return Number(value)
}

func (g Goal) bound() string {
	if g.atLeast {
		return fmt.Sprint("≥ ", g.limit)
	}
	return fmt.Sprint("≤ ", g.limit)
}

// goalsText counts the goals, and lists those that were measured.
func goalsText(goals []Goal) string {
	rows := [][]string{{"what", "goal", "measured", "met"}}
	var met, unmeasured int
	for _, g := range goals {
		if len(g.values) == 0 {
			unmeasured++
			continue
		}
		verdict := "**no**"
		if !slices.ContainsFunc(g.values, g.missedBy) {
			verdict = "yes"
			met++
		}
		rows = append(rows, []string{g.what, g.bound(), Range(g.values, g.format), verdict})
	}
	count := fmt.Sprintf("%d of %d goals are met. A range covers several cases, and the worst decides.", met, len(goals))
	if unmeasured > 0 {
		count += fmt.Sprintf(" **Not measured: %d.**", unmeasured)
	}
	return Paragraphs(count, Table(rows))
}
