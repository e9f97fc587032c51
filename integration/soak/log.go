package soak

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// A call is reported as too slow only if it exceeds its expected duration by more than this tolerance. The value is
// generous, because a busy machine can delay a call, and the test only has to find calls that hang.
const tolerance = 10 * time.Second

// A log records the history of a round. All times are measured from the beginning of the round. A log is safe for
// concurrent use.
type log struct {
	start time.Duration // the time of Clock at the beginning of the round

	mu         sync.Mutex
	calls      []history.Call  // guarded by mu
	events     []history.Event // the faults of nodes and clients; guarded by mu
	violations []string        // guarded by mu
	stats      Stats           // guarded by mu
}

// Stats contains the statistics of one or more rounds.
type Stats struct {
	Rounds, Calls, Locks, Extensions, Failed int
	AfterExpiry                              int  // locks acquired after the previous holder's lock had expired
	Pace                                     Pace // the slowest pace that was used
	Longest                                  time.Duration
	LongestCall                              string
	Faults                                   map[string]int
	Verdicts                                 map[string]int
}

// Add returns the sum of s and o.
func (s Stats) Add(o Stats) Stats {
	s.Rounds += o.Rounds
	s.Calls += o.Calls
	s.Locks += o.Locks
	s.Extensions += o.Extensions
	s.Failed += o.Failed
	s.AfterExpiry += o.AfterExpiry
	s.Pace = max(s.Pace, o.Pace)
	if o.Longest > s.Longest {
		s.Longest, s.LongestCall = o.Longest, o.LongestCall
	}
	s.Faults, s.Verdicts = sum(s.Faults, o.Faults), sum(s.Verdicts, o.Verdicts)
	return s
}

func sum(a, b map[string]int) map[string]int {
	all := make(map[string]int)
	for _, m := range []map[string]int{a, b} {
		for key, n := range m {
			all[key] += n
		}
	}
	return all
}

func newLog() *log {
	return &log{start: Clock(), stats: Stats{Rounds: 1, Faults: make(map[string]int), Verdicts: make(map[string]int)}}
}

// now returns the time since the beginning of the round.
func (l *log) now() time.Duration { return Clock() - l.start }

// This method adds c to the history. The times in c must come from Clock.
func (l *log) call(c history.Call) {
	c.Start, c.End = c.Start-l.start, c.End-l.start
	if c.Until != 0 {
		c.Until -= l.start
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = append(l.calls, c)
	l.stats.Calls++
	switch {
	case !c.OK:
		l.stats.Failed++
	case c.Op == history.Lock:
		l.stats.Locks++
	case c.Op == history.Extend:
		l.stats.Extensions++
	}
}

// checkDuration records a violation if a call took much longer than the given bound. The measured duration excludes any
// time during which the process was stopped.
func (l *log) checkDuration(c history.Call, took, bound time.Duration) {
	l.mu.Lock()
	if took > l.stats.Longest {
		l.stats.Longest, l.stats.LongestCall = took, c.Op.String()
	}
	l.mu.Unlock()
	if took > bound+tolerance {
		l.addViolation("%s of %q by %s took %v, but at most %v is expected: %s", c.Op, c.Name, c.Client, took, bound, c.Err)
	}
}

// fault records the start of a fault. It increments the counter for that kind of fault, and adds the formatted message
// to the history.
func (l *log) fault(kind, format string, args ...any) {
	l.mu.Lock()
	l.stats.Faults[kind]++
	l.mu.Unlock()
	l.event(format, args...)
}

// pace records the pace that applies from now on.
func (l *log) pace(p Pace) {
	l.mu.Lock()
	l.stats.Pace = p
	l.mu.Unlock()
	l.event("the pace is %v", p)
}

// event records the beginning or the end of a fault, or another event of the round.
func (l *log) event(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, history.Event{At: l.now(), Column: faults, Text: fmt.Sprintf(format, args...)})
}

// addViolation records a problem that makes the round fail.
func (l *log) addViolation(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.violations = append(l.violations, fmt.Sprintf(format, args...))
}

// workersLockedSince returns the workers that have acquired a lock since the given time. It ignores calls of Lock that
// began earlier.
func (l *log) workersLockedSince(at time.Duration) map[string]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	got := make(map[string]bool)
	for _, c := range l.calls {
		if c.OK && c.Op == history.Lock && c.Start >= at {
			got[c.Client] = true
		}
	}
	return got
}

// figures returns the current statistics.
func (l *log) figures() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	s.Faults, s.Verdicts = maps.Clone(s.Faults), maps.Clone(s.Verdicts)
	return s
}
