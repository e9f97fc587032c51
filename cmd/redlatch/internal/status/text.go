package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/protocol"
)

// maxShown is the maximum number of readers, and of waiting clients, that String lists.
const maxShown = 5

// String describes the state of the lock in several lines. The lines name the holder and the waiting clients. If there
// are several servers, the lines also contain the answer of each server.
func (l Lock) String() string {
	var b strings.Builder
	switch name := display.Text(l.Name); {
	case l.Verdict == Held && l.Held != nil:
		fmt.Fprintf(&b, "%s: %s, %v, acquired %s ago%s\n", name, l.HeldBy(), l.TTL, wording.Duration(l.Age.Duration()), l.startText())
	case l.Verdict == Held:
		fmt.Fprintf(&b, "%s: %s, %v\n", name, l.HeldBy(), l.TTL)
	case l.Permits > 0:
		fmt.Fprintf(&b, "%s: permit 0 is free, but other permits are held: use redlatch list\n", name)
	case l.looksLikePattern():
		b.WriteString(l.patternText())
	case l.Verdict == Free:
		fmt.Fprintf(&b, "%s: free\n", name)
	case l.Verdict == Undecided:
		fmt.Fprintf(&b, "%s: no client has a majority\n", name)
	default:
		fmt.Fprintf(&b, "%s: unknown, because too few servers have answered\n", name)
	}
	width := 0
	for _, n := range l.Nodes {
		width = max(width, len(n.Server))
	}
	for _, n := range l.Nodes {
		if len(l.Nodes) > 1 && !l.looksLikePattern() || n.Error != "" {
			fmt.Fprintf(&b, "  %-*s  %s\n", width, n.Server, n.answer())
		}
	}
	b.WriteString(l.readerLines())
	for i, w := range l.Queue[:min(len(l.Queue), maxShown)] {
		mode := ""
		if w.Shared {
			mode = " as a reader"
		}
		fmt.Fprintf(&b, "  %d. waiting for %s%s: %s\n", i+1, wording.Duration(time.Duration(w.Waited)*time.Millisecond), mode, Describe(w.Owner))
	}
	if more := l.Waiting - maxShown; more > 0 {
		fmt.Fprintf(&b, "  and %d more\n", more)
	}
	return b.String()
}

// answer returns the answer of a server as text.
func (n Node) answer() string {
	switch {
	case n.Error != "":
		return "error: " + n.Error
	case !n.Held:
		return "free"
	}
	return fmt.Sprintf("%s, %v", heldBy(n.Owner, n.Readers), n.TTL)
}

const retainedAfter = "retained after the work of "

// HeldBy describes the holder of the lock, such as "held by web-1, process 42 (Pf2iQm3k...)" or "held by 3 readers". If
// the work is done but WithMinHold keeps the lock taken, the text names the last holder, as in "retained after the work
// of web-1, process 42 (Pf2iQm3k...)".
func (l Lock) HeldBy() string { return heldBy(l.Owner, l.Readers) }

// DiscreetlyHeldBy is like HeldBy, for a user who has not asked for the value. It shows no part of a value without the sign
// of redlatch, which might be a secret.
func (l Lock) DiscreetlyHeldBy() string {
	switch {
	case hasSign(l.Owner):
		return l.HeldBy()
	case l.Retained:
		return retainedAfter + "another client"
	}
	return "held by another client"
}

// heldBy implements [Lock.HeldBy] for the value of a key.
func heldBy(value string, readers int) string {
	if value == protocol.ReadersMarker {
		return "held by " + readersText(readers)
	}
	if isRetained(value) {
		return retainedAfter + Describe(value)
	}
	return "held by " + Describe(value)
}
