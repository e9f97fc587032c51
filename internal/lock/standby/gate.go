package standby

import (
	"context"
	"time"
)

// A Gate limits the polls of a Locker that are under way. With thousands of jobs at one tick, the polls would otherwise fill the
// client's queue. The retentions and renewals behind them would time out, and finished jobs would run again.
type Gate chan struct{}

// NewGate returns a Gate with the given number of seats.
func NewGate(seats int) Gate { return make(Gate, seats) }

// takeSeat waits for the turn of the next poll. The caller must call leave after that poll. The last poll of a call needs no seat,
// because the polls ahead of it may wait for a server that hangs.
func (s *Standby) takeSeat(ctx context.Context) (leave func()) {
	last := time.NewTimer(s.call.MaxWait - s.elapsed())
	defer last.Stop()
	select {
	case s.call.Gate <- struct{}{}:
		return func() { <-s.call.Gate }
	case <-last.C:
	case <-ctx.Done():
	case <-s.call.Closed:
	}
	return func() {}
}
