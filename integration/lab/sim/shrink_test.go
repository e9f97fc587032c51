package sim

import (
	"maps"
	"strings"
	"testing"
)

func TestParts(t *testing.T) {
	for _, text := range []string{"", "0", "0-3", "2,4-5,9"} {
		parts, err := parseParts(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := formatParts(parts, 10); got != text {
			t.Errorf("parse and format %q: got %q, want the same text", text, got)
		}
	}
	for _, text := range []string{"a", "1-", "-1", "1-b"} {
		if parts, err := parseParts(text); err == nil {
			t.Errorf("parse %q: got %v, want an error", text, parts)
		}
	}
}

// brokenScenario returns a scenario that breaks a rule. The clocks of its servers run three times too fast, but are not
// marked as faulty, so the judge reports the resulting violation.
func brokenScenario(t *testing.T) *scenario {
	for seed := uint64(1); seed < 100; seed++ {
		s := generate(seed)
		for i := range s.nodes {
			s.nodes[i].rate *= 3
		}
		if rule, _ := firstViolation(t, s); rule == ruleExclusion {
			return s
		}
	}
	t.Fatal("no scenario breaks the rule, although the clocks are wrong")
	return nil
}

// After shrinking, the scenario must still break the same rule. Removing any one of the remaining parts must make the
// violation disappear.
func TestShrink(t *testing.T) {
	s := brokenScenario(t)
	drop := shrink(t, s)
	if rule, _ := firstViolation(t, s.without(drop)); rule != ruleExclusion {
		t.Fatalf("without the parts %v, the scenario breaks the rule %q, want %q", formatParts(drop, s.parts), rule, ruleExclusion)
	}
	for p := range s.parts {
		if drop[p] {
			continue
		}
		more := maps.Clone(drop)
		more[p] = true
		if rule, _ := firstViolation(t, s.without(more)); rule == ruleExclusion {
			t.Errorf("shrink kept part %d, but the scenario also breaks the rule without this part", p)
		}
	}
}

// The report on a failure must contain the broken rule, and the events that lead to the failure.
func TestExplain(t *testing.T) {
	s := brokenScenario(t)
	var b strings.Builder
	explain(t, &b, s.without(shrink(t, s)))
	for _, want := range []string{ruleExclusion, "client 0", "node 0", "acquire", "VIOLATION"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, b.String())
		}
	}
}
