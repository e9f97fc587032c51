package quorum

import (
	"slices"
	"testing"
)

var names = []string{"a", "b", "c"}

func index(name string) (int, bool) {
	i := slices.Index(names, name)
	return i, i >= 0
}

func TestTextIsParsed(t *testing.T) {
	for text, rule := range map[string]Rule{
		"majority(a)":                          Majority(0b001),
		"majority(a,c)":                        Majority(0b101),
		"joint(majority(b),majority(a,b,c))":   Joint(0b010, 0b111),
		"joint(majority(a,b,c),majority(b))":   Joint(0b111, 0b010),
		"joint(majority(a,c),majority(b))":     Joint(0b101, 0b010),
		"joint(majority(a,b),majority(a,c))":   Joint(0b011, 0b101),
		"joint(majority(a,b,c),majority(a,b))": Joint(0b111, 0b011),
	} {
		if got := rule.Text(names); got != text {
			t.Errorf("Text() = %q, want %q", got, text)
		}
		if got, ok := Parse(text, index); !ok || got != rule {
			t.Errorf("Parse(%q) = %v, %v, want %v", text, got, ok, rule)
		}
	}
}

func TestParseRejectsInvalidRules(t *testing.T) {
	for _, text := range []string{
		"", "x", "majority", "majority()", "majority(", "majority(a", "majority(a,a)", "majority(a,)", "majority(d)", "majority((a))",
		"minority(a)", "majority(a),majority(b)", "joint()", "joint(majority(a))", "joint(majority(a),x)", "joint(majority(a),majority(b),majority(c))",
	} {
		if rule, ok := Parse(text, index); ok {
			t.Errorf("Parse(%q) = %v, true, want false", text, rule)
		}
	}
}

func TestRuleAsString(t *testing.T) {
	if got, want := Joint(0b1, First(12)).String(), "joint(majority(#0),majority(#0,#1,#10,#11,#2,#3,#4,#5,#6,#7,#8,#9))"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
