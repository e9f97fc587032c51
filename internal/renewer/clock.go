package renewer

import (
	"time"

	"github.com/redlatch/redlatch/internal/machine"
)

// leap is the smallest gain of the wall clock over the monotonic clock that counts as a jump. A jump between two checks
// means that the wall clock was set forward or the machine was suspended. Smaller gains are drift.
const leap = time.Millisecond

// A clock compares the wall clock of a machine with its monotonic clock.
type clock struct {
	machine machine.Machine
	locks   int
	start   time.Time     // the time of the first reading
	ahead   time.Duration // how much the wall clock has gained on the monotonic clock since start
}

// clock returns the clock of the given machine, creating it if necessary. The caller holds mu.
func (r *Renewer) clock(of machine.Machine) *clock {
	for _, c := range r.clocks {
		if c.machine == of {
			return c
		}
	}
	c := &clock{machine: of, start: of.Now()}
	r.clocks = append(r.clocks, c)
	return c
}

// clocksLeapt reports whether a wall clock has leapt ahead since the last call. The caller holds mu.
func (r *Renewer) clocksLeapt() bool {
	leapt := false
	for _, c := range r.clocks {
		leapt = c.leapt() || leapt
	}
	return leapt
}

func (c *clock) leapt() bool {
	now := c.machine.Now()
	before := c.ahead
	c.ahead = now.Round(0).Sub(c.start.Round(0)) - now.Sub(c.start)
	if c.ahead > before && c.ahead < before+leap { // so that small differences add up
		c.ahead = before
	}
	return c.ahead >= before+leap
}
