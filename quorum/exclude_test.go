package quorum

import (
	"math/rand/v2"
	"testing"
	"time"
)

// overlap is a second implementation of Exclude. It compares all pairs of quorums.
func overlap(a, b naive, nodes int) bool {
	wins := func(n naive, set Set) bool {
		var yes [MaxNodes]bool
		for _, node := range set.Nodes() {
			yes[node] = true
		}
		return n.wins(&yes)
	}
	var first, second []Set
	for set := range Set(1) << nodes {
		if wins(a, set) {
			first = append(first, set)
		}
		if wins(b, set) {
			second = append(second, set)
		}
	}
	for _, x := range first {
		for _, y := range second {
			if x&y == 0 {
				return false
			}
		}
	}
	return true
}

// memberships calls f once for each way to assign nodes to sets. Of the four sets, it fills only those whose indices
// are given. The first two arguments limit the number of nodes and the size of a set. Distributions that differ only in
// the order of the nodes are omitted.
func memberships(nodes, most int, sets []int, f func(sets [4]Set, nodes int)) {
	var of [4]Set
	var add func(node, least int)
	add = func(node, least int) {
		f(of, node)
		if node == nodes {
			return
		}
		for in := least; in < 1<<len(sets); in++ {
			before := of
			fits := true
			for bit, i := range sets {
				if in&(1<<bit) != 0 {
					of[i] = of[i].With(node)
					fits = fits && of[i].Len() <= most
				}
			}
			if fits {
				add(node+1, in)
			}
			of = before
		}
	}
	add(0, 1)
}

func wantExclude(t *testing.T, a, b Rule, first, second naive, nodes int) bool {
	t.Helper()
	want := overlap(first, second, nodes)
	if got := Exclude(a, b); got != want {
		t.Fatalf("Exclude(%v, %v) = %v, want %v", first.halves, second.halves, got, want)
	}
	if got := Exclude(b, a); got != want {
		t.Fatalf("Exclude(%v, %v) = %v, want %v", second.halves, first.halves, got, want)
	}
	return want
}

func TestExcludeAgainstNaive(t *testing.T) {
	var excluding, all int
	count := func(excludes bool) {
		all++
		if excludes {
			excluding++
		}
	}
	// Compare two majorities of up to 5 nodes each.
	memberships(10, 5, []int{0, 2}, func(s [4]Set, nodes int) {
		count(wantExclude(t, Majority(s[0]), Majority(s[2]), newNaive(s[0]), newNaive(s[2]), nodes))
	})
	// Compare a joint rule of two majorities with a plain majority, each of up to 5 nodes.
	memberships(8, 5, []int{0, 1, 2}, func(s [4]Set, nodes int) {
		count(wantExclude(t, Joint(s[0], s[1]), Majority(s[2]), newNaive(s[0], s[1]), newNaive(s[2]), nodes))
	})
	// Compare two joint rules of majorities of up to 5 nodes each.
	memberships(6, 5, []int{0, 1, 2, 3}, func(s [4]Set, nodes int) {
		a, b := Joint(s[0], s[1]), Joint(s[2], s[3])
		count(wantExclude(t, a, b, newNaive(s[0], s[1]), newNaive(s[2], s[3]), nodes))
	})
	if excluding == 0 || excluding == all {
		t.Errorf("of %d pairs of rules, %d exclude each other, want some but not all", all, excluding)
	}
	t.Logf("of %d pairs of rules, %d exclude each other", all, excluding)
}

// This test compares random joint rules of up to 9 nodes.
func TestExcludeAgainstNaiveAtRandom(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		set := func() Set { return Set(r.Uint64()) & First(9) }
		a, b, c, d := set(), set(), set(), set()
		wantExclude(t, Joint(a, b), Joint(c, d), newNaive(a, b), newNaive(c, d), 9)
	}
}

// A service moves from one node to three and then to five. Clients that are one step apart in this move must not be
// able to hold the same lock at the same time.
func TestExcludeAlongAnUpgrade(t *testing.T) {
	one, three, five := First(1), First(3), First(5)
	steps := []Rule{Majority(one), Joint(one, three), Majority(three), Joint(three, five), Majority(five)}
	for i, a := range steps {
		for j, b := range steps {
			// The two joint rules are not consecutive steps, but also exclude each other, because both need two of the
			// first three nodes.
			want := i-j <= 1 && j-i <= 1 || i%2 == 1 && j%2 == 1
			if got := Exclude(a, b); got != want {
				t.Errorf("steps %d and %d: Exclude = %v, want %v", i, j, got, want)
			}
		}
	}
}

// Exclude is fast even for large random rules.
func TestExcludeIsFast(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for range 100 {
			Exclude(Joint(Set(r.Uint64()), Set(r.Uint64())), Joint(Set(r.Uint64()), Set(r.Uint64())))
		}
	}()
	select {
	case <-ended:
	case <-time.After(time.Minute): // a naive implementation would take centuries
		t.Fatal("100 calls took over a minute")
	}
}
