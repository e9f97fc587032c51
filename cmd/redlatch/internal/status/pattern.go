package status

import (
	"regexp"
	"strings"
)

// A Filter selects locks by name.
type Filter struct {
	prefix string // all selected names begin with this text
	match  func(name string) bool
}

// wildcard matches *, ?, and a set of characters such as [a-f] or [^0].
var wildcard = regexp.MustCompile(`[*?]|\[[^\]]+\]`)

// IsPattern reports whether text contains a wildcard of a shell or of the Redis command KEYS.
func IsPattern(text string) bool { return wildcard.MatchString(text) }

// Pattern selects the names that match a pattern. All characters except the wildcards stand for themselves.
func Pattern(pattern string) Filter {
	at := wildcard.FindStringIndex(pattern)
	if at == nil {
		return Filter{pattern, func(name string) bool { return name == pattern }}
	}
	prefix, rest := pattern[:at[0]], strings.ToValidUTF8(pattern[at[0]:], "\ufffd")
	expression, end := "", 0
	for _, at := range wildcard.FindAllStringIndex(rest, -1) {
		expression += regexp.QuoteMeta(rest[end:at[0]]) + expressionOf(rest[at[0]:at[1]])
		end = at[1]
	}
	matcher, err := regexp.Compile(`(?s)^` + expression + regexp.QuoteMeta(rest[end:]) + `$`)
	return Filter{prefix, func(name string) bool { // only an enormous pattern causes an error
		rest, found := strings.CutPrefix(name, prefix)
		return found && err == nil && matcher.MatchString(rest)
	}}
}

// expressionOf converts a wildcard into a regular expression. An invalid set, such as [z-a], stands for itself.
func expressionOf(wildcard string) string {
	switch wildcard {
	case "*":
		return ".*"
	case "?":
		return "."
	}
	set := strings.NewReplacer(`\`, `\\`, `[`, `\[`).Replace(wildcard[1 : len(wildcard)-1])
	if others, negated := strings.CutPrefix(set, "!"); negated {
		set = "^" + others
	}
	if _, err := regexp.Compile("[" + set + "]"); err != nil {
		return regexp.QuoteMeta(wildcard)
	}
	return "[" + set + "]"
}

// PrefixOrPattern selects the names that begin with text, and those that match it as a [Pattern].
func PrefixOrPattern(text string) Filter {
	pattern := Pattern(text)
	return Filter{pattern.prefix, func(name string) bool { return strings.HasPrefix(name, text) || pattern.match(name) }}
}
