package driver

import (
	"sync"

	"github.com/redlatch/redlatch/internal/driver/role"
	"github.com/redlatch/redlatch/internal/protocol"
)

// An Outgoing is a command on its way to the client library. If its caller gives up before the driver has passed the
// command to the library, the command is never sent.
type Outgoing struct {
	Args []any // belongs to the caller: a client library must receive a copy

	mu        sync.Mutex
	begun     bool // the command may have been sent; guarded by mu
	givenUp   bool // guarded by mu
	withdrawn bool // guarded by mu
}

// Begin records that the command may be sent from now on. It returns false if the caller has given up. The command must
// then not be executed.
func (c *Outgoing) Begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begun = c.begun || !c.givenUp
	return !c.givenUp
}

// GiveUp makes later calls of Begin fail, and returns err. If no call of Begin has succeeded, the error also matches
// [pool.ErrNotSent].
func (c *Outgoing) GiveUp(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.givenUp = true
	if c.begun {
		return err
	}
	return protocol.NotSent(err)
}

// withdraw is called for an overtaken acquire. Like GiveUp, it makes later calls of Begin fail.
func (c *Outgoing) withdraw() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.givenUp = true
	c.withdrawn = true
}

// Withdrawn reports whether the command must not be written, although the client library already has it. A driver checks that
// before each attempt of a library that a cancellation does not stop. The parameter again tells whether the command was
// written before: an acquire whose caller has given up must not be repeated either.
func (c *Outgoing) Withdrawn(again bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	repeatsAcquire := again && RoleOf(c.Args) == role.Acquires
	return c.withdrawn || (c.givenUp && repeatsAcquire)
}
