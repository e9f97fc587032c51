package redlatch

import "math"

// With their explicit type, and in a file after hook.go, these constants follow the current kinds in the documentation.

// Deprecated: Use the kinds of events above.
const (
	// Deprecated: Use [AcquireFailed].
	Refused EventKind = AcquireFailed
	// Deprecated: Use [NodeRecovered].
	NodeBack EventKind = NodeRecovered
	// Deprecated: Use [ConfigurationConflict].
	Foreign EventKind = ConfigurationConflict

	// HandedOver differs from the kind of every event. It occurred only with WithLocalHandover, which no longer exists.
	//
	// Deprecated: Use [Acquired], which reports every acquisition.
	HandedOver EventKind = math.MaxUint8
)
