// Package manpage converts the plain help texts of a command to a manual page in the format of man(7).
//
// Blank lines divide a description into blocks:
//
//   - A line of only words that ends in a colon is a heading, unless it introduces an indented block.
//   - An indented block is a table if several spaces separate two columns in one of its lines.
//   - Any other indented block is code, and keeps its lines.
//   - The other blocks are paragraphs.
package manpage

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// A Page describes a command in section 1 of the manual. All its texts are plain.
type Page struct {
	Name        string
	Summary     string
	Source      string // the program and its version
	Date        time.Time
	Synopsis    string
	Description string
	Options     string   // a table
	Examples    string   // code; can be empty
	SeeAlso     []string // the names of at least one other page
}

// Roff returns the source of the page for man(1).
func (p Page) Roff() []byte {
	var w writer
	fmt.Fprintf(&w, ".TH %q 1 %q %q Redlatch\n", strings.ToUpper(p.Name), p.Date.Format(time.DateOnly), p.Source)
	// Hyphenation would split the names of flags and variables. Groff restores both settings from HY and AD.
	w.WriteString(".nr HY 0\n.nh\n.ds AD l\n.ad l\n")
	w.heading("Name")
	w.text(p.Name + " - " + p.Summary)
	w.heading("Synopsis")
	w.bold(p.Synopsis)
	w.heading("Description")
	w.description(p.Description)
	w.heading("Options")
	w.table(p.Options)
	if p.Examples != "" {
		w.heading("Examples")
		w.code(p.Examples)
	}
	w.heading("See also")
	w.text(strings.Join(p.SeeAlso, "(1), ") + "(1)")
	return w.Bytes()
}

var (
	headingLine = regexp.MustCompile(`^\w[\w ]*:$`)
	columnGap   = regexp.MustCompile(`\S  +\S`)

	// escapes keeps roff from using typographic characters, which a shell would not understand.
	escapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`)
)

// A writer collects the source of a page.
type writer struct{ bytes.Buffer }

func (w *writer) description(text string) {
	for text = strings.TrimSpace(text); text != ""; {
		block, rest, _ := strings.Cut(text, "\n\n")
		if headingLine.MatchString(block) && indentation(rest) == "" {
			w.heading(strings.TrimSuffix(block, ":"))
		} else {
			w.block(block)
		}
		text = rest
	}
}

func (w *writer) block(block string) {
	switch {
	case indentation(block) == "":
		w.WriteString(".PP\n")
		w.text(strings.TrimPrefix(block, "#### ")) // cobra marks captions in its help for completions
	case columnGap.MatchString(block):
		w.table(block)
	default:
		w.WriteString(".IP\n")
		w.code(block)
	}
}

func (w *writer) heading(title string) { fmt.Fprintf(w, ".SH %s\n", strings.ToUpper(title)) }

// table writes each row as a term and its meaning, which fit a terminal of any width. A line that begins in the second
// column continues the row above.
func (w *writer) table(rows string) {
	secondColumn := len(rows) // beyond all lines, until a row has a meaning
	for line := range strings.SplitSeq(strings.TrimRight(rows, "\n"), "\n") {
		if len(indentation(line)) >= secondColumn {
			w.text(strings.TrimSpace(line))
			continue
		}
		term, meaning, found := strings.Cut(strings.TrimSpace(line), "  ")
		w.WriteString(".TP\n")
		w.bold(term)
		if found {
			meaning = strings.TrimSpace(meaning)
			secondColumn = len(line) - len(meaning)
			w.text(meaning)
		}
	}
}

// code writes lines as they are, without the indentation of the first one.
func (w *writer) code(lines string) {
	w.WriteString(".EX\n")
	for line := range strings.SplitSeq(lines, "\n") {
		w.text(strings.TrimPrefix(line, indentation(lines)))
	}
	w.WriteString(".EE\n")
}

func (w *writer) bold(line string) { fmt.Fprintf(w, "\\fB%s\\fP\n", escapes.Replace(line)) }

func (w *writer) text(lines string) {
	for line := range strings.SplitSeq(lines, "\n") {
		if strings.HasPrefix(line, ".") {
			w.WriteString(`\&`) // or roff would take the line for a request
		}
		fmt.Fprintln(w, escapes.Replace(line))
	}
}

// indentation returns the spaces and tabs at the start of text.
func indentation(text string) string { return strings.TrimSuffix(text, strings.TrimLeft(text, " \t")) }
