package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Number rounds small numbers to three significant digits, and large numbers to whole numbers. A ratio with the
// denominator 0 is "undefined".
func Number(v float64) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return "undefined"
	}
	if whole := int(math.Round(v)); whole >= 1000 {
		return fmt.Sprintf("%s,%03d", Number(float64(whole/1000)), whole%1000)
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

// Ratio formats a ratio with two decimal places.
func Ratio(v float64) string { return fmt.Sprintf("%.2f", v) }

// Range formats the lowest and the highest value, or only one of them if they look the same.
func Range(values []float64, format func(float64) string) string {
	if len(values) == 0 {
		return "not measured"
	}
	low := format(slices.Min(values))
	high := format(slices.Max(values))
	if low == high {
		return low
	}
	return low + " to " + high
}

// Table returns a Markdown table. The first row is the heading. Without further rows, the table is empty.
func Table(rows [][]string) string {
	if len(rows) < 2 {
		return ""
	}
	var b strings.Builder
	b.WriteString(tableRow(rows[0]...))
	b.WriteString(strings.Repeat("|---", len(rows[0])) + "|\n")
	for _, row := range rows[1:] {
		b.WriteString(tableRow(row...))
	}
	return b.String()
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// Paragraphs separates the texts with empty lines, and omits empty texts.
func Paragraphs(texts ...string) string {
	var kept []string
	for _, text := range texts {
		if text != "" {
			kept = append(kept, strings.TrimSpace(text)+"\n")
		}
	}
	return strings.Join(kept, "\n")
}
