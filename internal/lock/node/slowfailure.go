package node

import (
	"time"

	"github.com/redlatch/redlatch/internal/health"
)

// SlowFailure returns the error of the latest request if that request has failed slowly, for a reason that concerns the whole
// server. Otherwise, it returns nil. Clients such as go-redis retry, so a dead or loading server would delay a try almost as a
// silent one does.
func (s *Server) SlowFailure() error {
	if err := s.slowFailure.Load(); err != nil {
		return *err
	}
	return nil
}

// recordSlowFailure updates SlowFailure with the result of a request from the time sent. A prompt error costs no time, and so does
// not count.
func (s *Server) recordSlowFailure(sent time.Time, err error) {
	if err == nil || !health.StopsEverything(err) || time.Since(sent) <= minSlow {
		s.slowFailure.Store(nil)
		return
	}
	failure := err // only this copy escapes to the heap
	s.slowFailure.Store(&failure)
}
