// Package machine provides the current time and random numbers to a lock. The simulator replaces both of them.
package machine

import (
	"math/rand/v2"
	"time"

	"github.com/redlatch/redlatch/internal/owner"
)

// A Machine provides the current time and random numbers. It is safe for concurrent use.
type Machine interface {
	// Now returns the current time, like time.Now. The result has a monotonic reading and a wall clock reading.
	Now() time.Time

	// Left returns the time that is left until the monotonic clock or the wall clock reaches t. The result is 0 or less
	// if one of them has already reached t.
	Left(t time.Time) time.Duration

	// N returns a random duration that is at least 0 and less than n. The argument n must be greater than 0.
	N(n time.Duration) time.Duration

	// Bytes returns the random bytes for the value of a lock, which no other client can guess.
	Bytes() owner.Bytes
}

// Real is the machine that the program runs on.
type Real struct{}

var _ Machine = Real{}

// Now implements Machine.
func (Real) Now() time.Time { return time.Now() }

// Left implements Machine.
func (Real) Left(t time.Time) time.Duration {
	now := time.Now()
	return min(t.Sub(now), t.Round(0).Sub(now.Round(0)))
}

// N implements Machine.
func (Real) N(n time.Duration) time.Duration { return rand.N(n) }

// Bytes implements Machine.
func (Real) Bytes() owner.Bytes { return owner.NewBytes() }
