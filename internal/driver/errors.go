package driver

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// WithTimeout returns ctx with the given timeout. A timeout of 0 means no timeout.
func WithTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}

// Ended reports whether ctx is done or its deadline has passed. Checking ctx.Err is not enough: a connection with the
// same deadline as ctx can time out a moment before ctx is done.
func Ended(ctx context.Context) bool {
	end, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !time.Now().Before(end)
}

// EndError returns the error of a call that has stopped because ctx is done or the timeout has
// passed. It returns the error of ctx if ctx is done, or else an error that matches
// [pool.ErrNoAnswer].
func EndError(ctx context.Context, timeout time.Duration) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case Ended(ctx):
		return context.DeadlineExceeded
	}
	return protocol.NoAnswer(timeout)
}

// Broken reports whether err means that the server has closed the connection. Use [Closed] to
// convert such an error.
func Broken(err error) bool {
	for _, broken := range []error{io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE, syscall.ECONNABORTED} {
		if errors.Is(err, broken) {
			return true
		}
	}
	return false
}

// Closed wraps err so that it also matches [pool.ErrClosed].
func Closed(err error) error { return &closed{err} }

// ReadOnly reports whether err is the error reply READONLY. A server sends this reply if it has
// become a replica.
func ReadOnly(err error) bool {
	return err != nil && strings.HasPrefix(codeFirst(err.Error()), "READONLY ")
}

// Refusal returns the error for an error reply with the given text. The client library has returned
// the reply as err.
func Refusal(text string, err error) *pool.ServerError {
	return &pool.ServerError{Message: codeFirst(text), Err: err}
}

// ClusterRefusal is like [Refusal] for a client that follows the redirections of a Redis Cluster. Such a client returns
// MOVED only while the cluster is changing, so the error must not look like that of a client that knows no cluster.
func ClusterRefusal(text string, err error) *pool.ServerError {
	if strings.HasPrefix(text, "MOVED ") {
		text = "redirected too often: " + text
	}
	return Refusal(text, err)
}

// codeFirst removes the text that Redis 6 puts before a READONLY error in a script:
//
//	ERR Error running script (call to f_0): @user_script:1: @user_script: 1: -READONLY You can't write ...
func codeFirst(text string) string {
	if i := strings.Index(text, " -READONLY "); i >= 0 && strings.Contains(text[:i], "Error running script") {
		return text[i+len(" -"):]
	}
	return text
}

// Replaced wraps a READONLY error so that it also matches [pool.ErrClosed]. The caller then repeats
// the command on another connection.
func Replaced(err error) error { return &replaced{err} }

type replaced struct{ err error }

func (e *replaced) Error() string        { return e.err.Error() }
func (e *replaced) Unwrap() error        { return e.err }
func (e *replaced) Is(target error) bool { return target == pool.ErrClosed }

type closed struct{ err error }

func (e *closed) Error() string        { return pool.ErrClosed.Error() + ": " + e.err.Error() }
func (e *closed) Unwrap() error        { return e.err }
func (e *closed) Is(target error) bool { return target == pool.ErrClosed }

// Because replaces err by reason, but keeps the information that nothing was sent.
func Because(err, reason error) error {
	if errors.Is(err, pool.ErrNotSent) {
		return protocol.NotSent(reason)
	}
	return reason
}

// OwnTimeout converts the error of a command whose own context has not ended. If one of the client's timeouts has passed,
// such as its dial timeout, the result does not match a context error. Use errors.As to find the original error.
func OwnTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return Because(err, ownTimeout{err})
	}
	return err
}

type ownTimeout struct{ err error }

func (e ownTimeout) Error() string      { return e.err.Error() }
func (e ownTimeout) As(target any) bool { return errors.As(e.err, target) }

// DialFailed reports whether the client could not open a connection.
func DialFailed(err error) bool {
	var network *net.OpError
	return errors.As(err, &network) && network.Op == "dial"
}
