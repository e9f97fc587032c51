package manpage

import (
	"strings"
	"testing"
)

func TestBlocks(t *testing.T) {
	for _, test := range []struct{ name, block, want string }{
		{"heading", "Exit status:", ".SH EXIT STATUS\n"},
		{"introduction", "The table has these columns:\n\n  a  b", ".PP\nThe table has these columns:\n.TP\n\\fBa\\fP\nb\n"},
		{"leading dot", "Run\n./job", ".PP\nRun\n\\&./job\n"},
		{"code", "  a -c \\\n    'b'", ".IP\n.EX\na \\-c \\e\n  \\(aqb\\(aq\n.EE\n"},
		{"continued row", "   1  a\n      b\n  64  c", ".TP\n\\fB1\\fP\na\nb\n.TP\n\\fB64\\fP\nc\n"},
		{"row without a meaning", "  a\n  b  c", ".TP\n\\fBa\\fP\n.TP\n\\fBb\\fP\nc\n"},
	} {
		page := Page{Description: "First.\n\n" + test.block}
		_, got, _ := strings.Cut(string(page.Roff()), "First.\n")
		got, _, _ = strings.Cut(got, ".SH OPTIONS")
		if got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
