package display

import (
	"strings"
	"testing"
)

func TestSentence(t *testing.T) {
	for text, want := range map[string]string{
		"":                            "",
		`ERR "a\b" 100% größer �`:     `ERR "a\b" 100% größer �`,
		"\nERR \x1b[2J\xff\u202e end": `\nERR \x1b[2J\xff\u202e end`,
		strings.Repeat("\x00", 2000):  strings.Repeat(`\x00`, Limit) + "... (2000 bytes)",
	} {
		if got := Sentence(text); got != want {
			t.Errorf("%.40q: got %s, want %s", text, got, want)
		}
	}
}
