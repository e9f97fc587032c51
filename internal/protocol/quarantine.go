package protocol

import (
	"errors"
	"strings"
	"time"
)

// QuarantineLeft returns the time until the restart guard allows new locks, as of the reply that err
// reports. It returns 0 unless err is or wraps an error of [Quarantined].
func QuarantineLeft(err error) time.Duration {
	var left quarantineLeft
	errors.As(err, &left)
	return time.Duration(left)
}

// guardRefusal returns a [Quarantined] error if reply is the refusal of guard.lua, and nil otherwise. It is only for the
// replies of scripts that acquire or inspect. Other scripts can return the value of a key, which can be any string.
func guardRefusal(reply any) error {
	text, _ := reply.(string)
	if !strings.HasPrefix(text, "QUARANTINE ") {
		return nil
	}
	return quarantined(&ServerError{Message: text})
}
