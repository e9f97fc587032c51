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

// Targets returns a table of all targets that were measured, followed by a line that says how many of them are met.
func Targets(targets []Target, r Results) string {
	rows := [][]string{{"what", "goal", "median", "lowest to highest", "met"}}
	met := 0
	for _, t := range targets {
		runs := r[t.Figure]
		if len(runs) == 0 {
			continue
		}
		sign, verdict := "≤", "NO"
		if t.AtLeast {
			sign = "≥"
		}
		if t.Met(r.Median(t.Figure)) {
			met, verdict = met+1, "yes"
		}
		rows = append(rows, []string{
			t.What, fmt.Sprint(sign, " ", t.Goal, t.Unit), Number(r.Median(t.Figure)) + t.Unit,
			Number(slices.Min(runs)) + " to " + Number(slices.Max(runs)), verdict,
		})
	}
	return fmt.Sprintf("%s\n%d of %d goals are met.\n", Table(rows), met, len(rows)-1)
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

// Spread formats the median of some ratios, followed by the lowest and the highest ratio if there are several.
func Spread(ratios []float64) string {
	text := fmt.Sprintf("%.2f", Quantile(ratios, 0.5))
	if len(ratios) > 1 {
		text += fmt.Sprintf(" (%.2f to %.2f)", slices.Min(ratios), slices.Max(ratios))
	}
	return text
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
