package pool

import "github.com/redlatch/redlatch/internal/protocol"

// The errors of a Locker wrap these errors of its servers. Match them with errors.Is.
var (
	ErrNoAnswer     = protocol.ErrNoAnswer     // the server has not answered in time
	ErrNotSent      = protocol.ErrNotSent      // nothing was sent, as after a failed dial
	ErrClosed       = protocol.ErrClosed       // the connection was closed before the reply
	ErrClientClosed = protocol.ErrClientClosed // the program has closed the client
	ErrUnsupported  = protocol.ErrUnsupported  // the server lacks a feature that an option needs
	ErrQuarantined  = protocol.ErrQuarantined  // the server may have lost locks, and grants none yet
)

// These two types are aliases, because package protocol creates their values, and cannot import this package.

// A ServerError is an error reply, so the command had no effect. Its field Message has the text, such as "WRONGPASS …".
// Its field Err has the error of the client library, or nil.
type ServerError = protocol.ServerError

// An EvictionError means that a server refuses new locks, because it is nearly full, has evicted a key, and evicts locks
// first. Its field Policy has the maxmemory-policy.
type EvictionError = protocol.EvictionError
