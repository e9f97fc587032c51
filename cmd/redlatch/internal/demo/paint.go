package demo

import (
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
)

// A style is the appearance of text on a terminal. It contains the parameters of an SGR escape sequence.
type style string

const (
	plain style = ""
	bold  style = "1"
	dim   style = "2"
	good  style = "1;32"
	bad   style = "1;31"
)

// styleOf returns the style in which the demo draws the turns of a replica. It never returns red, which the demo uses
// for errors.
func styleOf(replica int) style {
	colours := [...]style{"32", "33", "34", "35", "36"}
	return colours[(replica-1)%len(colours)]
}

// A line is a line of text that consists of pieces with different styles.
type line []piece

type piece struct {
	style style
	text  string
}

// A paint converts lines to text. The value true enables colors and other styles, and false produces plain text.
type paint bool

// paintFor returns true if out is a terminal and the environment variable NO_COLOR is not set (see no-color.org).
func paintFor(out io.Writer) paint {
	return paint(terminal.Of(out) != nil && os.Getenv("NO_COLOR") == "")
}

// text converts a line to text, and escapes control characters. If width is not 0, the line is cut to that many
// columns.
func (p paint) text(l line, width int) string {
	var b strings.Builder
	column := 0
	for _, piece := range l {
		text := terminal.Escape(piece.text)
		if n := utf8.RuneCountInString(text); width > 0 && column+n > width {
			text = string([]rune(text)[:width-column])
		}
		column += utf8.RuneCountInString(text)
		if text == "" {
			continue
		}
		if !bool(p) || piece.style == plain {
			b.WriteString(text)
			continue
		}
		b.WriteString("\x1b[" + string(piece.style) + "m" + text + "\x1b[0m")
	}
	return b.String()
}
