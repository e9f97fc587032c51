package status

import (
	"encoding/json"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/redlatch/redlatch/internal/display"
)

// maxName is the length in bytes up to which names in JSON are exact, so that scripts can pass them to other commands.
const maxName = 64 << 10

// NewEncoder returns an encoder that writes one object on each line, and leaves the characters <, > and & as they are.
func NewEncoder(out io.Writer) *json.Encoder {
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	return e
}

// ForJSON returns a copy of l in which long values are cut.
func (l Lock) ForJSON() Lock {
	l.Name, l.NameBase64 = NameForJSON(l.Name)
	l.Owner, l.Holder = display.Cut(l.Owner), display.Cut(l.Holder)
	l.Nodes, l.Queue = slices.Clone(l.Nodes), slices.Clone(l.Queue)
	for i, n := range l.Nodes {
		l.Nodes[i].Owner = display.Cut(n.Owner)
	}
	for i, w := range l.Queue {
		l.Queue[i].Owner = display.Cut(w.Owner)
	}
	return l
}

// WriteJSON writes an object for each row.
func WriteJSON(out io.Writer, rows []Row) error {
	return writeLines(out, len(rows), func(lines io.Writer, i int) {
		r := rows[i]
		if r.Foreign() {
			r.Owner = r.value()
		}
		r.Name, r.NameBase64 = NameForJSON(r.Name)
		r.Owner, r.Holder = display.Cut(r.Owner), display.Cut(r.Holder)
		NewEncoder(lines).Encode(r)
	})
}

// NameForJSON returns the fields Name and NameBase64. The second one is set if a JSON string cannot contain the name.
func NameForJSON(name string) (string, []byte) {
	switch {
	case len(name) > maxName:
		return display.Cut(name), nil
	case !utf8.ValidString(name):
		return name, []byte(name)
	}
	return name, nil
}
