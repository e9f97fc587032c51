package request

import (
	"testing"
	"time"
)

func TestDerivedLimits(t *testing.T) {
	const s = time.Second
	soft, hard := Limits{Timeout: 2 * s, QuorumTimeout: 8 * s}, HardLimit(2*s)
	for _, test := range []struct {
		name      string
		got, want Limits
	}{
		{"Less", soft.Less(3 * s), Limits{Timeout: 2 * s, QuorumTimeout: 5 * s}},
		{"Less leaves the node timeout", soft.Less(7 * s), Limits{Timeout: 2 * s, QuorumTimeout: 2 * s}},
		{"Less never adds time", soft.Within(s).Less(s), Limits{Timeout: 2 * s, QuorumTimeout: s}},
		{"Less of a hard limit", hard.Less(s), hard},
		{"Within a hard limit", hard.Within(s), HardLimit(s)},
		{"WithTimeout", soft.WithTimeout(s), Limits{Timeout: s, QuorumTimeout: 8 * s}},
		{"WithTimeout of a hard limit", hard.WithTimeout(3 * s), HardLimit(3 * s)},
	} {
		if test.got != test.want {
			t.Errorf("%s: got %+v, want %+v", test.name, test.got, test.want)
		}
	}
}
