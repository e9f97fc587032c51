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

// onClock converts the time at which a lock expires to the time scale of Clock. The monotonic clock and the wall clock
// can disagree about how much time is left. onClock uses the shorter time, because the holder must stop as soon as
// either clock says that the lock has expired.
func onClock(until time.Time) time.Duration {
	// Call Clock before time.Now. If the process is suspended between the two calls, the computed expiry is then too
	// early, which is harmless. In the opposite order it would be too late, and Check could wrongly report two holders.
	at := Clock()
	now := time.Now()
	return at + min(until.Sub(now), until.Round(0).Sub(now.Round(0)))
}
