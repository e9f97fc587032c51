package redlatch

import "errors"

// The documentation lists variables in the order of their files. In deprecated.go, these errors would precede ErrTaken.

// Deprecated: Use [ErrTaken], [ErrLost] and the other errors above.
var (
	// ErrFailed is matched by the error of every failed attempt to acquire a lock.
	//
	// Deprecated: Test for the reason, such as [ErrTaken] or [ErrNoQuorum].
	ErrFailed = errors.New("redlatch: failed to acquire lock")

	// ErrExtendFailed is matched by every error of [Mutex.Extend] and of a renewal.
	//
	// Deprecated: Test for the reason, such as [ErrLost] or [ErrNoQuorum].
	ErrExtendFailed = errors.New("redlatch: failed to extend lock")

	// ErrUnlockFailed is matched by the error of every failed release.
	//
	// Deprecated: Test for the reason, such as [ErrLost] or [ErrNotReleased].
	ErrUnlockFailed = errors.New("redlatch: failed to unlock")

	// ErrLockAlreadyExpired is matched by an error of Extend, Unlock, Valid or Do if the lock has expired, or if a
	// server lacks the key. A missing key does not count if the keys of other clients leave no quorum.
	//
	// Deprecated: Use [ErrLost].
	ErrLockAlreadyExpired = errors.New("redlatch: lock has already expired")

	// ErrNotLocked is [ErrNotHeld].
	//
	// Deprecated: Use [ErrNotHeld].
	ErrNotLocked = ErrNotHeld
)
