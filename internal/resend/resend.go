// Package resend decides when to suspect that a client library has sent an acquire twice without reporting it.
package resend

import "time"

// shortTimeout is about the shortest read timeout that programs give their clients.
const shortTimeout = 200 * time.Millisecond

// Suspected reports whether an acquire from the given time may have found its own key. If the value is reused, a false
// suspicion can release the key of another holder, so the acquire must have taken long enough for a timeout.
func Suspected(reused bool, start time.Time) bool { return !reused || time.Since(start) >= shortTimeout }
