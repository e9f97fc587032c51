package display

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Sentence returns a text such as a server's error reply for use in a message. Unlike [Text], it adds no quotes, so the
// result still begins with the reply's error code. The text is [Cut], and then passed to [Escape].
func Sentence(text string) string { return Escape(Cut(text)) }

// Escape replaces invalid UTF-8 and characters that are not printable by their escape sequences in Go, such as \n.
func Escape(text string) string {
	var escaped strings.Builder
	done := 0
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		if !strconv.IsPrint(r) || r == utf8.RuneError && size == 1 {
			escaped.WriteString(text[done:i])
			escaped.WriteString(strings.Trim(strconv.Quote(text[i:i+size]), `"`))
			done = i + size
		}
		i += size
	}
	if done == 0 {
		return text
	}
	return escaped.String() + text[done:]
}
