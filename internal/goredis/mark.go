package goredis

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// A mark is a command argument that counts how often the command is sent. Counting works because every version of
// go-redis calls the argument's MarshalBinary method each time it writes the command to a connection's buffer.
type mark struct {
	text string

	mu      sync.Mutex
	cmd     Command           // nil if the command must not be accessed; guarded by mu
	refusal func(error) error // returns the error reply that an error wraps, or nil
	sent    int               // the number of attempts that may have had an effect, or unknown; guarded by mu
	closed  bool              // guarded by mu
}

// unknown is the value of mark.sent if the attempts cannot be counted, because no argument of the command can be
// replaced by a mark.
const unknown = -1

// marked returns a copy of args in which a mark replaces one of the arguments. If the command
// cannot have a mark, all arguments stay the same.
func marked(args []any) ([]any, *mark) {
	args = slices.Clone(args)
	i := markable(args)
	if i == 0 {
		return args, &mark{sent: unknown}
	}
	m := &mark{text: fmt.Sprint(args[i])}
	args[i] = m
	return args, m
}

// markable returns the index of the argument that a mark can replace, or 0 if there is no such argument. A mark must
// not replace a key, because go-redis may need the key to find the server. This rules out commands with a single
// argument, such as GET key. The SCRIPT command is also ruled out, because some versions of go-redis send it to several
// servers at the same time.
func markable(args []any) int {
	name, _ := args[0].(string)
	switch strings.ToUpper(name) {
	case "EVAL", "EVALSHA":
		return 1 // the script or its hash, because the last argument can be a key
	case "SCRIPT":
		return 0
	}
	if len(args) == 2 {
		return 0
	}
	return len(args) - 1
}

// watch lets the mark read the error of cmd, so that attempts that the server refused are not counted.
func (m *mark) watch(cmd Command, refusal func(error) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cmd, m.refusal = cmd, refusal
}

var errClosed = errors.New("go-redis: the call was cancelled, so the command is not sent")

// MarshalBinary implements encoding.BinaryMarshaler. If MarshalBinary returns an error, go-redis
// closes the connection. The server has then received only a part of the command, and does not
// execute it.
func (m *mark) MarshalBinary() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, errClosed
	}
	if m.refused() && m.sent > 0 {
		m.sent--
	}
	m.sent++
	return []byte(m.text), nil
}

// refused reports whether the server has refused the previous attempt. It also clears the error of the command, so that
// the next check does not see an outdated error. The caller holds mu.
func (m *mark) refused() bool {
	if m.cmd == nil {
		return false
	}
	err := m.cmd.Err()
	m.cmd.SetErr(nil)
	return m.refusal(err) != nil
}

// extraWait returns how long to wait for the reply after the deadline. It returns its argument if
// the command was sent, or else 0.
func (m *mark) extraWait(reserved time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sent == 0 {
		return 0
	}
	return reserved
}

// String returns the original argument, so that hooks can print the command.
func (m *mark) String() string { return m.text }

// close prevents further attempts to send the command. It returns the number of times that the server may have executed
// the command.
func (m *mark) close() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	return m.sent
}

// A sendHook is an argument of the first command in a pipeline. When go-redis encodes this argument to send the
// pipeline, the sendHook calls its begin function.
type sendHook struct {
	text  string
	begin func() error
}

// withSendHook returns a copy of args in which a sendHook replaces one of the arguments.
func withSendHook(args []any, begin func() error) []any {
	args = slices.Clone(args)
	i := markable(args)
	args[i] = sendHook{fmt.Sprint(args[i]), begin}
	return args
}

// MarshalBinary implements encoding.BinaryMarshaler.
func (h sendHook) MarshalBinary() ([]byte, error) { return []byte(h.text), h.begin() }

// String returns the original argument, so that hooks can print the command.
func (h sendHook) String() string { return h.text }
