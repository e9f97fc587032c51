package goredis

import (
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// A mark is a command argument that counts how often the command is sent. Counting works because every version of
// go-redis calls the argument's MarshalBinary method each time it writes the command to a connection's buffer.
type mark struct {
	text   []byte // never modified
	shared bool   // see mark.share

	mu      sync.Mutex
	cmd     Command // nil if the command must not be accessed; guarded by mu
	client  *Client // the client of cmd; guarded by mu
	sent    int     // the number of attempts that may have had an effect, or unknown; guarded by mu
	printed bool    // a hook has read the text; guarded by mu
	closed  bool    // guarded by mu
	done    bool    // go-redis has returned the command before the mark was closed; guarded by mu
}

// An argument is the form in which go-redis receives a mark. It is not a struct, because go-redis v9.0 replaces a struct
// by its fields if it is the only argument of a script.
type argument [1]*mark

func (a argument) String() string { return a[0].String() }

func (a argument) MarshalBinary() ([]byte, error) {
	if m := a[0]; m.shared && measuring() {
		return m.text, nil
	}
	return a[0].MarshalBinary()
}

// These values stand for a number of attempts that cannot be counted.
const (
	// unknown means that no argument of the command can be replaced by a mark.
	unknown = -1

	// unseen means that go-redis has not written the mark, but a hook has read its text. Either the hook has only logged
	// a command that was never sent, or the hook has sent the text in place of the mark.
	unseen = -2
)

// unwritten reports whether a command has a mark that go-redis has never written.
func unwritten(sent int) bool { return sent == 0 || sent == unseen }

// repeated reports whether a command that ended with err may have been sent more than once. If an unseen command has a
// reply, a hook has replaced the mark.
func repeated(sent int, err error) bool {
	return sent > 1 || sent == unknown || sent == unseen && err == nil
}

// insert replaces the argument with the index i by m. If i is 0, the attempts cannot be counted.
func (m *mark) insert(args []any, i int) {
	if i == 0 {
		m.sent = unknown
		return
	}
	m.text, args[i] = []byte(driver.Text(args[i])), argument{m}
}

// share is like insert, for a SET NX or a script that shares its pipeline with other commands of the program. An error
// of the mark would fail all of them. The closed mark becomes the text [withdrawn] instead, in a place where that
// takes the effect from the command. Other commands receive no mark.
func (m *mark) share(args []any) {
	m.shared = true
	keys, script := driver.Script(args)
	switch text, _ := args[1].(string); {
	case !script:
		m.insert(args, timeToLive)
	case len(args) > 3+keys && lockScripts()[text]:
		m.insert(args, 3+keys)
	default:
		m.insert(args, 0)
	}
}

// withdrawn is not a valid time to live, and no lock has this value: see acquire.lua and wait.lua. An empty string would
// not do, because a key of another program can be empty.
const withdrawn = "redlatch:withdrawn"

// finish records that go-redis has returned the command, so that a hook can still print it.
func (m *mark) finish() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done = !m.closed
}

// lockScripts contains the hash and the text of each script whose first argument is the value of a lock. With the value
// [withdrawn], these scripts change no lock. The mark cannot replace the hash, because hooks expect a string there.
var lockScripts = sync.OnceValue(func() map[string]bool {
	found := make(map[string]bool)
	for name, s := range pool.Scripts() {
		switch name[strings.LastIndex(name, "+")+1:] {
		case "acquire", "wait", "extend", "check", "release", "handover", "retain":
			found[s.Hash], found[s.Text] = true, true
		}
	}
	return found
})

// markable returns the index of the argument that a mark can replace, or 0 if there is no such argument. The value of a
// SET and the arguments of a script can have any type in go-redis, so hooks cannot rely on their types.
//
// A mark must not replace a key, because go-redis may need the key to find the server. This rules out commands with a
// single argument, such as GET key. The SCRIPT command is also ruled out, because some versions of go-redis send it to
// several servers at the same time.
func markable(args []any) int {
	keys, script := driver.Script(args)
	switch {
	case len(args) <= 2, args[0] == "script", script && len(args) == 3+keys:
		return 0
	case args[0] == "set":
		return 2
	}
	return len(args) - 1
}

// Unmark replaces the mark in args by its text. Use it if the client sends the command in one pipeline with other
// commands of the program, which would all fail with the mark of a cancelled call.
func Unmark(args []any) {
	for i, arg := range args {
		if m, ok := arg.(argument); ok {
			args[i] = m.String()
		}
	}
}

// watch lets the mark read the error of cmd, so that attempts that the server refused are not counted.
func (m *mark) watch(cmd Command, client *Client) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cmd, m.client = cmd, client
}

var errClosed = errors.New("go-redis: the call was cancelled, so the command is not sent")

// MarshalBinary implements encoding.BinaryMarshaler. If MarshalBinary returns an error, go-redis
// closes the connection. The server has then received only a part of the command, and does not
// execute it.
func (m *mark) MarshalBinary() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed && m.shared {
		return []byte(withdrawn), nil
	}
	if m.closed {
		return nil, errClosed
	}
	if m.refused() && m.sent > 0 {
		m.sent--
	}
	m.sent++
	return m.text, nil
}

// refused reports whether the server has refused the previous attempt. It also clears the error of the command, so that
// the next check does not see an outdated error. The caller holds mu.
func (m *mark) refused() bool {
	if m.cmd == nil {
		return false
	}
	err := m.cmd.Err()
	m.cmd.SetErr(nil)
	return err != nil && m.client.refusal(err) != nil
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
func (m *mark) String() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed && m.shared && !m.done { // a hook might send the text in place of the mark
		return withdrawn
	}
	m.printed = true
	return string(m.text)
}

// close prevents further attempts to send the command. It returns the number of times that the server may have executed
// the command, or unknown, or unseen.
func (m *mark) close() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	if m.sent == 0 && m.printed {
		return unseen
	}
	return m.sent
}
