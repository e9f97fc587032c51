package driver

import (
	"errors"
	"fmt"

	"github.com/redlatch/redlatch/internal/protocol"
)

// Redsync calls only a few methods of a client, so a program's client can lack all others. A wrapper that embeds a nil
// interface then panics, and so does a mock. Each call of such a method therefore passes through this file.
//
// The methods that redsync calls, such as SetNX and Eval, must not do that: a panic in them is a bug of the program.

// Or returns the result of call, or the second argument if call panics. The fallback must be safe in every state of
// the client.
func Or[T any](call func() T, otherwise T) T {
	result := otherwise
	Try(func() { result = call() })
	return result
}

// Try calls a function, and reports whether that function has returned without a panic.
func Try(call func()) (returned bool) {
	defer func() { recover() }()
	call()
	return true
}

// RecoverUnimplemented turns a panic into an error that matches [protocol.ErrNoNotifications] and [protocol.ErrUnsupported]. It
// must be deferred.
func RecoverUnimplemented(err *error) {
	if r := recover(); r != nil {
		*err = unimplemented(fmt.Sprint(r))
	}
}

// An unimplemented is the text of a client's panic.
type unimplemented string

func (u unimplemented) Error() string { return "the client has panicked: " + string(u) }
func (unimplemented) Unwrap() []error {
	return []error{protocol.ErrNoNotifications, protocol.ErrUnsupported}
}

// ErrNoBatch is the result that a [Batcher] reports for each command if its client lacks the methods for batches. The
// command is then sent on its own.
var ErrNoBatch = protocol.NotSent(Closed(errors.New("the client has panicked in a batch")))
