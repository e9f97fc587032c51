package main

import (
	"errors"
	"fmt"

	"github.com/redlatch/redlatch"
)

// These exit statuses have the same meaning as in sysexits.h and in timeout(1) and env(1). If a signal ends redlatch or
// its command, the exit status is 128 plus the number of the signal.
const (
	statusFailure  = 1
	statusUsage    = 64 // EX_USAGE
	statusNoQuorum = 69 // EX_UNAVAILABLE
	statusOutput   = 74 // EX_IOERR
	statusLost     = 75 // EX_TEMPFAIL
	statusMaxHold  = 124
	statusNotRun   = 126
	statusNotFound = 127
)

// runStatuses is the part of the help and the manual of redlatch run that lists the exit statuses.
const runStatuses = `Exit status:

Redlatch returns the exit status of the command, or 128 plus the number of the
signal that has cut it short. If redlatch itself fails, the exit status is

      1    another client holds the lock, with -n or -w; but with --once, the
           job has succeeded in another run; -E changes this status
     64    invalid flags or arguments, or NAME is a key that is not a lock
     69    too few servers can grant the lock; if a retry can help, redlatch
           first retries for up to --expiry, or with --once until -w ends
     75    the lock was lost; with --once, the job was stopped, or still runs
    124    the command, or a process that it has left, was ended by --max-hold
    126    the command cannot be run
    127    the command was not found`

// A statusError is an error that determines the exit status of redlatch. If err is nil, redlatch prints no message.
type statusError struct {
	status int
	err    error
}

func (e *statusError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

func (e *statusError) Unwrap() error { return e.err }

// A usageError reports invalid flags or arguments. An error that matches redlatch.ErrConfig results in the same exit
// status as a usageError. The exception is an error that also matches redlatch.ErrNoQuorum, because such an error is
// caused by a server and not by the user.
type usageError struct{ reason string }

func (e *usageError) Error() string { return e.reason }

// usageErrorf returns a *usageError.
func usageErrorf(format string, args ...any) error {
	return &usageError{fmt.Sprintf(format, args...)}
}

// statusOf returns the exit status for an error. It also reports whether the error is about invalid flags or arguments.
func statusOf(err error) (status int, misused bool) {
	var usage *usageError
	var own *statusError
	var signal *signalError
	switch {
	case err == nil:
		return 0, false
	case errors.As(err, &usage), errors.Is(err, redlatch.ErrConfig) && !errors.Is(err, redlatch.ErrNoQuorum):
		return statusUsage, true
	case errors.As(err, &own):
		return own.status, false
	case errors.As(err, &signal):
		return 128 + signal.number(), false
	}
	return statusFailure, false
}
