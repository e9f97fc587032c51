package display

import (
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	full := strings.Repeat("a", Limit)
	for text, want := range map[string]string{
		"report-2456s":   "report-2456s",
		`worker #0 a\n"`: `worker #0 a\n"`,
		"größe:注文":       "größe:注文",
		"":               `""`,
		"x\njob":         `"x\njob"`,
		`"x\njob"`:       `"\"x\\njob\""`,
		"job ":           `"job "`,
		"a\x1b[2J":       `"a\x1b[2J"`,
		"a\u202eb":       `"a\u202eb"`,
		"a\xff":          `"a\xff"`,
		full:             full,
		full + "b":       full + "... (1025 bytes)",
		full[1:] + "ö":   full[1:] + "... (1025 bytes)",
	} {
		if got := Text(text); got != want {
			t.Errorf("Text(%q) = %s, want %s", text, got, want)
		}
	}
	if got, want := Quoted(full+"b"), `"`+full+`... (1025 bytes)"`; got != want {
		t.Errorf("Quoted returned %s, want %s", got, want)
	}
}
