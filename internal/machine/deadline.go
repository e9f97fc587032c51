package machine

import "time"

// A Deadline is a point in time that is checked on both the monotonic clock and the wall clock. The deadline has passed
// as soon as either clock reaches it. One clock alone is not reliable. The monotonic clock stands still while the
// machine is suspended, and the wall clock can be set back. The zero Deadline has already passed.
type Deadline struct {
	mono time.Time // with a monotonic reading
	wall time.Time // without a monotonic reading
}

// NewDeadline returns the deadline at the time t. The time t must have a monotonic reading.
func NewDeadline(t time.Time) Deadline { return Deadline{mono: t, wall: t.Round(0)} }

// Time returns the deadline as a time.Time with a monotonic reading.
func (d Deadline) Time() time.Time { return d.mono }

// IsZero reports whether d is the zero value.
func (d Deadline) IsZero() bool { return d.mono.IsZero() }

// Before returns a deadline that is earlier than d by the given duration.
func (d Deadline) Before(by time.Duration) Deadline {
	return Deadline{mono: d.mono.Add(-by), wall: d.wall.Add(-by)}
}

// Left returns the duration from the given time until either clock reaches the deadline.
func (d Deadline) Left(now time.Time) time.Duration {
	return min(d.mono.Sub(now), d.wall.Sub(now.Round(0)))
}

// Passed reports whether the deadline has passed at the given time.
func (d Deadline) Passed(now time.Time) bool {
	return !now.Before(d.mono) || !now.Round(0).Before(d.wall)
}
