// Package report saves the measurements of make bench and make parity, and writes the pages.
package report

import (
	"math"
	"slices"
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
