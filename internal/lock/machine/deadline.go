package machine

import "time"

// A Deadline is a point in time that is checked on both the monotonic clock and the wall clock. The deadline has passed
// as soon as either clock reaches it. One clock alone is not reliable. The monotonic clock stands still while the
// machine is suspended, and the wall clock can be set back. The zero Deadline has already passed.
type Deadline struct {
	at time.Time // has the readings of both clocks; Round(0) leaves only that of the wall clock
}

// NewDeadline returns the deadline at the time t. The time t must have a monotonic reading.
func NewDeadline(t time.Time) Deadline { return Deadline{at: t} }

// Time returns the deadline as a time.Time with a monotonic reading.
func (d Deadline) Time() time.Time { return d.at }

// IsZero reports whether d is the zero value.
func (d Deadline) IsZero() bool { return d.at.IsZero() }

// Before returns a deadline that is earlier than d by the given duration.
func (d Deadline) Before(by time.Duration) Deadline { return Deadline{at: d.at.Add(-by)} }

// Left returns the duration from the given time until either clock reaches the deadline.
func (d Deadline) Left(now time.Time) time.Duration {
	return min(d.at.Sub(now), d.at.Sub(now.Round(0)))
}

// Passed reports whether the deadline has passed at the given time.
//
// Exclusion: either clock alone could let the validity outlast the key.
func (d Deadline) Passed(now time.Time) bool {
	return !now.Before(d.at) || !now.Round(0).Before(d.at)
}
