package demo

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// spans is a list of time intervals in chronological order. A span does not include the time at which it ends. The last
// span may still be open.
type spans []span

type span struct{ from, to time.Duration }

const forever = time.Duration(math.MaxInt64)

func (s *spans) open(at time.Duration) { *s = append(*s, span{at, forever}) }

// close ends the open span. It returns false if no span was open.
func (s spans) close(at time.Duration) bool {
	if len(s) == 0 || s[len(s)-1].to != forever {
		return false
	}
	s[len(s)-1].to = at
	return true
}

// contains reports whether one of the spans includes the given time.
func (s spans) contains(t time.Duration) bool { return s.intersects(t, t+1) }

// intersects reports whether one of the spans includes a time in the range [from, to).
func (s spans) intersects(from, to time.Duration) bool {
	// It is enough to check the last span that began before the end of the range, because all earlier spans have ended
	// sooner.
	n, _ := slices.BinarySearchFunc(s, to, func(s span, to time.Duration) int { return cmp.Compare(s.from, to) })
	return from < to && n > 0 && s[n-1].to > from
}
