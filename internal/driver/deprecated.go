package driver

// Idle returns the result of count.
//
// Deprecated: Only the module redsync of release 0.3.0 calls it.
func (r *Recovery) Idle(count func() int) int { return count() }
