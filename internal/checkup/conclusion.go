package checkup

import (
	"fmt"
	"strings"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/quorum"
)

// lacking returns the nodes that do not support a feature, and the nodes for which support is unknown. The callback
// selects the feature from a node's report.
func lacking(nodes []nodeResult, of func(n *nodeResult) check.Ability) (no, unknown quorum.Set) {
	for i := range nodes {
		switch n := &nodes[i]; {
		case n.Error != "" || of(n).State == check.AbilityNo:
			no = no.With(i)
		case of(n).State == check.AbilityUnknown:
			unknown = unknown.With(i)
		}
	}
	return no, unknown
}

// vote reports whether node n can currently grant the locks of n.targets[target]. The node needs to support fencing
// tokens or the restart guard only if the locks use them.
func (s *Setup) vote(n *nodeResult, target int) check.Ability {
	a := n.targets[target].lock
	if s.Fence {
		a = worse(a, n.targets[target].fences)
	}
	if s.Guard > 0 {
		a = worse(a, n.guarded(target))
	}
	return a
}

// conclusion returns a sentence that says whether clients can acquire the locks, and which server failures are
// tolerated.
func conclusion(r *result, s *Setup, targets []target) string {
	votes := func(down quorum.Set) string {
		return fmt.Sprintf("%d of %d servers can vote", len(r.nodes)-down.Len(), len(r.nodes))
	}
	var down quorum.Set // the nodes that might not grant a lock, for the target that has the most such nodes
	known := true
	for i, t := range targets {
		no, unknown := lacking(r.nodes, func(n *nodeResult) check.Ability { return s.vote(n, i) })
		if s.Rule.Judge(quorum.Votes{No: no}) == quorum.Lost {
			return fmt.Sprintf("Clients cannot acquire %s: %s, which is not a quorum.", t, votes(no))
		}
		known = known && s.Rule.Judge(quorum.Votes{No: no | unknown}) != quorum.Lost
		if (no | unknown).Len() > down.Len() {
			down = no | unknown
		}
	}
	if !known {
		return "It is not known whether clients can acquire locks: see the warnings."
	}
	var needed []int
	for i := range r.nodes {
		if !down.Has(i) && s.Rule.Judge(quorum.Votes{No: down.With(i)}) == quorum.Lost {
			needed = append(needed, i)
		}
	}
	tolerance := "any one of them may fail"
	switch {
	case len(r.nodes) == 1:
		tolerance = "if it fails, clients cannot acquire locks"
	case len(needed) == len(r.nodes)-down.Len():
		tolerance = "if one of them fails, clients cannot acquire locks"
	case len(needed) > 0:
		tolerance = "if " + strings.Join(strings.Fields(display.Nodes(needed)), " or ") + " fails, clients cannot acquire locks; any other server may fail"
	}
	caveat := ""
	if r.Err() != nil {
		caveat = ", but see the errors"
	}
	return fmt.Sprintf("Clients can acquire locks%s: %s; %s.", caveat, votes(down), tolerance)
}
