package round

import (
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
)

// If the nodes disagree on which client is next, the lock goes to the client that they name most often.
func TestNextClientIsFirstOnMostNodes(t *testing.T) {
	for _, test := range []struct {
		next []string // by node
		want string
	}{
		{nil, ""},
		{[]string{"", "", ""}, ""},
		{[]string{"a", "b", "b"}, "b"},
		{[]string{"a", "a", "b"}, "a"},
		{[]string{"", "", "b"}, "b"},
	} {
		var tally Tally
		for _, next := range test.next {
			tally.Answers = append(tally.Answers, protocol.Answer{Next: next})
		}
		if got := tally.Next(); got != test.want {
			t.Errorf("%q: got %q, want %q", test.next, got, test.want)
		}
	}
}
