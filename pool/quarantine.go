package pool

import (
	"errors"
	"time"
)

// QuarantineLeft returns the time until the restart guard allows new locks, as of the reply that err
// reports. It returns 0 unless err is or wraps an error of [Quarantined].
func QuarantineLeft(err error) time.Duration {
	var left quarantineLeft
	errors.As(err, &left)
	return time.Duration(left)
}
