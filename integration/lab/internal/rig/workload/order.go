package workload

import (
	"cmp"
	"slices"
	"time"
)

// A call is overtaken if a call that arrived more than this much later acquires the lock first. Calls that arrive closer
// together have no certain order, because a process can wait for a processor.
const orderTolerance = 20 * time.Millisecond

// Overtaken returns how many holds began after the hold of a later arrival. The holds are sorted by their start.
func Overtaken(holds []Call) (n int) {
	var latest time.Duration // arrival so far
	for _, c := range holds {
		if latest > c.Called+orderTolerance {
			n++
		}
		latest = max(latest, c.Called)
	}
	return n
}

// Gaps returns the idle time of the lock before each hold whose call was waiting. The holds are sorted by their start.
func Gaps(holds []Call) (times []time.Duration) {
	for i := 1; i < len(holds); i++ {
		if released := holds[i-1].Ended; holds[i].Called < released {
			times = append(times, holds[i].Answered-released)
		}
	}
	return times
}

// SortByStart sorts holds by their start.
func SortByStart(holds []Call) {
	slices.SortFunc(holds, func(a, b Call) int { return cmp.Compare(a.Answered, b.Answered) })
}
