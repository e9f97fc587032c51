package driver

import (
	"sync"
	"time"
)

// A Usage counts the connections of a client that renewals hold. It is safe for concurrent use.
type Usage struct {
	mu      sync.Mutex
	held    int       // guarded by mu
	half    int       // half of the client's connections; guarded by mu
	wasHigh time.Time // when the renewals last held so many; guarded by mu
}

// SetSize tells u how many connections the client has. Call it before the first command.
func (u *Usage) SetSize(connections int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.half = max(connections/2, 1)
}

// add records that a renewal has received or returned a connection.
func (u *Usage) add(change int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.held >= u.half {
		u.wasHigh = time.Now()
	}
	u.held += change
}

// Low reports whether renewals have held fewer than half of the connections throughout the given time.
func (u *Usage) Low(during time.Duration) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.held < u.half && time.Since(u.wasHigh) >= during
}
