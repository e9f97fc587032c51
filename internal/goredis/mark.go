package goredis

import (
	"context"
	"slices"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/role"
)

// A mark is a command argument that counts how often the command is sent. Counting works because go-redis calls the
// argument's MarshalBinary method each time it writes the command to a connection's buffer.
type mark struct {
	standIn
	of    *driver.Outgoing
	place *any // the element of the arguments that holds the mark

	// These fields are nil in a pipeline.
	cmd    Command // also nil if the command must not be accessed
	client *Client // the client of cmd
}

// unknown stands for a number of attempts that could not be counted.
const unknown = -1

// carrier returns the command with a place for a mark, and the index of that place. The index is 0 if the attempts of the
// command are not counted.
//
// A mark never replaces a key, a value or another string, because hooks rely on their type. It takes the place of the
// expiry. A release has no expiry, and receives a spare argument that its script ignores.
func carrier(args []any) (_ []any, index int) {
	if r := driver.RoleOf(args); r == role.Repeatable || r == role.Unknown { // an unknown script might read a spare argument
		return args, 0
	}
	if expiry := indexOfExpiry(args); expiry >= 0 {
		return args, expiry
	}
	return append(args, ""), len(args)
}

// indexOfExpiry returns the index of the expiry in a [conventional] command, or -1.
func indexOfExpiry(args []any) int {
	return slices.IndexFunc(args, func(arg any) bool {
		_, ok := arg.(int64)
		return ok
	})
}

// newMark replaces the argument with the index i by a mark of the given command.
func newMark(of *driver.Outgoing, args []any, i int) *mark {
	m := &mark{standIn: standIn{original: args[i]}, of: of, place: &args[i]}
	args[i] = m
	return m
}

// errWithdrawn ends the attempts of a withdrawn command. Go-redis then closes the connection, and fails the other commands of
// the same pipeline too. They are repeated like any command whose connection was closed.
var errWithdrawn = driver.Closed(context.Canceled)

// MarshalBinary implements encoding.BinaryMarshaler. It fails only for a withdrawn command. Usually, a cancellation has stopped
// such a command earlier, but not in a pipeline.
func (m *mark) MarshalBinary() ([]byte, error) {
	if m.of.Withdrawn(m.written.Load() > 0) {
		return nil, errWithdrawn
	}
	if m.call != nil {
		m.call.Connected()
	}
	if !m.refused() || m.written.Load() == 0 { // a refused attempt has had no effect, so the new one replaces it
		m.written.Add(1)
	}
	return m.bytes(), nil
}

// refused reports whether the server has refused the previous attempt. It also clears the error of the command, so that
// the next check does not see an outdated error.
func (m *mark) refused() bool {
	if m.cmd == nil {
		return false
	}
	err := m.cmd.Err()
	m.cmd.SetErr(nil)
	return err != nil && m.client.refusal(err) != nil
}

// replaced reports whether a hook has overwritten the mark in the arguments, once go-redis has returned the command.
func (m *mark) replaced() bool { return *m.place != any(m) }

// attempts returns the number of times that the server may have executed the command, once go-redis has returned it. The
// result is unknown if a hook might have sent the text in place of the mark.
func (m *mark) attempts() int {
	if m.written.Load() == 0 && m.printed.Load() {
		return unknown
	}
	return int(m.written.Load())
}
