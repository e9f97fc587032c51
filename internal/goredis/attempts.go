package goredis

import (
	"strings"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/reworded"
)

// attempts returns the number of times that the server may have executed a command, or unknown. Go-redis has returned
// the command with err. The mark may be nil.
func (c *commander) attempts(m *mark, err error) int {
	if m == nil {
		return unknown
	}
	counted := m.attempts()
	switch {
	case counted > 0:
		c.printsLike(m).Note(m.earlyPrints.Load())
		return counted
	case m.replaced(), c.Marks.Lost.Load():
		return unknown
	case counted == unknown && c.onlyObserved(m, err):
		return 0
	}
	return counted
}

// onlyObserved reports whether the hooks that have printed an unwritten mark have sent no copy of its command.
//
// A tracer and a hook that builds a new command from the text call the same methods of a mark. But a tracer also prints the
// marks that reach a connection, so a copy shows as an additional print. A wrong "true" would leave a key until it expires,
// whereas a wrong "false" costs a release. Exclusion depends on neither.
func (c *commander) onlyObserved(m *mark, err error) bool {
	if c.client.usedConnection(err) {
		return false
	}
	if isPoolTimeout(err) { // the context is still active, so even the log of this failure has counted as an early print
		return c.printsLike(m).Usual(0)
	}
	return c.printsLike(m).Usual(m.earlyPrints.Load())
}

// printsLike returns the record of the hooks through which m has passed.
func (c *commander) printsLike(m *mark) *driver.Prints {
	if m.call == nil {
		return &c.Marks.Pipelined
	}
	return &c.Marks.Single
}

// usedConnection reports whether the result of a command comes from a connection.
func (c *Client) usedConnection(err error) bool {
	replied := err == nil || c.isNull(err) || c.refusal(err) != nil
	return replied || driver.Broken(err) || reworded.ConnectionFailed(err)
}

// isPoolTimeout compares the text, because go-redis 8 does not export this error.
func isPoolTimeout(err error) bool {
	return strings.Contains(err.Error(), "redis: connection pool timeout")
}
