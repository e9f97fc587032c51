package restart

import (
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// This file remembers which servers are about to evict locks, so that few tries have to read a server's memory.

// readingLasts is how long a reading of a server's memory counts. After that, each try reads the memory until one has an answer.
// A try that relied on the reading of a concurrent one could be granted by a server that has been full for hours.
const readingLasts = 3 * time.Second

// A reading is what a try has found out about the memory of a server. The zero value is outdated.
type reading struct {
	ends   time.Time
	policy string // the policy with which the server would evict locks; empty if it grants locks
}

// verdict returns the policy of r, or [protocol.MemoryUnknown] if r is outdated.
func (r *reading) verdict(now time.Time) string {
	if !now.Before(r.ends) {
		return protocol.MemoryUnknown
	}
	return r.policy
}

// record keeps the result of a try that was sent at the given time, unless a later try has overtaken it.
func (r *reading) record(policy string, sent time.Time) {
	if ends := sent.Add(readingLasts); !ends.Before(r.ends) {
		*r = reading{ends, policy}
	}
}

// readsMemory reports whether the server of s has read its memory. A refusal alone does not show that, because the server also
// repeats the verdict that the try has sent.
func (s *Sighting) readsMemory() bool {
	if s.Look == protocol.AnyServer {
		return true
	}
	return strings.Contains(s.Look, protocol.MemoryUnknown) && strings.Contains(s.Look, " "+s.Server+"="+protocol.MemoryUnknown)
}

// GuardedMemory returns what is known about the memory of the server of the guarded locks: the policy with which it would evict
// them, "" if it grants them, or [protocol.MemoryUnknown]. Guarded tries do not look, but a client has only one master for them.
func (w *Watch) GuardedMemory(now time.Time) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.guarded.verdict(now)
}

// RecordGuardedMemory records the result of a guarded try that was sent at the given time, and has read the server's memory.
func (w *Watch) RecordGuardedMemory(policy string, sent time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.guarded.record(policy, sent)
}
