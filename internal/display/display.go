// Package display prepares names, owners and values for people. Such a text can come from any client, so it can contain
// control characters or be very long.
package display

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Limit is the number of bytes at which a text is cut.
const Limit = 1024

// Text returns text for a line of output. Printable text stays as it is. Text is written as a quoted Go string if it is
// empty, begins with a quote, begins or ends with a space, or has other characters. Long text is [Cut] first.
func Text(text string) string {
	text = Cut(text)
	hidden := func(r rune) bool { return !strconv.IsPrint(r) }
	if text == "" || text[0] == '"' || strings.TrimSpace(text) != text || !utf8.ValidString(text) || strings.ContainsFunc(text, hidden) {
		return strconv.Quote(text)
	}
	return text
}

// Quoted returns the [Cut] text as a quoted Go string.
func Quoted(text string) string { return strconv.Quote(Cut(text)) }

// Cut returns text if it has at most Limit bytes. Otherwise, it returns the beginning and the length, as in
// "abc... (2000 bytes)".
func Cut(text string) string {
	if len(text) <= Limit {
		return text
	}
	end := Limit
	for end > Limit-utf8.UTFMax && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "... (" + strconv.Itoa(len(text)) + " bytes)"
}
