package status

import (
	"fmt"
	"io"
	"regexp"
	"unicode/utf8"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
)

// maxColumn is the greatest width of the column of names. A longer name shifts only its own row.
const maxColumn = 60

// WriteTable writes one line for each row, below a heading. The last argument is false if the rows are redacted.
func WriteTable(out io.Writer, rows []Row, values bool) error {
	width := len("NAME")
	for _, r := range rows {
		if n := utf8.RuneCountInString(display.Text(r.Name)); n <= maxColumn {
			width = max(width, n)
		}
	}
	const format = "%-*s  %9s  %9s  %7v  %s\n"
	if _, err := fmt.Fprintf(out, format, width, "NAME", "HELD", "LEFT", "WAITING", "HOLDER"); err != nil {
		return err
	}
	return writeLines(out, len(rows), func(lines io.Writer, i int) {
		r := rows[i]
		fmt.Fprintf(lines, format, width, display.Text(r.Name), r.heldText(), r.leftText(), r.Waiting, r.holderText(values))
	})
}

func (r Row) heldText() string {
	if r.Held == nil {
		return "-"
	}
	return wording.Duration(r.Age.Duration())
}

func (r Row) leftText() string {
	switch r.TTL {
	case 0:
		return "-"
	case NoExpiry:
		return "forever"
	}
	return wording.Duration(r.TTL.Duration())
}

// digest matches the text that protocol.Entry has instead of a long value. The group is the length of the value.
var digest = regexp.MustCompile(`^[0-9a-f]{40} (\d{3,})$`)

// value returns the value of a foreign key, or its length if the scan has left out the value.
func (r Row) value() string { return digest.ReplaceAllString(r.Owner, "($1 bytes)") }

func (r Row) holderText(values bool) string {
	switch {
	case r.Verdict != Held:
		return "no client has a majority"
	case r.Shared():
		return readersText(r.Readers)
	case r.Retained:
		return retainedAfter + r.who()
	case r.Foreign() && values:
		return "value " + display.Text(r.value())
	}
	return r.who()
}

// who names the holder, as far as [Row.Redact] has left its name.
func (r Row) who() string {
	switch {
	case r.Owner != "":
		return Describe(r.Owner)
	case r.Holder != "":
		return display.Text(r.Holder)
	}
	return "unknown"
}
