package checkup

import (
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/redlatch/redlatch/internal/display"
)

// A target is a lock to check, or all locks whose names begin with a prefix.
type target struct {
	text    string // "nightly-report", "app:*"
	prefix  bool
	unnamed bool // no name was passed to the check

	// name is the name of the lock that the check tests. For a prefix, it is a name that no client uses.
	name string

	// otherSlots contains further names, which belong to different servers of a Redis Cluster. Testing them reveals
	// whether the client can reach only one of these servers.
	otherSlots []string
}

// String describes the target, for use in a sentence.
func (t target) String() string {
	switch {
	case t.unnamed:
		return "locks"
	case t.prefix:
		return fmt.Sprintf("locks named %s", display.Quoted(t.text))
	}
	return fmt.Sprintf("the lock %s", display.Quoted(t.text))
}

// targets returns a target for each name, or one target for all locks if there is no name.
func targets(names []string) []target {
	if len(names) == 0 {
		t := targetOf("*")
		t.unnamed = true
		return []target{t}
	}
	all := make([]target, len(names))
	for i, name := range names {
		all[i] = targetOf(name)
	}
	return all
}

// Each character of this string is a hash tag that maps to a different eighth of a Redis Cluster's slots.
const tags = "3b2c1d0a"

func targetOf(text string) target {
	start, prefix := strings.CutSuffix(text, "*")
	t := target{text: text, prefix: prefix, name: text}
	unused := "redlatch-check-" + strings.ToLower(rand.Text()[:12])
	if prefix {
		t.name = start + unused
		if _, tag, open := strings.Cut(start, "{"); open && !strings.Contains(tag, "}") { // as in "customer:{*"
			t.name += "}"
		}
	} else {
		// The names in otherSlots begin with the lock's name. The client might have no permission to use these longer
		// names, so tryLock ignores permission errors for them.
		start += ":"
	}
	for _, tag := range tags {
		t.otherSlots = append(t.otherSlots, start+"{"+string(tag)+"}"+unused)
	}
	return t
}
