// Package fence rejects writes from clients that have lost a lock.
//
// A process can be paused for longer than the expiry of its lock, and resume while another client holds the lock. No
// lock with a timeout can prevent that. With [redlatch.WithFence], each holder of a lock therefore receives a fencing
// token: a number that is greater than the tokens of all earlier holders. The protected resource stores the greatest
// token that it has seen, and rejects lower tokens.
//
// The resource must compare the token, store it and write the data in one atomic step. This package implements that for
//
//   - data in this process: [Register], which is also useful in tests;
//   - data on a Redis server: [Redis], which runs a script;
//   - data in an SQL database: [SQL], which a transaction must call before it writes the data.
//
// A holder can write several times, because the same token is accepted again. A token that is too low causes an error
// that matches [ErrStale], and a token of 0 causes [ErrNone]. After either error, the data is unchanged. All functions
// and methods are safe for concurrent use.
//
// # Storing the greatest token
//
// Store the greatest token in the same place as the data, so that a restart cannot lose one without the other. If a
// server restarts from a snapshot, the token and the data are both rolled back. A client that has lost the lock might
// then be able to write again, until a later holder has written.
//
// # Reading before writing
//
// The resource rejects a write from a former holder only after it has seen a greater token. Until then, such a late
// write does no harm: the result is the same as if the write had arrived in time. However, if a holder reads data,
// modifies it and writes it back, a former holder could write in between. To prevent that, have the resource check the
// token before the read as well, for example with [Redis.Check]. From then on, the resource rejects the tokens of all
// earlier holders.
//
// [redlatch.WithFence]: https://pkg.go.dev/github.com/redlatch/redlatch#WithFence
package fence

import (
	"errors"
	"fmt"
)

// ErrStale means that a fencing token was rejected, because a later holder of the lock has already used a greater
// token. Use errors.As with a *[StaleError] to get both tokens.
var ErrStale = errors.New("fence: a later holder of the lock has used a greater fencing token")

// ErrNone means that the fencing token is 0, which is never a valid token. To get a valid token, use the option
// redlatch.WithFence, and call Mutex.Fence after the lock was acquired.
var ErrNone = errors.New("fence: the fencing token is 0: use redlatch.WithFence, and call Mutex.Fence after Lock")

// A StaleError is the error of a call with a fencing token that is too low. The caller has lost the lock, and the call
// has changed nothing. The error matches [ErrStale].
type StaleError struct {
	Fence   uint64 // the rejected token
	Highest uint64 // the greatest token that a later holder has used
}

// Error implements error.
func (e *StaleError) Error() string {
	return fmt.Sprintf("fence: fencing token %d rejected: a later holder has used %d", e.Fence, e.Highest)
}

// Is reports whether target is [ErrStale].
func (e *StaleError) Is(target error) bool { return target == ErrStale }
