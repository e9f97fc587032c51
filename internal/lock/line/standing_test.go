package line

import (
	"testing"

	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// If several clients have split the vote, the client with the most votes ranks first. If two clients have the same
// number of votes, the client with the lower value ranks first.
func TestStanding(t *testing.T) {
	for _, test := range []struct {
		rule string

		// Each character describes one node:
		//
		//	m    this client has acquired the lock there
		//	-    the node has failed
		//	?    the node has not answered
		//	*    another client has the key, but the node does not report its value
		//	x    the client with the value x has the key; the same applies to other letters
		nodes string
		want  standing
	}{
		{"a client with more nodes than the others leads", "mmxyz", leads},
		{"a client with the lowest value leads among equals", "mxy", leads},
		{"a client with a higher value than another is behind among equals", "max", behind},
		{"a client with fewer nodes than another is behind", "mxxyz", behind},
		{"a client without a node is behind", "xyz", behind},
		{"another client may have a quorum", "mxx", taken},
		{"another client may have a quorum with a node that has not answered", "mx?", taken},
		{"a failed node is no vote for another client", "mx-", leads},
		{"no client has a quorum if too few nodes answer", "m--", taken},
		{"the standing is unknown if a node does not report the value of its client", "mx*", unknown},
	} {
		var mine quorum.Set
		tally := &round.Tally{Answers: make([]protocol.Answer, len(test.nodes))}
		for i, owner := range test.nodes {
			switch owner {
			case '?':
				continue
			case 'm':
				mine = mine.With(i)
			case '-':
			default:
				tally.Other = tally.Other.With(i)
				if owner != '*' {
					tally.Answers[i].Owner = string(owner)
				}
			}
			tally.Votes.Cast(i, owner == 'm')
		}
		if got := standingOf(tally, testNodes(len(test.nodes)), "m", mine); got != test.want {
			t.Errorf("%s (%s): got %v, want %v", test.rule, test.nodes, got, test.want)
		}
	}
	if got := standingOf(&round.Tally{}, testNodes(3), "m", 0); got != leads {
		t.Errorf("a client that has not asked for the other clients' values: got %v, want leads", got)
	}
}

// If two clients have the same number of votes, the host names in their values do not decide which client ranks first.
// Otherwise, the same host would always win.
func TestStandingDoesNotDependOnNames(t *testing.T) {
	const low, high = "/1/AAAAAAAAAAAAAAAAAAAAAAA=", "/1/zzzzzzzzzzzzzzzzzzzzzzw="
	for _, test := range []struct {
		mine, other string
		want        standing
	}{
		{"web-1" + low, "web-2" + high, leads},
		{"web-2" + low, "web-1" + high, leads},
		{"web-1" + high, "web-2" + low, behind},
		{"web-2" + high, "web-1" + low, behind},
	} {
		tally := &round.Tally{Answers: []protocol.Answer{{}, {Owner: test.other}, {Owner: "web-3" + high}}, Other: quorum.Set(0).With(1).With(2)}
		for i := range tally.Answers {
			tally.Votes.Cast(i, i == 0)
		}
		if got := standingOf(tally, testNodes(3), test.mine, quorum.First(1)); got != test.want {
			t.Errorf("%s against %s: got %v, want %v", test.mine, test.other, got, test.want)
		}
	}
}
