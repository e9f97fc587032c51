package status

import (
	"regexp"

	"github.com/redlatch/redlatch/internal/owner"
)

// oldValue matches the values that the command of release 0.1.0 writes: the host, the process ID and 26 random
// characters. The host must be printable, because the value comes from another client.
var oldValue = regexp.MustCompile(`^([^/\pC]*)/(\d+)/([A-Z2-7]{8})[A-Z2-7]{18}$`)

// Describe is like [owner.Describe], but also names a holder that runs the command of release 0.1.0.
func Describe(value string) string {
	if oldValue.MatchString(value) {
		return oldValue.ReplaceAllString(value, "$1, process $2 ($3...)")
	}
	return owner.Describe(value)
}

// NamesHolder reports whether the value of a key names the holder of a lock.
func NamesHolder(value string) bool { return owner.Name(value) != "" || oldValue.MatchString(value) }
