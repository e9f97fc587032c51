package peer

import (
	"context"
	"errors"
	"time"

	"github.com/go-redsync/redsync/v4"

	"github.com/redlatch/redlatch"
	dropin "github.com/redlatch/redlatch/redsync"
)

var errTaken = errors.New("the lock is taken or was lost")

// Until returns the end of the validity of a lock. The context must be the one that a [Do] of redlatch has passed to its
// function. With [Config.Judged], it can also come from the libraries Redsync and DropIn.
func Until(ctx context.Context) time.Time {
	if v, ok := ctx.Value(validityKey{}).(validity); ok {
		return v.Until()
	}
	return redlatch.FromContext(ctx).Until()
}

// Revoked reports whether the context of the work was cancelled because the lock is lost, or was not extended.
func Revoked(ctx context.Context) bool {
	cause := context.Cause(ctx)
	return errors.Is(cause, redlatch.ErrLost) || errors.Is(cause, errNotExtended)
}

// Gone reports whether an error shows that no quorum of the nodes can still have the caller's key. A node that has failed
// might have the key. The error must come from a [Do] of redlatch, the drop-in or redsync that has called its function.
func Gone(err error, nodes int) bool {
	if errors.Is(err, redlatch.ErrLost) || errors.As(err, new(*redsync.ErrTaken)) || errors.As(err, new(*dropin.ErrTaken)) {
		return true // the library has counted the nodes itself
	}
	return nodes-nodesWithoutKey(err) < nodes/2+1
}

// nodesWithoutKey counts the nodes that have answered Unlock with a missing key, or with the key of another client.
// Redsync and the drop-in join one error for each node.
func nodesWithoutKey(err error) (n int) {
	switch err := err.(type) {
	case *redsync.ErrNodeTaken, *dropin.ErrNodeTaken:
		return 1
	case interface{ Unwrap() []error }:
		for _, inner := range err.Unwrap() {
			n += nodesWithoutKey(inner)
		}
		return n
	}
	if errors.Is(err, redsync.ErrLockAlreadyExpired) || errors.Is(err, dropin.ErrLockAlreadyExpired) {
		return 1
	}
	return 0
}
