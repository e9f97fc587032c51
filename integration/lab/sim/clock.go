package sim

import (
	"time"

	"github.com/redlatch/redlatch/internal/proof/readings"
)

// A clock simulates the monotonic clock and the wall clock of a client's machine. All changes of the two clocks are
// known when the world begins, so the simulator can compute when a clock will show a given time.
type clock []segment // sorted by start time; the first segment starts at 0

// origin is the time that every clock shows when a world begins. This variable is set outside of synctest bubbles,
// because time.Now returns no monotonic reading inside them.
var origin = time.Now()

// A segment is a period in which both clocks run at a constant rate.
type segment struct {
	from       time.Duration // the true time at which the segment begins
	mono, wall time.Duration // what the clocks show at the beginning of the segment, counted from origin
	monoRate   float64       // 0 while the machine is suspended
	wallRate   float64
}

func newClock(rate float64) clock { return clock{{monoRate: rate, wallRate: rate}} }

// suspend stops the monotonic clock for the duration d.
func (c *clock) suspend(at, d time.Duration) {
	rate := (*c)[0].wallRate
	s := c.at(at)
	s.monoRate = 0
	*c = append(*c, s)
	s = c.at(at + d)
	s.monoRate = rate
	*c = append(*c, s)
}

// step sets the wall clock forward or back.
func (c *clock) step(at, by time.Duration) {
	s := c.at(at)
	s.wall += by
	*c = append(*c, s)
}

// at returns the state of both clocks at the time t, as a segment that begins at t.
func (c clock) at(t time.Duration) segment {
	s := c[0]
	for _, next := range c[1:] {
		if next.from > t {
			break
		}
		s = next
	}
	d := float64(t - s.from)
	s.mono += time.Duration(d * s.monoRate)
	s.wall += time.Duration(d * s.wallRate)
	s.from = t
	return s
}

// read returns the result of time.Now on the client's machine at the true time t.
func (c clock) read(t time.Duration) time.Time {
	s := c.at(t)
	return readings.With(origin.Add(s.mono), origin.Add(s.wall))
}

// timeOf returns the true time at which either the monotonic clock or the wall clock first reaches the given deadline.
// If the deadline has already passed, timeOf returns the current time.
func (c clock) timeOf(now time.Duration, until time.Time) time.Duration {
	mono, wall := until.Sub(origin), until.Round(0).Sub(origin.Round(0))
	for i, s := range c {
		end := never
		if i+1 < len(c) {
			end = c[i+1].from
		}
		if end <= now {
			continue
		}
		passed := min(s.timeOf(s.mono, s.monoRate, mono), s.timeOf(s.wall, s.wallRate, wall))
		if passed < end {
			return max(now, passed)
		}
	}
	panic("sim: the clock never reaches the time")
}

// timeOf returns the true time at which a clock reaches the target. If the clock stands still, timeOf returns the
// constant "never". The first argument is the clock's reading at the beginning of the segment.
func (s segment) timeOf(from time.Duration, rate float64, target time.Duration) time.Duration {
	switch {
	case target <= from:
		return s.from
	case rate == 0:
		return never
	}
	return s.from + time.Duration(float64(target-from)/rate)
}

// timerFiresAt returns the true time at which a timer for the deadline t fires if it is started now. The timer's
// duration is the time left until t on the monotonic clock or the wall clock, whichever is shorter. Once started, the
// timer follows only the monotonic clock.
func (c clock) timerFiresAt(now time.Duration, t time.Time) time.Duration {
	reading := c.read(now)
	left := min(t.Sub(reading), t.Round(0).Sub(reading.Round(0)))
	if left <= 0 {
		return now
	}
	mono := reading.Sub(origin) + left
	for i, s := range c {
		end := never
		if i+1 < len(c) {
			end = c[i+1].from
		}
		if end <= now {
			continue
		}
		if at := s.timeOf(s.mono, s.monoRate, mono); at < end {
			return max(now, at)
		}
	}
	panic("sim: the clock never reaches the time")
}
