package goredis

// Unmark does nothing, because the commands of a wrapper have no mark.
//
// Deprecated: Only the module pool/goredis of release 0.3.0 calls it.
func Unmark([]any) {}
