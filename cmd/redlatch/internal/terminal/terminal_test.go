package terminal

import (
	"strings"
	"testing"
)

func TestWriter(t *testing.T) {
	for text, want := range map[string]string{
		"web-1 \t é 漢 👩\u200d💻\n": "web-1 \t é 漢 👩\u200d💻\n",
		"\x1b[2J\r\a\x00\x7f":     `\u001b[2J\u000d\u0007\u0000\u007f`,
		"\u009b2J":                `\u009b2J`,
		"\x9b2J":                  "\ufffd2J",
		"\u202egnp.exe":           `\u202egnp.exe`,
	} {
		var out strings.Builder
		if n, err := NewWriter(&out).Write([]byte(text)); n != len(text) || err != nil || out.String() != want {
			t.Errorf("%q: got %q, %d, %v, want %q", text, out.String(), n, err, want)
		}
	}
}

func TestRows(t *testing.T) {
	const text = "\nääää\n12345\n123456789\n"
	for width, want := range map[int]int{0: 4, 4: 7, 9: 4} {
		if got := rows(text, width); got != want {
			t.Errorf("width %d: got %d rows, want %d", width, got, want)
		}
	}
}
