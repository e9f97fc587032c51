package renewer

import (
	"time"

	"github.com/redlatch/redlatch/internal/lock/machine"
)

// leap is the threshold for detecting a jump of the wall clock. If the wall clock advances at least this much more than
// the monotonic clock, the Renewer assumes that the clock was set forward or the machine was suspended. Smaller
// differences are treated as drift.
//
// Exclusion: a holder does not notice a shorter suspension before its timer fires.
const leap = time.Millisecond

// A clock compares the wall clock of a machine with its monotonic clock.
type clock struct {
	machine machine.Machine
	locks   int
	start   time.Time     // the time of the first reading
	ahead   time.Duration // elapsed wall clock time minus elapsed monotonic time, both since start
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

// clocksLeapt reports whether the wall clock of any machine has jumped forward since the last call. The caller holds
// mu.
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
	if c.ahead > before && c.ahead < before+leap { // keep the old value, so that small drifts add up to a jump
		c.ahead = before
	}
	return c.ahead >= before+leap
}
