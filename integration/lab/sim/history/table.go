package history

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// An Event is one line of a table. Column is the name of the client or node to which the event belongs.
type Event struct {
	At     time.Duration
	Column string
	Text   string
}

// The gap constant is the text between two columns. All columns except the last are at most maxWidth characters wide.
const (
	gap      = "  "
	maxWidth = 48
)

// Table writes the events as a table, in chronological order. The table has a line for each event, and a column for
// each of the given names. Table leaves out events that belong to other columns. It shortens long texts in all columns
// except the last one.
func Table(w io.Writer, columns []string, events []Event) error {
	events = slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return !slices.Contains(columns, e.Column) })
	slices.SortStableFunc(events, func(a, b Event) int { return int(a.At - b.At) })
	header := append([]string{"time"}, columns...)
	width := make([]int, len(header))
	for i, h := range header {
		width[i] = utf8.RuneCountInString(h)
	}
	rows := [][]string{header}
	for _, e := range events {
		row := make([]string, len(header))
		row[0] = e.At.Round(time.Microsecond).String()
		row[1+slices.Index(columns, e.Column)] = e.Text
		for i := range row[:len(row)-1] {
			row[i] = truncate(row[i])
			width[i] = max(width[i], utf8.RuneCountInString(row[i]))
		}
		rows = append(rows, row)
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			fmt.Fprintf(&line, "%-*s%s", width[i], cell, gap)
		}
		if _, err := fmt.Fprintln(w, strings.TrimRight(line.String(), " ")); err != nil {
			return err
		}
	}
	return nil
}

// truncate shortens a text to maxWidth characters.
func truncate(text string) string {
	if utf8.RuneCountInString(text) <= maxWidth {
		return text
	}
	return string([]rune(text)[:maxWidth-1]) + "…"
}
