package node

import (
	"errors"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// Unreachable returns the error of the latest request if the client has taken long to find no connection, or else nil. Clients
// such as go-redis retry, so a try would wait for a dead server almost as for a silent one.
func (s *Server) Unreachable() error {
	if err := s.unreachable.Load(); err != nil {
		return *err
	}
	return nil
}

// recordReach records the result of a request from the time sent. A prompt error costs no time, and so does not count.
func (s *Server) recordReach(sent time.Time, err error) {
	noConnection := errors.Is(err, pool.ErrNotSent) || errors.Is(err, pool.ErrClosed)
	if !noConnection || time.Since(sent) <= minSlow {
		s.unreachable.Store(nil)
		return
	}
	failure := err // only this copy escapes to the heap
	s.unreachable.Store(&failure)
}
