// Package report summarizes the benchmark's measurements, and formats them as Markdown tables and SVG charts.
package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Results maps the name of each measurement to its values, one value per run.
type Results map[string][]float64

// Add records the value that one run produced for the named measurement.
func (r Results) Add(name string, value float64) { r[name] = append(r[name], value) }

// Median returns the median of the named measurement over all runs.
func (r Results) Median(name string) float64 { return Quantile(r[name], 0.5) }

// Quantile returns the q-quantile of the values, for example the median if q is 0.5. If the number of values is even,
// the median is the mean of the two middle values. If there are no values, Quantile returns 0.
func Quantile[T ~int64 | ~float64](values []T, q float64) T {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	i := max(0, int(math.Ceil(q*float64(len(sorted))))-1)
	if q == 0.5 && len(sorted)%2 == 0 {
		return (sorted[i] + sorted[i+1]) / 2
	}
	return sorted[i]
}

// A Target is a performance goal for one measurement.
type Target struct {
	Number  int
	What    string
	Figure  string // the key of the measurement in Results
	Goal    float64
	AtLeast bool // true if Goal is a minimum, false if it is a maximum
	Unit    string
}

// Met reports whether the measured value meets the goal.
func (t Target) Met(figure float64) bool {
	if t.AtLeast {
		return figure >= t.Goal
	}
	return figure <= t.Goal
}

// Targets returns a line that says how many targets are met, followed by a table of all targets that were measured.
// Targets that have the same Number field count as one.
func Targets(targets []Target, r Results) string {
	rows := [][]string{{"#", "what", "goal", "median", "lowest to highest", "met"}}
	numbers := make(map[int]bool) // whether all targets with this number are met
	for _, t := range targets {
		runs := r[t.Figure]
		if len(runs) == 0 {
			continue
		}
		sign, verdict := "≤", "yes"
		if t.AtLeast {
			sign = "≥"
		}
		met := t.Met(r.Median(t.Figure))
		if !met {
			verdict = "**no**"
		}
		if before, seen := numbers[t.Number]; !seen || before {
			numbers[t.Number] = met
		}
		rows = append(rows, []string{
			fmt.Sprint(t.Number), t.What, fmt.Sprint(sign, " ", t.Goal, t.Unit), Number(r.Median(t.Figure)) + t.Unit,
			Number(slices.Min(runs)) + " to " + Number(slices.Max(runs)), verdict,
		})
	}
	met := 0
	for _, ok := range numbers {
		if ok {
			met++
		}
	}
	return fmt.Sprintf("%d of %d targets are met.\n\n%s", met, len(numbers), Table(rows))
}

// Number formats a number that is less than a million. It rounds small numbers to three significant digits, and large
// numbers to whole numbers.
func Number(v float64) string {
	if whole := int(math.Round(v)); whole >= 1000 {
		return fmt.Sprintf("%d,%03d", whole/1000, whole%1000)
	}
	digits := 0
	if v != math.Trunc(v) {
		digits = max(0, 2-int(math.Floor(math.Log10(math.Abs(v)))))
	}
	return fmt.Sprintf("%.*f", min(digits, 3), v)
}

// Duration formats a duration with three significant digits.
func Duration(d time.Duration) string {
	unit := time.Duration(1)
	for d/unit >= 1000 {
		unit *= 10
	}
	text := d.Round(unit).String()
	number := strings.TrimRight(text, "nµms")
	return number + " " + text[len(number):]
}
