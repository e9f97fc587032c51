// Package config contains the error and the limits of a configuration, for the packages that cannot import redlatch.
package config

import (
	"errors"
	"time"
)

// Err is redlatch.ErrConfig.
var Err = errors.New("redlatch: bad configuration")

// MaxText is the greatest length of a name or an owner, in bytes. Each request contains both, so with a far longer text, a
// healthy server would seem too slow.
const MaxText = 1 << 20

// MaxAfterJob is for how long Once retains the key after a job, unless its duration is shorter.
const MaxAfterJob = 10 * time.Second
