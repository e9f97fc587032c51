package integration

import (
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/servers"
)

// setUser sends ACL SETUSER to s. On Redis 6.0, where every user may use every channel, it omits the rules for channels.
func setUser(t testing.TB, s *servers.Server, user string, rules ...any) {
	t.Helper()
	rules = slices.DeleteFunc(slices.Clone(rules), func(rule any) bool {
		return s.Redis60() && (rule == "resetchannels" || strings.HasPrefix(rule.(string), "&"))
	})
	do(t, s, "ACL", append([]any{"SETUSER", user}, rules...)...)
}

// enforces reports whether s can deny everything that the rules deny.
func enforces(s *servers.Server, rules []any) bool {
	return !s.Redis60() || !slices.Contains(rules, "resetchannels")
}

// setUserInGuide creates the user "locks" with all rules in docs/operating.md.
func setUserInGuide(t *testing.T, nodes ...*servers.Server) {
	t.Helper()
	for _, s := range nodes {
		setUser(t, s, "locks", slices.Concat(rulesInGuide(t)...)...)
	}
}
