// Package history analyzes the recorded calls of clients that use a lock. It detects whether two clients ever held the
// lock at the same time.
//
// The package does not depend on a server, so it works with both simulated and real servers.
package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// An Op is a method that a client calls.
type Op uint8

const (
	Lock Op = 1 + iota // Lock or TryLock
	Extend
	Unlock
	Valid
)

// String returns the name of the method.
func (op Op) String() string {
	switch op {
	case Lock:
		return "Lock"
	case Extend:
		return "Extend"
	case Unlock:
		return "Unlock"
	case Valid:
		return "Valid"
	}
	return fmt.Sprintf("Op(%d)", uint8(op))
}

// A Call records one call of a method from the caller's point of view. All times are offsets from a common starting
// point on one monotonic clock.
type Call struct {
	Client string
	Name   string // the name of the lock
	Value  string // the value of the lock that the call has acquired, extended, released or checked
	Op     Op
	OK     bool

	// Start is the time before the call, and End is the time after it.
	Start, End time.Duration

	// Until is the time at which the caller expects the lock to expire. Only a successful Lock or Extend sets it.
	Until time.Duration

	Err string `json:",omitempty"`
}

// A Hold is a period in which a client held a lock, from the client's point of view.
type Hold struct {
	Client, Name, Value string

	// From is the time at which the client acquired the lock. To is the time at which the lock expired or the client
	// called Unlock, whichever was earlier. From is never later than To.
	From, To time.Duration
}

// String describes the hold.
func (h Hold) String() string {
	return fmt.Sprintf("%s held %q as %s from %v to %v", h.Client, h.Name, h.Value, h.From, h.To)
}

// Holds returns the periods in which the callers held a lock, ordered by start time. A successful Extend moves the end
// of the current period. If that period is already over when Extend returns, a new period begins.
func Holds(calls []Call) []Hold {
	byEnd := slices.Clone(calls)
	slices.SortStableFunc(byEnd, func(a, b Call) int { return cmp.Compare(a.End, b.End) })
	unlocked := make(map[string]time.Duration) // for each value of a lock: when Unlock was first called
	for _, c := range byEnd {
		if at, found := unlocked[c.Value]; c.Op == Unlock && (!found || c.Start < at) {
			unlocked[c.Value] = c.Start
		}
	}
	var holds []Hold
	last := make(map[string]int) // for each value of a lock: the index of its latest hold
	for _, c := range byEnd {
		if !c.OK || c.Op != Lock && c.Op != Extend {
			continue
		}
		to := c.Until
		if at, found := unlocked[c.Value]; found {
			to = min(to, at)
		}
		if i, found := last[c.Value]; found && c.End <= holds[i].To {
			holds[i].To = max(to, c.End) // Extend can also shorten the hold, but not to a time before Extend returns
			continue
		}
		last[c.Value] = len(holds)
		holds = append(holds, Hold{c.Client, c.Name, c.Value, c.End, max(to, c.End)})
	}
	return holds
}

// An Overlap is a pair of periods during which two clients held the same lock at once.
type Overlap struct{ First, Second Hold }

// String describes both holds.
func (o Overlap) String() string {
	return fmt.Sprintf("two holders for %v:\n  %v\n  %v", min(o.First.To, o.Second.To)-o.Second.From, o.First, o.Second)
}

// Overlaps finds all cases in which a lock had two holders at once. It returns the pairs of periods that overlap in
// time and have the same Name but a different Value. Two periods do not overlap if one ends exactly when the other
// begins.
func Overlaps(holds []Hold) []Overlap {
	byFrom := slices.Clone(holds)
	slices.SortStableFunc(byFrom, func(a, b Hold) int { return cmp.Compare(a.From, b.From) })
	open := make(map[string][]Hold) // for each name of a lock: the holds that may not have ended yet
	var overlaps []Overlap
	for _, h := range byFrom {
		still := open[h.Name][:0]
		for _, o := range open[h.Name] {
			if o.To <= h.From {
				continue
			}
			still = append(still, o)
			if o.Value != h.Value && h.From < h.To {
				overlaps = append(overlaps, Overlap{o, h})
			}
		}
		open[h.Name] = append(still, h)
	}
	return overlaps
}
