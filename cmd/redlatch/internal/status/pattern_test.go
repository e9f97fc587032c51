package status

import (
	"slices"
	"strings"
	"testing"
)

func TestFilters(t *testing.T) {
	names := []string{"a", "a.b", "a/b", "a\nb", "aöb", "axb", "a*b", "a[x]b", "a[z-a]", `a\b`, "\xffb"}
	for text, want := range map[string][]string{
		"":         names,
		"*":        names,
		"a.":       {"a.b"},
		"a?b":      {"a.b", "a/b", "a\nb", "aöb", "axb", "a*b", `a\b`},
		"*.b":      {"a.b"},
		"a[x]b":    {"axb", "a[x]b"},
		"a[!.-x]b": {"a\nb", "aöb", "a*b"},
		`a[\]b`:    {`a\b`},
		"a[z-a]":   {"a[z-a]"},
		"a[":       {"a[x]b", "a[z-a]"},
		"\xff*":    {"\xffb"},
		"b*":       nil,
	} {
		filter := PrefixOrPattern(text)
		got := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return !strings.HasPrefix(name, filter.prefix) || !filter.match(name)
		})
		if !slices.Equal(got, want) {
			t.Errorf("%q selects %q, want %q", text, got, want)
		}
	}
}
