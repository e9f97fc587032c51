package driver

import (
	"sync"
	"sync/atomic"
	"time"
)

// A Usage measures for how long the commands of locks hold at least half of a client's connections: see [ClientCall.Connected]. It is
// safe for concurrent use.
type Usage struct {
	half atomic.Int64 // written with mu
	held atomic.Int64

	mu      sync.Mutex
	high    bool          // half of the connections were held at the time updated; guarded by mu
	busy    time.Duration // the result of Busy at that time; guarded by mu
	updated time.Time     // guarded by mu
}

// SetSize tells u how many connections the client has, or 0 if a driver does not know. Call it before the first command.
func (u *Usage) SetSize(connections int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.half.Store(max(u.half.Load(), int64(connections/2), 1))
}

// Busy returns the total time so far.
func (u *Usage) Busy() time.Duration { return u.update() }

// add records that a command has received or returned a connection. Most commands need neither the mutex nor the clock.
func (u *Usage) add(change int64) {
	after := u.held.Add(change)
	before := after - change
	if crosses := max(before, after) == u.half.Load(); crosses {
		u.update()
	}
}

// update adds the time since the previous update, and returns the total.
func (u *Usage) update() time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	if u.high {
		u.busy += now.Sub(u.updated)
	}
	u.updated = now
	u.high = u.held.Load() >= u.half.Load()
	return u.busy
}
