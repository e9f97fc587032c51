// Package quorum decides whether enough nodes have voted yes to form a quorum.
//
// Every [Rule] has two properties, which the tests prove by trying all combinations of votes on small sets of nodes:
//
//   - Any two quorums (winning sets of nodes) of one Rule share a node. Every quorum of Joint(a, b) shares a node with
//     every quorum of Majority(a), and with every quorum of Majority(b).
//   - The verdicts Won and Lost are final: further votes do not change them.
package quorum

import (
	"math/bits"
	"strconv"
	"strings"
)

// MaxNodes is the largest number of nodes in a [Set].
const MaxNodes = 64 // Exclusion: a Set has no bit for the vote of a further node

// A Verdict is the result of a vote. The zero value is invalid.
type Verdict uint8

const (
	// Pending means that the result depends on nodes that have not voted yet.
	Pending Verdict = 1 + iota
	// Won means that the yes votes form a quorum, no matter how the other nodes vote.
	Won
	// Lost means that the yes votes can no longer form a quorum, no matter how the other nodes vote.
	Lost
)

// String returns the verdict in lower case.
func (v Verdict) String() string {
	switch v {
	case Pending:
		return "pending"
	case Won:
		return "won"
	case Lost:
		return "lost"
	}
	return "no verdict"
}

// A Set is a set of nodes. Nodes are identified by their indices, from 0 to [MaxNodes]-1.
type Set uint64

// First returns the set of the nodes 0 to n-1.
func First(n int) Set {
	if n >= MaxNodes {
		return ^Set(0)
	}
	return Set(1)<<n - 1
}

// With returns the set that contains node i and the nodes in s.
func (s Set) With(i int) Set { return s | 1<<i }

// Has reports whether node i is in s.
func (s Set) Has(i int) bool { return s&(1<<i) != 0 }

// Len returns the number of nodes in s.
func (s Set) Len() int { return bits.OnesCount64(uint64(s)) }

// Nodes returns the indices of the nodes in s, in ascending order.
func (s Set) Nodes() []int {
	nodes := make([]int, 0, s.Len())
	for rest := s; rest != 0; rest &= rest - 1 {
		nodes = append(nodes, bits.TrailingZeros64(uint64(rest)))
	}
	return nodes
}

// String returns the indices in braces: "{0 2 5}".
func (s Set) String() string {
	var b strings.Builder
	b.WriteByte('{')
	for i, n := range s.Nodes() {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(strconv.Itoa(n))
	}
	b.WriteByte('}')
	return b.String()
}

// Votes contains the votes of the nodes on one request. A node that has failed counts as voting no.
type Votes struct{ Yes, No Set }

// Cast records the vote of node i. Only the first vote of each node counts. Otherwise, a second vote could change a
// result that is already decided.
func (v *Votes) Cast(i int, yes bool) {
	switch {
	case v.Yes.Has(i) || v.No.Has(i):
	case yes:
		v.Yes = v.Yes.With(i)
	default:
		v.No = v.No.With(i)
	}
}

// A Rule decides whether votes form a quorum. It contains two sets of nodes, and requires yes votes from a majority of
// each set. If the two sets are equal, the Rule is a plain majority. Rules can be compared with ==. The zero Rule is
// never satisfied.
type Rule struct{ halves [2]Set }

// Majority returns the Rule that requires more than half of the nodes. For an empty set, it is never satisfied.
func Majority(nodes Set) Rule { return Joint(nodes, nodes) }

// Joint returns the Rule that requires a majority of each of the two sets. Clients use this Rule while they move from
// one configuration to another. Every quorum of this Rule shares a node with every quorum of Majority(a), and with
// every quorum of Majority(b).
func Joint(a, b Set) Rule { return Rule{[2]Set{a, b}} }

// Plain reports whether r requires a majority of only one set of nodes, like the rules that [Majority] returns.
func (r Rule) Plain() bool { return r.halves[0] == r.halves[1] }

// Judge reports whether the yes votes form a quorum (Won), can no longer form one (Lost), or still might (Pending).
// Votes of nodes that are not in the sets of the Rule do not count.
func (r Rule) Judge(v Votes) Verdict {
	verdict := Won
	for _, half := range r.halves {
		enough := half.Len()/2 + 1 // Exclusion: two majorities always share a node, which has only one key
		switch {
		case (half &^ v.No).Len() < enough:
			return Lost
		case (half & v.Yes).Len() < enough:
			verdict = Pending
		}
	}
	return verdict
}
