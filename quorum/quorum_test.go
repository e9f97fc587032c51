package quorum

import (
	"reflect"
	"slices"
	"testing"
)

// naive is a second implementation of Rule. It tries every way in which the nodes that have not voted yet could vote.
type naive struct{ halves [][]int }

func newNaive(halves ...Set) naive {
	var n naive
	for _, half := range halves {
		n.halves = append(n.halves, half.Nodes())
	}
	return n
}

func (n naive) Judge(v Votes) Verdict {
	var yes [MaxNodes]bool
	var open []int
	for _, half := range n.halves {
		for _, node := range half {
			yes[node] = v.Yes.Has(node)
			if !v.Yes.Has(node) && !v.No.Has(node) && !slices.Contains(open, node) {
				open = append(open, node)
			}
		}
	}
	canWin, canLose := false, false
	for future := range 1 << len(open) {
		for bit, node := range open {
			yes[node] = future&(1<<bit) != 0
		}
		if n.wins(&yes) {
			canWin = true
		} else {
			canLose = true
		}
	}
	switch {
	case canWin && canLose:
		return Pending
	case canWin:
		return Won
	}
	return Lost
}

func (n naive) wins(yes *[MaxNodes]bool) bool {
	for _, half := range n.halves {
		inFavour, against := 0, 0
		for _, node := range half {
			if yes[node] {
				inFavour++
			} else {
				against++
			}
		}
		if inFavour <= against {
			return false
		}
	}
	return true
}

// ballots calls f with every combination of votes of the given nodes: yes, no, or no vote yet.
func ballots(all Set, f func(Votes)) {
	for yes := all; ; yes = (yes - 1) & all {
		rest := all &^ yes
		for no := rest; ; no = (no - 1) & rest {
			f(Votes{Yes: yes, No: no})
			if no == 0 {
				break
			}
		}
		if yes == 0 {
			break
		}
	}
}

// winners returns every subset of the given nodes that satisfies the rule.
func winners(rule Rule, all Set) []Set {
	var sets []Set
	for yes := all; ; yes = (yes - 1) & all {
		if rule.Judge(Votes{Yes: yes}) == Won {
			sets = append(sets, yes)
		}
		if yes == 0 {
			return sets
		}
	}
}

// pairs calls f with pairs of sets of up to 5 nodes each. There is one pair for each combination of the two sizes and
// the number of common nodes.
func pairs(f func(a, b Set)) {
	for sizeA := range 6 {
		for sizeB := range 6 {
			for shared := range min(sizeA, sizeB) + 1 {
				f(First(sizeA), First(sizeB)<<(sizeA-shared))
			}
		}
	}
}

func TestMajorityAgainstNaive(t *testing.T) {
	for size := range 6 {
		m := Majority(First(size))
		ballots(First(size), func(v Votes) {
			if got, want := m.Judge(v), newNaive(First(size)).Judge(v); got != want {
				t.Errorf("Majority(%v).Judge(%v) = %v, want %v", First(size), v, got, want)
			}
		})
	}
}

func TestJointAgainstNaive(t *testing.T) {
	patterns := 0
	pairs(func(a, b Set) {
		j := Joint(a, b)
		n := newNaive(a, b)
		ballots(a|b, func(v Votes) {
			patterns++
			if got, want := j.Judge(v), n.Judge(v); got != want {
				t.Fatalf("Joint(%v, %v).Judge(%v) = %v, want %v", a, b, v, got, want)
			}
		})
	})
	t.Logf("%d patterns of votes", patterns)
}

// Any two quorums of one Rule share a node. Every quorum of Joint(a, b) shares a node with every quorum of Majority(a),
// and with every quorum of Majority(b).
func TestWinningSetsIntersect(t *testing.T) {
	meet := func(one, other Rule, all Set) {
		for _, x := range winners(one, all) {
			for _, y := range winners(other, all) {
				if x&y == 0 {
					t.Fatalf("%v wins %v and %v wins %v, and they share no node", x, one, y, other)
				}
			}
		}
	}
	pairs(func(a, b Set) {
		all := a | b
		j := Joint(a, b)
		meet(Majority(a), Majority(a), all)
		meet(j, j, all)
		meet(j, Majority(a), all)
		meet(j, Majority(b), all)
	})
}

// The verdicts Won and Lost do not change, whatever the remaining nodes vote.
func TestVerdictIsFinal(t *testing.T) {
	pairs(func(a, b Set) {
		all := a | b
		for _, rule := range []Rule{Majority(a), Joint(a, b)} {
			ballots(all, func(v Votes) {
				verdict := rule.Judge(v)
				if verdict == Pending {
					return
				}
				for _, i := range First(10).Nodes() {
					for _, yes := range []bool{true, false} {
						later := v
						later.Cast(i, yes)
						if got := rule.Judge(later); got != verdict {
							t.Fatalf("%v: the verdict of %v was %v, and became %v when node %d voted %v", rule, v, verdict, got, i, yes)
						}
					}
				}
			})
		}
	})
}

// If all nodes have voted, the verdict is Won or Lost.
func TestCompleteVotesDecide(t *testing.T) {
	pairs(func(a, b Set) {
		all := a | b
		for yes := all; ; yes = (yes - 1) & all {
			if got := Joint(a, b).Judge(Votes{Yes: yes, No: all &^ yes}); got != Won && got != Lost {
				t.Fatalf("Joint(%v, %v) with the yes votes %v: got %v, want won or lost", a, b, yes, got)
			}
			if yes == 0 {
				break
			}
		}
	})
}

func TestOtherNodesDoNotCount(t *testing.T) {
	m := Majority(First(3))
	if got := m.Judge(Votes{Yes: First(10) &^ First(2)}); got != Pending {
		t.Errorf("with yes votes of one of its nodes and seven others: got %v, want pending", got)
	}
}

func TestLargestMajority(t *testing.T) {
	m := Majority(First(MaxNodes))
	if got := m.Judge(Votes{Yes: First(32)}); got != Pending {
		t.Errorf("32 of 64 vote yes: got %v, want pending", got)
	}
	if got := m.Judge(Votes{Yes: First(33)}); got != Won {
		t.Errorf("33 of 64 vote yes: got %v, want won", got)
	}
	if got := m.Judge(Votes{No: First(32)}); got != Lost {
		t.Errorf("32 of 64 vote no: got %v, want lost", got)
	}
}

func TestZeroVerdictIsInvalid(t *testing.T) {
	var v Verdict
	if v == Pending || v == Won || v == Lost {
		t.Errorf("the zero Verdict is %v, want none", v)
	}
}

func TestCastKeepsTheFirstVote(t *testing.T) {
	var v Votes
	v.Cast(2, false)
	v.Cast(2, true)
	v.Cast(4, true)
	v.Cast(4, false)
	if want := (Votes{Yes: 1 << 4, No: 1 << 2}); v != want {
		t.Errorf("got %v, want %v", v, want)
	}
}

func TestSet(t *testing.T) {
	s := Set(0).With(0).With(5).With(63)
	if !s.Has(63) || s.Has(1) || s.Len() != 3 {
		t.Errorf("got the set %b, want the nodes 0, 5 and 63", s)
	}
	if got, want := s.Nodes(), []int{0, 5, 63}; !reflect.DeepEqual(got, want) {
		t.Errorf("Nodes() = %v, want %v", got, want)
	}
	if got, want := s.String(), "{0 5 63}"; got != want {
		t.Errorf("String() = %q, want %q", got, want)
	}
}

func TestJudgeDoesNotAllocate(t *testing.T) {
	var rules = []Rule{Majority(First(5)), Joint(First(3), First(5))}
	for _, rule := range rules {
		v := Votes{Yes: First(2)}
		if n := testing.AllocsPerRun(100, func() { rule.Judge(v) }); n != 0 {
			t.Errorf("Judge of %v allocates %v times, want 0", rule, n)
		}
	}
}
