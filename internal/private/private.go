// Package private gives the drop-in, the command and the tests access to the parts of a redlatch.Mutex that are not API.
//
// Programs cannot import this package. So they cannot obtain a [Mutex], which is the argument of each redlatch.Option.
package private

import (
	"context"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// A Mutex is the private side of a redlatch.Mutex.
type Mutex interface {
	// Public returns the mutex itself. The simulator needs that for the mutexes that Do and Hold create.
	Public() Public

	// Name returns the name of the lock.
	Name() string

	// Key returns the key of the lock, which consists of its prefix and its name.
	Key() string

	// Terms returns the settings of the lock. Only options may change the settings that the mutex validates.
	Terms() *lease.Terms

	// Apply applies a further option, as redsync's Option.Apply does, and validates the settings again. It must not run
	// concurrently with a method of the mutex.
	//
	// While the mutex holds a valid lock, Apply refuses a nil option, another prefix, permits, readers and an invalid
	// minimum hold. The mutex can still release that lock, but cannot acquire or extend a lock any more.
	Apply(option func(Mutex))

	// Valid returns nil if a quorum of the nodes has the lock's key with the holder's value. Otherwise, it returns the
	// same kind of error as Extend.
	Valid(ctx context.Context) error

	// Extend is like the mutex's own Extend, but only the nodes decide. It succeeds if a quorum has extended the key, even
	// after Until, or if Unlock has begun meanwhile. After Until, it restores no key.
	Extend(ctx context.Context) error

	// Reacquire acquires an expired lock again, unless another client holds it. The argument "lost" is the error from
	// Extend. If the mutex has no expired lock to reacquire, Reacquire returns that error unchanged.
	Reacquire(ctx context.Context, lost error) error

	// AsJob is an option that makes Do and Hold stand by as Locker.Once does, with the minimum hold as its duration. They return
	// dropin.ErrDone if the job has succeeded elsewhere.
	AsJob()

	// AwaitRetention follows a release that has failed with ErrNotRetained, and reports whether the servers have retained the
	// key after all. It blocks until that is decided, or until ctx ends.
	AwaitRetention(ctx context.Context) bool

	// Abandon is like the mutex's own Unlock, for a lock under which no work has begun. It ignores WithMinHold.
	Abandon(ctx context.Context)
}

// A Handle is embedded in a redlatch.Mutex. Its only method is unexported, so the mutex gains no public name.
type Handle struct{ mutex Mutex }

// NewHandle returns the Handle through which [Of] finds m.
func NewHandle(m Mutex) Handle { return Handle{m} }

func (h *Handle) private() Mutex { return h.mutex }

// A Public is a *redlatch.Mutex from NewMutex. This package cannot import that type.
type Public interface{ private() Mutex }

// Of returns the private side of a mutex.
func Of(mutex Public) Mutex { return mutex.private() }
