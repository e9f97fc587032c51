package quorum

// Exclude reports whether every quorum of one rule shares a node with every quorum of the other. If so, two clients
// that each use one of the rules can never hold the same lock at the same time.
//
// Exclude is fast for realistic configurations. In the worst case, two [Joint] rules with 64 nodes, it tries a few
// million ways to divide the nodes between the two clients.
func Exclude(a, b Rule) bool {
	s := split{of: [4]Set{a.halves[0], a.halves[1], b.halves[0], b.halves[1]}}
	for i, half := range s.of {
		s.need[i] = half.Len()/2 + 1
	}
	// Search for a counterexample: one quorum for each rule, with no node in common. A quorum stays a quorum when nodes
	// are added to it, so the search can give every node to one of the two rules and leave none unused.
	s.divide()
	return !s.canWin(0)
}

// A split is an attempt to divide the nodes between two rules, called sides, so that both have a quorum. Each side has
// two sets of nodes, and needs a majority of each set.
type split struct {
	of    [4]Set // the sets of nodes: first the two sets of one side, then the two sets of the other side
	need  [4]int // for each set, how many nodes its side still needs
	kinds []kind // the nodes that both sides could use, and that neither side has received yet
}

// A kind is a group of nodes that are interchangeable, because they belong to exactly the same sets in split.of.
type kind struct {
	in    [4]bool
	count int
}

// divide gives each side the nodes that only this side can use, and groups the other nodes by kind.
func (s *split) divide() {
	for _, node := range (s.of[0] | s.of[1] | s.of[2] | s.of[3]).Nodes() {
		k := kind{count: 1}
		for i, set := range s.of {
			k.in[i] = set.Has(node)
		}
		if first, second := k.in[0] || k.in[1], k.in[2] || k.in[3]; !first || !second {
			s.give(k, 0, 4, 1)
			continue
		}
		known := false
		for i := range s.kinds {
			if s.kinds[i].in == k.in {
				s.kinds[i].count++
				known = true
			}
		}
		if !known {
			s.kinds = append(s.kinds, k)
		}
	}
}

// give assigns n nodes of kind k to the side whose sets are s.of[from:to]. Each of these sets that contains such nodes
// then needs n fewer.
func (s *split) give(k kind, from, to, n int) {
	for i := from; i < to; i++ {
		if k.in[i] {
			s.need[i] -= n
		}
	}
}

// canWin reports whether the nodes in s.kinds[from:] can be split so that both sides have a quorum.
func (s *split) canWin(from int) bool {
	enough := true
	for i, need := range s.need {
		left := 0
		for _, k := range s.kinds[from:] {
			if k.in[i] {
				left += k.count
			}
		}
		if need > left {
			return false
		}
		enough = enough && need <= 0
	}
	if enough {
		return true
	}
	k := s.kinds[from] // the index is valid: the checks above have returned if no nodes are left
	for n := range k.count + 1 {
		before := s.need
		s.give(k, 0, 2, n)
		s.give(k, 2, 4, k.count-n)
		if s.canWin(from + 1) {
			return true
		}
		s.need = before
	}
	return false
}
