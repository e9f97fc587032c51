package driver

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/traits"
)

// spareLasts is how long the spare connections stay open after the latest command.
const spareLasts = time.Second

// Spares counts the connections that a client opens only because its shared connections are silent, and closes them
// afterwards. The zero value is ready for use, and is safe for concurrent use.
type Spares struct {
	once  sync.Once     // creates slots
	slots chan struct{} // one element for each caller that waits on a spare connection

	mu    sync.Mutex
	idle  []func()    // closes one idle connection each; guarded by mu
	timer *time.Timer // calls closeIdle; guarded by mu
}

// Take waits until a command may use a spare connection. It returns false if ctx ends first. Otherwise, the caller must
// call Free once.
func (s *Spares) Take(ctx context.Context) bool {
	s.once.Do(func() { s.slots = make(chan struct{}, traits.MaxSpares) })
	select {
	case s.slots <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = slices.Delete(s.idle, max(len(s.idle)-1, 0), len(s.idle))
	return true
}

// Free lets another command use a spare connection.
func (s *Spares) Free() { <-s.slots }

// Put records that a spare connection has become idle. The argument closes such a connection.
func (s *Spares) Put(closeOne func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
	}
	s.idle = append(s.idle, closeOne)
	s.timer = time.AfterFunc(spareLasts, s.closeIdle)
}

func (s *Spares) closeIdle() {
	s.mu.Lock()
	idle := s.idle
	s.idle, s.timer = nil, nil
	s.mu.Unlock()
	for _, closeOne := range idle {
		closeOne()
	}
}
