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
	round atomic.Int64 // the time.Duration in which all seats change hands, as the latest poll that has waited saw it
}

// Open prepares g for the given number of polls at a time.
func (g *Gate) Open(seats int) { g.seats = make(chan struct{}, seats) }

// backlog returns how long a new poll waits for its seat. The latency of the servers would not tell, because a replica with many
// jobs also waits for its processors.
func (g *Gate) backlog() time.Duration {
	return time.Duration(g.rounds(g.polls.Load()) * g.round.Load())
}

// rounds returns how often all seats change hands before a poll has its turn behind so many others.
func (g *Gate) rounds(ahead int64) int64 { return ahead / int64(cap(g.seats)) }

// measure records how long a poll has waited behind so many others.
func (g *Gate) measure(ahead int64, waited time.Duration) {
	if rounds := g.rounds(ahead); rounds > 0 {
		g.round.Store(int64(waited) / rounds)
	}
}

// takeSeat waits for the turn of the next poll. The caller must call leave after that poll. The last poll of a call needs no seat,
// because the polls ahead of it may wait for a server that hangs.
func (s *Standby) takeSeat(ctx context.Context) (leave func()) {
	g := s.call.Gate
	ahead := g.polls.Add(1) - 1
	arrived := s.elapsed()
	last := time.NewTimer(s.call.MaxWait - arrived)
	defer last.Stop()
	select {
	case g.seats <- struct{}{}:
		waited := s.elapsed() - arrived
		g.measure(ahead, waited)
		s.longestWait = max(s.longestWait, waited)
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
