package checkup

import (
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/check"
)

// A version is the major and the minor number of a server's version.
type version [2]int

// version is a step of the check that adds a finding if the server is older than the supported versions.
func (f *finder) version(n *nodeResult) {
	oldest := map[string]version{"redis": {6, 0}, "valkey": {8, 1}} // the oldest supported version of each server
	if needs := oldest[n.Server]; n.before(needs) {
		f.add(check.SeverityWarning, n.Node, "redlatch is not tested with %s %s: upgrade to version %d.%d or later", n.Server, n.Version, needs[0], needs[1])
	}
}

// before reports whether the server is known to be older than v.
func (n *nodeResult) before(v version) bool {
	var has version
	_, err := fmt.Sscanf(n.Version, "%d.%d", &has[0], &has[1])
	return err == nil && slices.Compare(has[:], v[:]) < 0
}
