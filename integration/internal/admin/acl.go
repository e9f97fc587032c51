package admin

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/servers"
)

// SetUser sends ACL SETUSER to s. On Redis 6.0, where every user may use every channel, it omits the rules for channels.
func SetUser(t testing.TB, s *servers.Server, user string, rules ...any) {
	t.Helper()
	rules = slices.DeleteFunc(slices.Clone(rules), func(rule any) bool {
		return s.Redis60() && (rule == "resetchannels" || strings.HasPrefix(rule.(string), "&"))
	})
	Do(t, s, "ACL", append([]any{"SETUSER", user}, rules...)...)
}

// Enforces reports whether s can deny everything that the rules deny.
func Enforces(s *servers.Server, rules []any) bool {
	return !s.Redis60() || !slices.Contains(rules, "resetchannels")
}

// SetUserInGuide creates the user "locks" with all rules in docs/operating.md.
func SetUserInGuide(t *testing.T, nodes ...*servers.Server) {
	t.Helper()
	for _, s := range nodes {
		SetUser(t, s, "locks", slices.Concat(RulesInGuide(t)...)...)
	}
}

// RulesInGuide returns the two ACL rules in docs/operating.md. Each rule is returned as the words after the user
// name. Users need the second rule if they use several servers or the restart guard.
func RulesInGuide(t *testing.T) [][]any {
	text, err := os.ReadFile("../../docs/operating.md") // relative to the package of the test
	if err != nil {
		t.Fatal(err)
	}
	var rules [][]any
	for _, rule := range regexp.MustCompile("(?m)^ACL SETUSER locks (.*)$").FindAllStringSubmatch(string(text), -1) {
		var args []any
		for _, word := range strings.Fields(rule[1]) {
			args = append(args, word)
		}
		rules = append(rules, args)
	}
	if len(rules) != 2 {
		t.Fatalf("docs/operating.md has %d rules, want 2", len(rules))
	}
	return rules
}
