package redsync

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/pool"
)

// ErrFailed means that Lock or TryLock has not acquired the lock. These methods return ErrFailed itself if no more
// specific error applies: see [Mutex.LockContext]. When they return an [ErrTaken] or an [ErrNodeTaken], errors.Is(err,
// ErrFailed) is true as well.
var ErrFailed error = failed{}

// ErrExtendFailed is returned by Extend if no more specific error applies: see [Mutex.ExtendContext].
var ErrExtendFailed = errors.New("redsync: failed to extend lock")

// ErrLockAlreadyExpired means that the lock has expired. Unlock, Extend and Valid return errors that match
// ErrLockAlreadyExpired.
var ErrLockAlreadyExpired = errors.New("redsync: failed to unlock, lock was already expired")

// ErrTaken means that another client holds the lock. The methods of a Mutex return an *ErrTaken if other clients have
// the lock's key on a quorum of the nodes. Extend and Valid also return an *ErrTaken if this Mutex no longer holds the
// lock.
//
// An *ErrTaken from Lock or TryLock matches [ErrFailed]. An *ErrTaken from Extend or Valid matches
// [ErrLockAlreadyExpired] if the lock has expired or was released.
type ErrTaken struct {
	// Nodes lists the nodes on which the lock is taken or has expired. Each node is identified by its index in the list
	// of pools passed to New. The indices are in ascending order. Nodes is empty if Extend has failed without asking the
	// nodes, as it does after Unlock.
	Nodes []int

	reason    reason
	duplicate error // see findings; a wrapper would break the type assertions of programs
}

// A reason tells why a method has returned an ErrTaken or an ErrNodeTaken. Lock and TryLock use the zero value. Their
// errors therefore equal an ErrTaken or ErrNodeTaken literal in a user's test, which cannot set the reason.
type reason int

const (
	notAcquired reason = iota
	lost               // another client has since acquired the lock
	expired            // the key no longer exists on some nodes, or the lock has expired by the client's clock
	notHeld            // this Mutex has not acquired the lock, or has released it
)

// is reports whether an error with the reason r matches target.
func (r reason) is(target error) bool {
	switch target {
	case ErrFailed:
		return r == notAcquired
	case ErrLockAlreadyExpired:
		return r == expired || r == notHeld
	case redlatch.ErrNotHeld:
		return r == notHeld
	}
	return false
}

// Error implements error.
func (err ErrTaken) Error() string {
	if err.duplicate != nil {
		return err.state() + "; " + err.duplicate.Error()
	}
	return err.state()
}

// state says whether the lock is taken, expired or not held.
func (err ErrTaken) state() string {
	switch {
	case err.reason == notHeld:
		return "lock not held: this mutex has not acquired it, or has released it"
	case err.reason != expired:
		return fmt.Sprintf("lock already taken, locked nodes: %v", err.Nodes)
	case len(err.Nodes) == 0:
		return "lock already expired"
	}
	return fmt.Sprintf("lock already expired, nodes without it: %v", err.Nodes)
}

// Is reports whether err matches target, which can be [ErrFailed], [ErrLockAlreadyExpired] or [redlatch.ErrNotHeld].
func (err *ErrTaken) Is(target error) bool { return err.reason.is(target) }

// ErrNodeTaken means that another client has the lock's key on one node, but not on a quorum of the nodes. In errors
// from Extend and Valid, it can also mean that the node no longer has the key. The methods of a Mutex return an
// *ErrNodeTaken joined with the errors of other nodes. An *ErrNodeTaken matches the same errors as an [ErrTaken].
type ErrNodeTaken struct {
	Node int // the index of the node in the list of pools passed to New

	reason reason
}

// Error implements error.
func (err ErrNodeTaken) Error() string {
	if err.reason == expired {
		return fmt.Sprintf("node #%d: lock already expired", err.Node)
	}
	return fmt.Sprintf("node #%d: lock already taken", err.Node)
}

// Is reports whether err matches target, which is [ErrFailed] or [ErrLockAlreadyExpired].
func (err *ErrNodeTaken) Is(target error) bool { return err.reason.is(target) }

// RedisError describes the failure of one node. The methods of a Mutex return a *RedisError joined with the errors of
// other nodes.
type RedisError struct {
	Node int   // the index of the node in the list of pools passed to New
	Err  error // the cause; client library errors are passed on unchanged
}

// Error implements error.
func (e RedisError) Error() string {
	return fmt.Sprintf("node #%d: %s", e.Node, display.Sentence(fmt.Sprint(e.Err)))
}

// Unwrap returns Err.
func (e RedisError) Unwrap() error { return e.Err }

// failed is the type of ErrFailed. A value of this type can wrap context.Canceled or context.DeadlineExceeded, but must
// still equal ErrFailed, because programs compare errors with ==. To record which error is wrapped, the corresponding
// field is set to negative zero. Unwrap can detect the sign, but == treats negative zero as zero. In the same way, the value
// records that the call has met a pause.
type failed struct{ canceled, late, paused float64 }

var negativeZero = math.Copysign(0, -1)

// failedIn returns an error that is equal to ErrFailed, but also matches the context's error. The context must already
// be done. The error names a pause that err contains.
func failedIn(ctx context.Context, err error) error {
	f := failed{canceled: negativeZero}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		f = failed{late: negativeZero}
	}
	if errors.Is(err, pool.ErrQuarantined) {
		f.paused = negativeZero
	}
	return f
}

func (f failed) Error() string {
	text := "redsync: failed to acquire lock"
	if err := f.Unwrap(); err != nil {
		text += ": " + err.Error()
	}
	if math.Signbit(f.paused) {
		text += ", while new locks pause after a server's start, restart or failover"
	}
	return text
}

// Is reports whether target is [pool.ErrQuarantined], and the call has met a pause.
func (f failed) Is(target error) bool { return target == pool.ErrQuarantined && math.Signbit(f.paused) }

// Unwrap returns the error of the context, or nil if f contains none.
func (f failed) Unwrap() error {
	switch {
	case math.Signbit(f.canceled):
		return context.Canceled
	case math.Signbit(f.late):
		return context.DeadlineExceeded
	}
	return nil
}
