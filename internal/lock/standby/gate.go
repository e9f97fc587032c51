package standby

import (
	"context"
	"sync/atomic"
	"time"
)

// A Gate limits the polls of a Locker that are under way. With thousands of jobs at one tick, the polls would otherwise fill the
// client's queue. The retentions and renewals behind them would time out, and finished jobs would run again. A Gate is safe for
// concurrent use.
type Gate struct {
	seats chan struct{}
	polls atomic.Int64 // those that have a seat, or wait for one
}

// Open prepares g for the given number of polls at a time.
func (g *Gate) Open(seats int) { g.seats = make(chan struct{}, seats) }

// backlog returns how long a new poll waits for its seat, if each poll takes the given time.
func (g *Gate) backlog(poll time.Duration) time.Duration {
	rounds := g.polls.Load() / int64(cap(g.seats))
	return time.Duration(rounds) * poll
}

// takeSeat waits for the turn of the next poll. The caller must call leave after that poll. The last poll of a call needs no seat,
// because the polls ahead of it may wait for a server that hangs.
func (s *Standby) takeSeat(ctx context.Context) (leave func()) {
	g := s.call.Gate
	g.polls.Add(1)
	last := time.NewTimer(s.call.MaxWait - s.elapsed())
	defer last.Stop()
	select {
	case g.seats <- struct{}{}:
		return func() {
			<-g.seats
			g.polls.Add(-1)
		}
	case <-last.C:
	case <-ctx.Done():
	case <-s.call.Closed:
	}
	return func() { g.polls.Add(-1) }
}
