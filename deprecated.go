package redlatch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/pool"
)

// LockContext acquires the lock like [Mutex.Lock], but fails after 32 tries, which take about 5 s. [WithTries],
// [WithMaxWait] and [WithNoWait] replace this limit.
//
// Deprecated: Use [Mutex.Lock], and limit the wait with [WithMaxWait].
func (m *Mutex) LockContext(ctx context.Context) error {
	return m.trackCall(ctx, m.limitedTries())
}

// TryLockContext calls [Mutex.TryLock].
//
// Deprecated: Use [Mutex.TryLock].
func (m *Mutex) TryLockContext(ctx context.Context) error { return m.TryLock(ctx) }

// ExtendContext calls [Mutex.Extend], and also reports whether the error is nil.
//
// Deprecated: Use [Mutex.Extend].
func (m *Mutex) ExtendContext(ctx context.Context) (bool, error) {
	err := m.Extend(ctx)
	return err == nil, err
}

// UnlockContext calls [Mutex.Unlock], and also reports whether the error is nil.
//
// Deprecated: Use [Mutex.Unlock].
func (m *Mutex) UnlockContext(ctx context.Context) (bool, error) {
	err := m.Unlock(ctx)
	return err == nil, err
}

// Valid calls [Mutex.ValidContext] with context.Background.
//
// Deprecated: Use [Mutex.Until], or [Mutex.Extend] to ask the servers.
func (m *Mutex) Valid() (bool, error) { return m.ValidContext(context.Background()) }

// ValidContext reports whether a quorum of the servers has the lock's key with the value of this Mutex. It does not
// check the clock. It returns when enough servers have answered, or when ctx ends. If the result is false, the error
// matches [ErrLost], [ErrNotHeld], [ErrNoQuorum], [ErrConfig], or the error of ctx.
//
// Deprecated: Use [Mutex.Until], or [Mutex.Extend] to ask the servers.
func (m *Mutex) ValidContext(ctx context.Context) (bool, error) {
	ctx = orBackground(ctx)
	err := m.checkConfigAndContext(ctx)
	if err == nil {
		err = m.valid(ctx)
	}
	return err == nil, err
}

// Do holds and renews the lock while fn runs, like [Locker.Do], with two differences. It waits for the lock only as
// long as [Mutex.LockContext] does. If too few servers confirm the release, the error matches [ErrUnlockFailed].
// Several goroutines may call Do on the same Mutex.
//
// Deprecated: Use [Locker.Do], and limit the wait with [WithMaxWait].
func (m *Mutex) Do(ctx context.Context, fn func(context.Context) error) (err error) {
	if fn == nil {
		return m.failed(badConfig("the function is nil"))
	}
	ctx = orBackground(ctx)
	m.locker.background.Begin() // so that Close waits for fn
	defer m.locker.background.End()
	call := m.locker.begin(ctx)
	defer call.End()
	if m.terms.Shared {
		return m.reportFailure(call, m.clock(), false, m.failed(errSharedMutex))
	}
	l, err := m.acquireAndReport(call, m.budget(m.limitedTries()))
	if err != nil {
		return err
	}
	c, err := newLockContext(call.Work(), call, l)
	if err != nil {
		return err
	}
	returned := false
	defer func() { err = c.joinErrors(c.end(returned && err == nil), err) }()
	if !c.isLost() {
		err = fn(c)
	}
	returned = true
	return err
}

// limitedTries returns how many times LockContext and Mutex.Do may try to acquire the lock.
func (s *lockOptions) limitedTries() int {
	if s.terms.Redsync.Tries == 0 && s.maxWait == math.MaxInt64 {
		return lease.OldTries
	}
	return s.tries()
}

// An OptionFunc is an [Option].
//
// Deprecated: Use [Option].
type OptionFunc = Option

// Apply applies the option to m. It must not run concurrently with any method of m.
//
// Deprecated: Call the Option, which is a function.
func (o Option) Apply(m *Mutex) { o(m) }

// Forever is the argument of [WithTries] that makes a call wait until its context ends.
//
// Deprecated: [Mutex.Lock] and [Locker.Do] wait that long by default.
const Forever = math.MaxInt

// WithTries makes a call fail after the given number of tries, which must be at least 1. A try is due after each retry
// delay. If [WithMaxWait] is used as well, the call ends at the first of the two limits.
//
// Deprecated: Use [WithMaxWait], or [WithNoWait] for one try.
func WithTries(tries int) Option {
	return func(m *Mutex) { m.terms.Redsync.Tries, m.terms.Deprecated.Tries = tries, true }
}

// A DelayFunc returns how long to wait before the next try. Its argument is the number of tries so far, at least 1.
//
// Deprecated: The servers notify waiting clients. Use [WithMaxWait] to limit the wait.
type DelayFunc func(tries int) time.Duration

// WithRetryDelay sets how long a call waits between two tries, unless the servers hand over the lock earlier. The
// default is a random time from 50 to 250 ms. With this option, a call fails after 32 tries, unless [WithTries] or
// [WithMaxWait] sets another limit.
//
// Deprecated: The servers notify waiting clients. Use [WithMaxWait] to limit the wait.
func WithRetryDelay(delay time.Duration) Option {
	return withDelays(func(int) time.Duration { return delay }, delay)
}

// WithRetryDelayFunc is like [WithRetryDelay], but calls a function for each delay. The function must not be nil.
//
// Deprecated: The servers notify waiting clients. Use [WithMaxWait] to limit the wait.
func WithRetryDelayFunc(delay DelayFunc) Option {
	return withDelays(delay, 0)
}

func withDelays(delay DelayFunc, shortest time.Duration) Option {
	return func(m *Mutex) {
		m.terms.Redsync.Delay, m.terms.Redsync.ShortestDelay = delay, shortest
		m.terms.Deprecated.Delay = true
	}
}

// WithTimeoutFactor sets how long a call waits for one server, as a fraction of the expiry. The factor must be greater
// than 0 and at most 1. It replaces an earlier [WithNodeTimeout].
//
// Deprecated: Use [WithNodeTimeout].
func WithTimeoutFactor(factor float64) Option {
	return func(m *Mutex) {
		m.terms.NodeTimeout, m.terms.Redsync.TimeoutFactor, m.terms.Deprecated.Factor = 0, factor, true
	}
}

// WithGenValueFunc sets the function that generates the value of a lock's key. One call of Lock can need several
// values. Each value must be unique among all clients, and must not be empty. The function must not be nil.
// [WithOwner] does not change these values. A value might still recur, so Unlock waits up to 30 s for the client, and
// retries no release. For the other limits, see "Generated values" in docs/limits.md.
//
// Deprecated: Use [WithOwner] to name the holder.
func WithGenValueFunc(generate func() (string, error)) Option {
	return func(m *Mutex) { m.terms.Redsync.Generate, m.terms.Deprecated.Generate = generate, true }
}

// WithFailFast has no effect, because every call returns as soon as enough servers have answered.
//
// Deprecated: Remove the option.
func WithFailFast(bool) Option { return func(*Mutex) {} }

// WithShufflePools sets whether each call sends its first request to a random server.
//
// Deprecated: Remove the option. A call asks all servers at once.
func WithShufflePools(shuffle bool) Option {
	return func(m *Mutex) { m.terms.Redsync.Shuffle = shuffle }
}

// WithSetNXOnExtend makes Extend set the key again on a server that has lost it, and count this server toward the
// quorum. Extend still fails after the lock has expired or was released. The option weakens the lock: another client
// can acquire and release the lock unnoticed while the key is missing.
//
// Deprecated: Remove the option. Extend restores lost keys safely as long as a quorum has the lock.
func WithSetNXOnExtend() Option { return func(m *Mutex) { m.terms.Redsync.SetNXOnExtend = true } }

// checkDeprecated returns an error if a deprecated option has stored an invalid argument in s.
func checkDeprecated(given lease.OldOptions, s *dropin.Settings) error {
	switch {
	case given.Tries && s.Tries < 1:
		return badConfig("the number of tries is %d: it must be at least 1", s.Tries)
	case given.Delay && s.Delay == nil:
		return badConfig("the retry delay function is nil")
	case given.Factor && !(s.TimeoutFactor > 0 && s.TimeoutFactor <= 1): // written so that NaN is out of range, too
		return badConfig("the timeout factor is %v: it must be more than 0 and at most 1", s.TimeoutFactor)
	case given.Generate && s.Generate == nil:
		return badConfig("the function that generates values is nil")
	}
	return nil
}

// An ErrNodeTaken means that another client has the key on one server. errors.As finds it in the error of a call, as a
// pointer or as a value, unless the keys of other clients leave no quorum.
//
// Deprecated: Use [NodeError].
type ErrNodeTaken struct {
	Node int // the index of the server among the arguments of New
}

// Error returns a message that names the server.
func (e ErrNodeTaken) Error() string { return fmt.Sprintf("node #%d: lock already taken", e.Node) }

// As lets errors.As copy e to a variable of type ErrNodeTaken.
func (e *ErrNodeTaken) As(target any) bool { return assign(*e, target) }

// A RedisError means that one server has rejected a command, or has not answered. errors.As finds it in the error of a
// call, as a pointer or as a value, unless the keys of other clients leave no quorum.
//
// Deprecated: Use [NodeError], which also reports missing keys and the keys of other clients.
type RedisError struct {
	Node int   // the index of the server among the arguments of New
	Err  error // the answer of the server, or the error of the connection
}

// Error returns a message that says why the server has failed.
func (e RedisError) Error() string { return message.Style{}.Sprintf("node #%d: %v", e.Node, e.Err) }

// Unwrap returns Err.
func (e RedisError) Unwrap() error { return e.Err }

// As lets errors.As copy e to a variable of type RedisError.
func (e *RedisError) As(target any) bool { return assign(*e, target) }

// assign stores e in a target of errors.As, and reports whether the target points to an E or a *E.
func assign[E error](e E, target any) bool {
	switch target := target.(type) {
	case *E:
		*target = e
	case **E:
		*target = new(E)
		**target = e
	default:
		return false
	}
	return true
}

// An origin decides which deprecated errors a failure matches. These errors are not among the reasons of the failure,
// so they change neither its text nor the result of Unwrap.
type origin struct {
	op       pool.Op // the operation that has failed, or 0
	outvoted bool    // the keys of other clients leave no quorum
}

// Is lets errors.Is match the deprecated errors.
func (f *failure) Is(target error) bool {
	switch target {
	case ErrFailed:
		return f.origin.op == pool.Acquire
	case ErrExtendFailed:
		return f.origin.op == pool.Extend
	case ErrUnlockFailed:
		return f.origin.op == pool.Release
	case ErrLockAlreadyExpired:
		return slices.Contains(f.reasons, dropin.ErrExpired) ||
			f.anyNode(func(e *NodeError) bool { return e.Err == dropin.ErrAbsent })
	}
	return false
}

// As lets errors.As find an ErrNodeTaken or a RedisError.
func (f *failure) As(target any) bool {
	return f.anyNode(func(e *NodeError) bool {
		if e.Err == dropin.ErrOther {
			return assign(ErrNodeTaken{Node: e.Node}, target)
		}
		return e.Err != dropin.ErrAbsent && assign(RedisError{Node: e.Node, Err: e.Err}, target)
	})
}

// anyNode reports whether the error of a node matches. If other clients hold the lock, no node is to blame.
func (f *failure) anyNode(matches func(*NodeError) bool) bool {
	return !f.origin.outvoted && slices.ContainsFunc(f.reasons, func(reason error) bool {
		e, ok := reason.(*NodeError)
		return ok && matches(e)
	})
}

// The following constants state their types, so that the documentation lists them under these types and not at its top.

type (
	// Ability has moved to package check.
	//
	// Deprecated: Use [check.Ability].
	Ability = check.Ability
	// AbilityState has moved to package check.
	//
	// Deprecated: Use [check.AbilityState].
	AbilityState = check.AbilityState
	// Configuration has moved to package check.
	//
	// Deprecated: Use [check.Configuration].
	Configuration = check.Configuration
	// Finding has moved to package check.
	//
	// Deprecated: Use [check.Finding].
	Finding = check.Finding
	// NodeReport has moved to package check.
	//
	// Deprecated: Use [check.NodeReport].
	NodeReport = check.NodeReport
	// Relation has moved to package check.
	//
	// Deprecated: Use [check.Relation].
	Relation = check.Relation
	// Report has moved to package check.
	//
	// Deprecated: Use [check.Report].
	Report = check.Report
	// Severity has moved to package check.
	//
	// Deprecated: Use [check.Severity].
	Severity = check.Severity
)

const (
	// Deprecated: Use [check.AbilityYes].
	AbilityYes AbilityState = check.AbilityYes
	// Deprecated: Use [check.AbilityNo].
	AbilityNo AbilityState = check.AbilityNo
	// Deprecated: Use [check.AbilityUnknown].
	AbilityUnknown AbilityState = check.AbilityUnknown
)

const (
	// Deprecated: Use [check.RelationSame].
	RelationSame Relation = check.RelationSame
	// Deprecated: Use [check.RelationCompatible].
	RelationNeighbour Relation = check.RelationCompatible
	// Deprecated: Use [check.RelationConflicting].
	RelationForeign Relation = check.RelationConflicting
	// Deprecated: Use [check.RelationUnknown].
	RelationUnknown Relation = check.RelationUnknown
)

const (
	// Deprecated: Use [check.SeverityError].
	SeverityError Severity = check.SeverityError
	// Deprecated: Use [check.SeverityWarning].
	SeverityWarning Severity = check.SeverityWarning
	// Deprecated: Use [check.SeverityNote].
	SeverityNote Severity = check.SeverityNote
)

// The documentation lists groups in the order of their files, and single declarations after all groups. The following
// errors and kinds of events are declared one by one, so that they do not precede the current ones.

// ErrFailed is matched by the error of every failed attempt to acquire a lock.
//
// Deprecated: Test for the reason, such as [ErrTaken] or [ErrNoQuorum].
var ErrFailed = errors.New("redlatch: failed to acquire lock")

// ErrExtendFailed is matched by every error of [Mutex.Extend] and of a renewal.
//
// Deprecated: Test for the reason, such as [ErrLost] or [ErrNoQuorum].
var ErrExtendFailed = errors.New("redlatch: failed to extend lock")

// ErrUnlockFailed is matched by the error of every failed release.
//
// Deprecated: Test for the reason, such as [ErrLost] or [ErrNotReleased].
var ErrUnlockFailed = errors.New("redlatch: failed to unlock")

// ErrLockAlreadyExpired is matched by an error of Extend, Unlock, Valid or Do if the lock has expired, or if a
// server lacks the key. A missing key does not count if the keys of other clients leave no quorum.
//
// Deprecated: Use [ErrLost].
var ErrLockAlreadyExpired = errors.New("redlatch: lock has already expired")

// ErrNotLocked is [ErrNotHeld].
//
// Deprecated: Use [ErrNotHeld].
var ErrNotLocked = ErrNotHeld

// Refused is [AcquireFailed].
//
// Deprecated: Use [AcquireFailed].
const Refused EventKind = AcquireFailed

// NodeBack is [NodeRecovered].
//
// Deprecated: Use [NodeRecovered].
const NodeBack EventKind = NodeRecovered

// Foreign is [ConfigurationConflict].
//
// Deprecated: Use [ConfigurationConflict].
const Foreign EventKind = ConfigurationConflict

// HandedOver differs from the kind of every event. It occurred only with WithLocalHandover, which no longer exists.
//
// Deprecated: Use [Acquired], which reports every acquisition.
const HandedOver EventKind = math.MaxUint8
