package redsync

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/pool"
)

// findings holds the per-node results that were extracted from a redlatch error.
type findings struct {
	taken   []int         // the nodes on which another client has the key
	quorum  bool          // other clients might have the key on a quorum
	absent  []int         // the nodes that no longer have the key
	failed  []*RedisError // the errors of the other nodes
	expired bool          // no node was asked, because the lock had expired

	duplicate error // names two nodes that are the same server, or is nil
}

// find extracts each node's result from err. The error must come from a call on m that used ctx.
func (m *Mutex) find(ctx context.Context, err error) *findings {
	f := &findings{}
	f.walk(err)
	f.addEnded(ctx, err, m.nodes)
	return f
}

func (f *findings) walk(err error) {
	if failure, ok := err.(dropin.Failure); ok && failure.Taken() {
		f.quorum = true
	}
	switch e := err.(type) {
	case *redlatch.NodeError:
		switch e.Err {
		case dropin.ErrOther:
			f.taken = append(f.taken, e.Node)
		case dropin.ErrAbsent:
			f.absent = append(f.absent, e.Node)
		default:
			f.failed = append(f.failed, &RedisError{Node: e.Node, Err: originalError(e.Err)})
		}
	case interface{ Unwrap() []error }:
		for _, err := range e.Unwrap() {
			f.walk(err)
		}
	default:
		f.expired = f.expired || err == dropin.ErrExpired
		if errors.Is(err, dropin.ErrSameServer) {
			f.duplicate = err
		}
	}
}

// originalError returns the error of a node as its client library returned it.
func originalError(err error) error {
	if restart.PauseOf(err) != nil { // no client library has returned this error
		return err
	}
	var refusal *pool.ServerError
	if errors.As(err, &refusal) && refusal.Err != nil {
		return refusal.Err
	}
	for errors.Is(err, pool.ErrNotSent) || errors.Is(err, pool.ErrClosed) {
		inner := errors.Unwrap(err)
		if inner == nil {
			break
		}
		err = inner
	}
	if errors.Is(err, pool.ErrNoAnswer) && !errors.Is(err, context.DeadlineExceeded) {
		return &noAnswer{err}
	}
	return err
}

// noAnswer is the error of a node that has not answered in time. It matches context.DeadlineExceeded, as the errors of
// redsync do.
type noAnswer struct{ err error }

func (e *noAnswer) Error() string        { return e.err.Error() }
func (e *noAnswer) Unwrap() error        { return e.err }
func (e *noAnswer) Is(target error) bool { return target == context.DeadlineExceeded }

// addEnded adds the error of ctx for each node that has not answered. It does nothing unless the call has failed
// because ctx has ended.
func (f *findings) addEnded(ctx context.Context, err error, nodes int) {
	if !ended(ctx, err) {
		return
	}
	for node := range nodes {
		failed := slices.ContainsFunc(f.failed, func(e *RedisError) bool { return e.Node == node })
		if !failed && !slices.Contains(f.taken, node) && !slices.Contains(f.absent, node) {
			f.failed = append(f.failed, &RedisError{Node: node, Err: ctx.Err()})
		}
	}
}

// join converts the findings to an error as redsync returns it: a single *ErrTaken, or the joined errors of all nodes,
// or nil if there are no findings. Nodes on which another client has the key are reported with the given reason. For
// each node that no longer has the key, the function argument supplies the error.
func (f *findings) join(taken reason, absent func(node int) error) error {
	if f.quorum {
		return &ErrTaken{Nodes: f.taken, reason: taken, duplicate: f.duplicate}
	}
	var joined []error
	for _, node := range f.taken {
		joined = append(joined, &ErrNodeTaken{Node: node, reason: taken})
	}
	for _, node := range f.absent {
		joined = append(joined, absent(node))
	}
	for _, e := range f.failed {
		joined = append(joined, e)
	}
	return errors.Join(append(joined, f.duplicate)...)
}

func nodeExpired(node int) error { return &ErrNodeTaken{Node: node, reason: expired} }
func alreadyExpired(int) error   { return ErrLockAlreadyExpired }

// ended reports whether ctx is done and err matches the context's error.
func ended(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, ctx.Err())
}

// generateError wraps an error returned by the function passed to WithGenValueFunc.
type generateError struct{ error }

func (e *generateError) Unwrap() error { return e.error }

// unsentError is the error of a call that has sent nothing to the nodes. It matches both of its fields: a redsync error
// (name) and a redlatch error (err).
type unsentError struct{ name, err error }

func (r *unsentError) Error() string {
	reason := "not locked by this mutex"
	if all, ok := r.err.(interface{ Unwrap() []error }); ok && misconfigured(r.err) {
		reason = strings.TrimPrefix(all.Unwrap()[0].Error(), "redlatch: ")
	}
	return r.name.Error() + ": " + reason
}

func (r *unsentError) Unwrap() []error { return []error{r.name, r.err} }

// lockError converts an error from Lock to a redsync error. The Lock call was limited to the given number of tries.
func (m *Mutex) lockError(ctx context.Context, err error, tries int) error {
	var generate *generateError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &generate):
		return generate.error
	case misconfigured(err):
		return &unsentError{ErrFailed, err}
	case ended(ctx, err) && tries > 1:
		return failedIn(ctx, err)
	}
	f := m.find(ctx, err)
	f.countOtherTypes()
	f.quorum = f.quorum || len(f.taken) >= m.quorum()
	if joined := f.join(notAcquired, nodeExpired); joined != nil {
		return joined
	}
	return ErrFailed
}

// countOtherTypes counts a node as taken if the lock's key on the node is not a string. Redsync does the same.
func (f *findings) countOtherTypes() {
	f.failed = slices.DeleteFunc(f.failed, func(e *RedisError) bool {
		other := strings.HasPrefix(e.Err.Error(), "WRONGTYPE ")
		if other {
			f.taken = append(f.taken, e.Node)
		}
		return other
	})
	slices.Sort(f.taken)
}

func (m *Mutex) unlockError(ctx context.Context, err error) error {
	if err == nil || misconfigured(err) {
		return err
	}
	joined := m.find(ctx, err).join(lost, alreadyExpired)
	switch {
	case errors.Is(err, redlatch.ErrNotRetained) && !errors.Is(err, redlatch.ErrLost):
		return errors.Join(redlatch.ErrNotRetained, joined)
	case joined != nil:
		return joined
	}
	return &unsentError{ErrLockAlreadyExpired, err}
}

func (m *Mutex) extendError(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case misconfigured(err):
		return &unsentError{ErrExtendFailed, err}
	}
	if lost := m.lostError(ctx, err); lost != nil {
		return lost
	}
	return ErrExtendFailed
}

func (m *Mutex) validError(ctx context.Context, err error) error {
	if err == nil || misconfigured(err) {
		return err
	}
	return m.lostError(ctx, err)
}

// lostError returns the redsync error for a lock that this Mutex has lost or has never acquired. It reports a node as
// taken even if the key is merely missing there, because programs rely on an *ErrTaken to stop their work.
func (m *Mutex) lostError(ctx context.Context, err error) error {
	if errors.Is(err, redlatch.ErrNotHeld) {
		return &ErrTaken{reason: notHeld}
	}
	f := m.find(ctx, err)
	nodes := slices.Sorted(slices.Values(slices.Concat(f.taken, f.absent)))
	if f.expired || !f.quorum && len(f.absent) > 0 && len(nodes) >= m.quorum() {
		return &ErrTaken{Nodes: nodes, reason: expired, duplicate: f.duplicate}
	}
	return f.join(lost, nodeExpired)
}

// misconfigured reports whether err is a configuration error that was detected before any request was sent.
func misconfigured(err error) bool {
	return errors.Is(err, redlatch.ErrConfig) && !errors.Is(err, redlatch.ErrNoQuorum)
}
