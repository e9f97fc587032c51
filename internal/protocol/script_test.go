package protocol

import (
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// A vendored copy can have CRLF in its script files. The scripts must still match their hashes.
func TestScriptsWithCRLF(t *testing.T) {
	for name, want := range Scripts() {
		got := script(role.OfScript(want.Hash), want.Hash, strings.ReplaceAll(want.Text, "\n", "\r\n"))
		if got != want {
			t.Errorf("%s: got the text %.80q, want %.80q", name, got.Text, want.Text)
		}
	}
}
