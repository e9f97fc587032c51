package survey

import (
	"iter"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A Scan contains the entries of one node, by key.
type Scan = map[string]protocol.Entry

// Scanned reports whether a quorum of the nodes has finished its scan.
func Scanned(rule quorum.Rule, scans []Reply[Scan]) bool {
	return Agree(rule, scans, func(Scan) bool { return true })
}

// Settled reports whether the finished scans decide the state of each lock.
func Settled(rule quorum.Rule, scans []Reply[Scan]) bool {
	if !Scanned(rule, scans) {
		return false
	}
	for _, lock := range Locks(rule, scans) {
		if !lock.Settled() {
			return false
		}
	}
	return true
}

// Locks yields the key and the state of each lock that a node has reported, unless the lock is free. It leaves out
// helper keys.
func Locks(rule quorum.Rule, scans []Reply[Scan]) iter.Seq2[string, Lock] {
	return func(yield func(string, Lock) bool) {
		entries := make([]Reply[protocol.Entry], len(scans))
		for i, s := range scans {
			for key := range s.Value {
				merged := slices.ContainsFunc(scans[:i], func(earlier Reply[Scan]) bool { return earlier.Value[key].Held })
				if merged || IsHelperKey(key) {
					continue
				}
				for j, s := range scans {
					entries[j] = Reply[protocol.Entry]{Value: s.Value[key], Err: s.Err}
				}
				if lock := Judge(rule, entries); lock.Verdict != Free && !yield(key, lock) {
					return
				}
			}
		}
	}
}

// IsHelperKey reports whether a string key is a helper key of any release.
func IsHelperKey(key string) bool { return protocol.IsHelperKey(key) || isOldHelperKey(key) }

// isOldHelperKey reports whether key is a token counter of release 0.1.0. Its other helper keys are not strings.
func isOldHelperKey(key string) bool {
	name, found := strings.CutSuffix(key, ":redlatch-fence")
	return found && strings.Contains(name, "}")
}
