package restart

import (
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// This file remembers which servers have room, so that few tries have to read a server's memory.

// readingLasts is how long a server counts as having room. After that, each try reads the memory until one has found room.
// A try that relied on the reading of a concurrent one could be granted by a server that has been full for hours.
const readingLasts = 3 * time.Second

// A reading is what a try has found out about the memory of a server. The zero value is outdated.
type reading struct {
	ends time.Time
	full bool // the server would evict locks first, so each try must see its first eviction
}

// hasRoom reports whether a try need not read the memory.
func (r *reading) hasRoom(now time.Time) bool { return !r.full && now.Before(r.ends) }

// record keeps the result of a try that was sent at the given time, unless a later try has overtaken it.
func (r *reading) record(full bool, sent time.Time) {
	if ends := sent.Add(readingLasts); !ends.Before(r.ends) {
		*r = reading{ends, full}
	}
}

// readsMemory reports whether the server of s has read its memory.
func (s *Sighting) readsMemory() bool {
	if s.Look == protocol.AnyServer {
		return true
	}
	return strings.Contains(s.Look, protocol.MemoryUnknown) && strings.Contains(s.Look, " "+s.Server+"="+protocol.MemoryUnknown)
}

// GuardedHasRoom reports whether a guarded try need not read the server's memory. Guarded tries do not look, but a client has
// only one master for them.
func (w *Watch) GuardedHasRoom(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.guarded.hasRoom(now)
}

// RecordGuardedMemory records the result of a guarded try that was sent at the given time, and has read the server's memory.
func (w *Watch) RecordGuardedMemory(full bool, sent time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.guarded.record(full, sent)
}
