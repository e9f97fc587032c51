package driver

import (
	"sync"
	"time"
)

// A Usage measures for how long the commands of locks hold at least half of a client's connections: see [Call.Connected]. It is
// safe for concurrent use.
type Usage struct {
	mu      sync.Mutex
	half    int           // guarded by mu
	held    int           // guarded by mu
	busy    time.Duration // the result of Busy at the time updated; guarded by mu
	updated time.Time     // guarded by mu
}

// SetSize tells u how many connections the client has, or 0 if a driver does not know. Call it before the first command.
func (u *Usage) SetSize(connections int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.half = max(u.half, connections/2, 1)
}

// Busy returns the total time so far.
func (u *Usage) Busy() time.Duration { return u.add(0) }

// add records that a command has received or returned a connection, and returns the total time so far.
func (u *Usage) add(change int) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	if u.held >= u.half {
		u.busy += now.Sub(u.updated)
	}
	u.updated = now
	u.held += change
	return u.busy
}
