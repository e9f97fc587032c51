package soak

import (
	"time"

	"golang.org/x/sys/unix"
)

// Clock returns the time of the monotonic clock, which all processes of a machine share.
func Clock() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		panic(err) // every supported system has this clock
	}
	return time.Duration(now.Nano())
}

// onClock converts the expiry of a lock to a time of Clock. The monotonic clock and the wall clock can give different
// results. onClock returns the earlier result, because the holder must stop at the earlier time.
func onClock(until time.Time) time.Duration {
	// Read Clock first, and the wall clock afterwards. If the process is stopped between these calls, the result is too
	// early. A result that is too late could make Check report an overlap that never happened.
	at := Clock()
	now := time.Now()
	return at + min(until.Sub(now), until.Round(0).Sub(now.Round(0)))
}
