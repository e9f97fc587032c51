package status

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/protocol"
)

// maxMatches is the maximum length of Matches.Names.
const maxMatches = 10

// Matches describes the locks that a name would select if it were a pattern.
type Matches struct {
	Count int      `json:"count"`
	Names []string `json:"names"`           // the first ones
	Error string   `json:"error,omitempty"` // why the servers were not searched
}

// looksLikePattern reports whether the user might have meant other locks than l.
func (l Lock) looksLikePattern() bool { return l.Verdict == Free && IsPattern(l.Name) }

// Search sets the field Matches of each free lock whose name looks like a pattern. It scans the servers once, for at most
// the duration of [servers.Configuration.Patience].
func Search(ctx context.Context, c *servers.Configuration, locks []Lock) {
	first := slices.IndexFunc(locks, Lock.looksLikePattern)
	if first < 0 {
		return
	}
	common := Pattern(locks[first].Name).prefix
	for _, l := range locks {
		for l.looksLikePattern() && !strings.HasPrefix(Pattern(l.Name).prefix, common) {
			common = common[:len(common)-1]
		}
	}
	limited, cancel := context.WithTimeout(ctx, c.Patience())
	defer cancel()
	listing := List(limited, c, Filter{common, func(string) bool { return true }}, func(int) {})
	for i, l := range locks {
		if !l.looksLikePattern() {
			continue
		}
		m, pattern := &Matches{Names: []string{}}, Pattern(l.Name)
		for _, r := range listing.Rows {
			if pattern.match(r.Name) {
				if m.Count++; m.Count <= maxMatches {
					m.Names = append(m.Names, display.Cut(r.Name))
				}
			}
		}
		switch {
		case listing.Complete:
		case limited.Err() != nil:
			m.Error = c.Explain(protocol.NoAnswer(c.Patience())).Error()
		default:
			m.Error = c.ErrorTexts(listing.Errors)
		}
		locks[i].Matches = m
	}
}

// patternText returns the lines for a free lock whose name looks like a pattern.
func (l Lock) patternText() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: no lock has this exact name", display.Text(l.Name))
	switch m := l.Matches; {
	case m == nil:
		b.WriteString("; to search by pattern, use redlatch list\n")
	case m.Error != "":
		fmt.Fprintf(&b, ", but locks might match it as a pattern: use redlatch list\n  the search has failed: %s\n", m.Error)
	case m.Count == 0:
		b.WriteString(", and no lock matches it as a pattern\n")
	default:
		b.WriteString(", but these locks match it as a pattern (see redlatch list):\n")
		for _, name := range m.Names {
			fmt.Fprintf(&b, "  %s\n", display.Text(name))
		}
		if more := m.Count - len(m.Names); more > 0 {
			fmt.Fprintf(&b, "  and %d more\n", more)
		}
	}
	return b.String()
}
