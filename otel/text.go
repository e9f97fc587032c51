package otel

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// An OTLP exporter drops a whole batch if one string in the batch is not valid UTF-8, or if the batch is too large.

// maxName is the number of bytes at which the name of a lock is cut.
const maxName = 1024

// nameAttribute returns the value of the attribute redlatch.lock.name, which looks like the name in a log line.
func nameAttribute(name string) string {
	if len(name) > maxName {
		end := maxName
		for end > maxName-utf8.UTFMax && !utf8.RuneStart(name[end]) {
			end--
		}
		name = fmt.Sprintf("%s... (%d bytes)", name[:end], len(name))
	}
	if strings.HasPrefix(name, `"`) || strings.TrimSpace(name) != name {
		return strconv.Quote(name)
	}
	return printable(name)
}

// printable returns text as it is, or as a quoted Go string if it has characters that cannot be printed.
func printable(text string) string {
	hidden := func(r rune) bool { return !strconv.IsPrint(r) }
	if !utf8.ValidString(text) || strings.ContainsFunc(text, hidden) {
		return strconv.Quote(text)
	}
	return text
}
