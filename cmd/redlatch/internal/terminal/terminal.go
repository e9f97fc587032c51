// Package terminal protects the user's terminal from control characters in text from servers and other clients.
package terminal

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
)

// ClearLine is the escape sequence that clears the current line, and moves the cursor to its start.
const ClearLine = "\r\x1b[K"

// NewWriter returns a writer that escapes text with [Escape] and writes the result to out. A multi-byte character must
// not be split across two calls of Write.
//
// The text can be JSON. Escaping does not change the meaning of JSON, which contains control characters only within
// strings.
func NewWriter(out io.Writer) io.Writer { return &writer{out: out} }

type writer struct {
	out io.Writer
	err atomic.Pointer[error] // the first failure
}

// Write implements io.Writer.
func (w *writer) Write(text []byte) (int, error) {
	if _, err := io.WriteString(w.out, Escape(string(text))); err != nil {
		w.err.CompareAndSwap(nil, &err)
		return 0, err
	}
	return len(text), nil
}

// Err returns the error of the first failed write to out, which must come from NewWriter. It returns nil if no write has
// failed.
func Err(out io.Writer) error {
	if err := out.(*writer).err.Load(); err != nil {
		return *err
	}
	return nil
}

// Of returns the terminal behind the given writer, which can come from NewWriter. The result is nil if the writer does
// not write to a terminal, or if the terminal does not support escape sequences. Text that is written to the returned
// file is not escaped.
func Of(out io.Writer) *os.File {
	if w, ok := out.(*writer); ok {
		out = w.out
	}
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) && os.Getenv("TERM") != "dumb" {
		return file
	}
	return nil
}

// Rows returns how many rows the lines of text take on the terminal behind out, where long lines wrap.
func Rows(out io.Writer, text string) int {
	width := 0
	if screen := Of(out); screen != nil {
		width, _, _ = term.GetSize(int(screen.Fd())) // 0 after an error
	}
	return rows(text, width)
}

// rows implements Rows. A width of 0 means that lines do not wrap.
func rows(text string, width int) (n int) {
	for line := range strings.Lines(text) {
		if n++; width > 0 {
			n += max(0, utf8.RuneCountInString(line)-2) / width // without the newline, a line can fill a row
		}
	}
	return n
}

// Escape replaces each character that can control a terminal with its code, such as \u001b. Newlines and tabs remain.
// Escape also replaces each byte that is not valid UTF-8 with U+FFFD.
func Escape(text string) string {
	var b strings.Builder
	for _, r := range text { // for an invalid byte, r is U+FFFD
		if r != '\n' && r != '\t' && unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
