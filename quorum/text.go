package quorum

import (
	"slices"
	"strconv"
	"strings"
)

// String formats the rule, and identifies each node by its index: "majority(#0,#1,#2)".
func (r Rule) String() string { return r.Text(indices[:]) }

// indices contains the names that String uses for the nodes.
var indices = func() (names [MaxNodes]string) {
	for i := range names {
		names[i] = "#" + strconv.Itoa(i)
	}
	return names
}()

// Text formats the rule, and identifies each node by its name: "majority(a,b,c)" or
// "joint(majority(a),majority(a,b,c))". The name of node i is names[i].
func (r Rule) Text(names []string) string {
	first := majorityText(r.halves[0], names)
	if r.Plain() {
		return first
	}
	return "joint(" + first + "," + majorityText(r.halves[1], names) + ")"
}

func majorityText(nodes Set, names []string) string {
	var of []string
	for _, i := range nodes.Nodes() {
		of = append(of, names[i])
	}
	slices.Sort(of)
	return "majority(" + strings.Join(of, ",") + ")"
}

// Parse is the inverse of [Rule.Text]. The callback maps a node's name to its index, and returns false if the name is
// not valid. Parse returns false if text is not a rule.
func Parse(text string, index func(name string) (int, bool)) (Rule, bool) {
	if inner, ok := within(text, "joint"); ok {
		first, second, ok := strings.Cut(inner, "),")
		a, ok1 := parseMajority(first+")", index)
		b, ok2 := parseMajority(second, index)
		return Joint(a, b), ok && ok1 && ok2
	}
	nodes, ok := parseMajority(text, index)
	return Majority(nodes), ok
}

func parseMajority(text string, index func(name string) (int, bool)) (Set, bool) {
	inner, ok := within(text, "majority")
	if !ok {
		return 0, false
	}
	var set Set
	for name := range strings.SplitSeq(inner, ",") {
		i, ok := index(name)
		if !ok || set.Has(i) || name == "" || strings.ContainsAny(name, "() ") {
			return 0, false
		}
		set = set.With(i)
	}
	return set, true
}

// within returns the text between the parentheses of word(...).
func within(text, word string) (string, bool) {
	inner, ok1 := strings.CutPrefix(text, word+"(")
	inner, ok2 := strings.CutSuffix(inner, ")")
	return inner, ok1 && ok2
}
