package sim

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A campaign plays many scenarios in parallel, one on each processor.
type campaign struct {
	seeds       func() (seed uint64, more bool) // called by several goroutines at once
	reportEvery time.Duration                   // how often to report the progress; 0: never
	keepGoing   bool                            // print each failure at once, and play the remaining seeds
	out         io.Writer

	running  []running // the scenario that each goroutine plays
	mu       sync.Mutex
	totals   totals    // guarded by mu
	failures []failure // guarded by mu
}

// The running type holds the seed and the start time of a goroutine's current scenario. The start time is 0 between two
// scenarios.
type running struct{ seed, since atomic.Int64 }

// A failure is a scenario that broke a rule.
type failure struct {
	seed uint64
	rule string // the message of the first violation
}

// The totals type sums the results of all scenarios.
type totals struct {
	scenarios, messages        int
	granted, extended, failed  int
	functions, lostLocks       int // functions that Do has run, and how many of them lost the lock
	standIns, restorations     int
	promptTicks, abandoned     int // see judge
	retained                   int // locks that WithMinHold kept locked after the function had returned
	fenced, quarantined        int // locks with a fencing token, and requests that the restart guard refused
	permits, groups, takeOvers int // composite calls that have begun their work
	readers, readerOverlaps    int // readers that have begun their work, and the pairs that held a lock together
	renewed                    int // locks of renewed Mutexes
	jobs, skipped              int // calls of Once that have run the job, and those that have returned without it
	// These fields count the violations that an injected fault explains: two clients held a lock at the same time, or a
	// fencing token did not increase.
	excused, clocksBehind int
	mostPending           int // the peak of unanswered requests from a client to a node: see maxPendingRequests
	bookings              bookingCounts
	oneNode, withGrants   int // scenarios with a single node, and those of them in which a client has accepted a grant
	real, virtual         time.Duration
	faults                [faultKinds]int
}

// stuckAfter is the time after which a scenario counts as stuck. The longest scenarios need a few seconds of processor time,
// which can take more than a minute on a busy machine.
const stuckAfter = 5 * time.Minute

// run plays scenarios until no seeds are left. Without keepGoing, it stops at the first failure.
func (c *campaign) run(t *testing.T) {
	// Collect garbage less often. Each collection frees little, because a scenario needs most of its memory until it
	// ends.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	// With that setting, the heap can grow to five times the size of the running scenarios.
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(512 << 20))
	start := time.Now()
	c.running = make([]running, runtime.GOMAXPROCS(0))
	done := make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() { c.watch(start, done) })
	var group sync.WaitGroup
	for i := range c.running {
		group.Go(func() {
			for c.keepGoing || c.ok() {
				seed, more := c.seeds()
				if !more {
					return
				}
				c.running[i].seed.Store(int64(seed))
				c.running[i].since.Store(int64(time.Since(start)) + 1)
				c.add(seed, play(t, generate(seed), nil))
				c.running[i].since.Store(0)
			}
		})
	}
	group.Wait()
	close(done)
	watch.Wait()
	c.totals.real = time.Since(start)
	slices.SortFunc(c.failures, func(a, b failure) int { return int(int64(a.seed) - int64(b.seed)) })
}

// watch reports the progress of the campaign, and exits the program if a scenario is stuck.
func (c *campaign) watch(start time.Time, done chan struct{}) {
	reported := start
	for {
		select {
		case <-done:
			return
		case <-time.After(time.Second):
		}
		now := time.Since(start)
		for i := range c.running {
			if since := c.running[i].since.Load(); since > 0 && now-time.Duration(since) > stuckAfter {
				stacks := make([]byte, 1<<20)
				fmt.Fprintf(c.out, "%s\nseed %d: does not end: still running after %v\n",
					stacks[:runtime.Stack(stacks, true)], c.running[i].seed.Load(), stuckAfter)
				os.Exit(1)
			}
		}
		if c.reportEvery > 0 && time.Since(reported) >= c.reportEvery {
			reported = time.Now()
			c.mu.Lock()
			totals := c.totals
			c.mu.Unlock()
			totals.real = now
			fmt.Fprintln(c.out, totals.progress())
		}
	}
}

func (c *campaign) ok() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.failures) == 0
}

// add adds the outcome of a scenario to the totals.
func (c *campaign) add(seed uint64, o outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(o.violations) > 0 {
		c.failures = append(c.failures, failure{seed, o.violations[0]})
		if c.keepGoing {
			fmt.Fprintf(c.out, "seed %d: %s\n", seed, o.violations[0])
		}
	}
	c.totals.scenarios++
	if w := o.world; w != nil {
		c.totals.messages += w.delivered
		c.totals.granted += w.judge.granted
		c.totals.extended += w.judge.extended
		c.totals.failed += w.judge.failed
		c.totals.functions += len(w.judge.functions)
		c.totals.lostLocks += w.judge.lostLocks
		c.totals.standIns += w.judge.standIns
		c.totals.restorations += w.judge.restorations
		c.totals.promptTicks += w.judge.promptTicks
		c.totals.abandoned += w.judge.abandoned
		c.totals.retained += len(w.judge.retained)
		c.totals.renewed += len(w.judge.renewed)
		for _, fences := range w.judge.fences {
			c.totals.fenced += len(fences)
		}
		for _, k := range w.judge.compositeCalls {
			c.totals.addComposite(k)
		}
		c.totals.bookings.add(w.judge.bookings)
		if len(w.servers) == 1 {
			c.totals.oneNode++
			c.totals.withGrants += min(w.judge.bookings.accepted, 1)
		}
		c.totals.readerOverlaps += w.judge.readerOverlaps
		c.totals.quarantined += w.judge.quarantined
		c.totals.excused += w.judge.excusedOverlaps
		c.totals.clocksBehind += w.judge.clocksBehind
		c.totals.mostPending = max(c.totals.mostPending, w.judge.mostPending)
		c.totals.virtual += o.virtual
		for k, n := range w.faults {
			c.totals.faults[k] += n
		}
	}
}

// addComposite counts a composite call if it has begun its work, or is a call of Once.
func (s *totals) addComposite(k *compositeCall) {
	switch {
	case k.cycle.method == byOnce && k.locks == nil:
		s.skipped++
	case k.cycle.method == byOnce:
		s.jobs++
	case k.locks == nil:
	case k.cycle.plan.reads:
		s.readers++
	case k.cycle.plan.permits > 0:
		s.permits++
	case k.cycle.plan.names != nil:
		s.groups++
	case k.given != "":
		s.takeOvers++
	}
}

// progress returns the progress of the campaign in one line.
func (s *totals) progress() string {
	seconds := s.real.Seconds()
	return fmt.Sprintf("%7.0f s  %9d scenarios, %5.0f/s  %6.2f virtual hours/s  %9d locks granted", seconds, s.scenarios, float64(s.scenarios)/seconds,
		s.virtual.Hours()/seconds, s.granted)
}

// String returns all totals as a table.
func (s *totals) String() string {
	var b strings.Builder
	seconds := s.real.Seconds()
	row := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-26s %s\n", name, fmt.Sprintf(format, args...))
	}
	row("scenarios", "%d in %.1f s, %.0f/s", s.scenarios, seconds, float64(s.scenarios)/seconds)
	row("virtual time", "%.0f h, %.2f h/s", s.virtual.Hours(), s.virtual.Hours()/seconds)
	row("replies", "%d, %.0f/s", s.messages, float64(s.messages)/seconds)
	row("locks granted", "%d", s.granted)
	row("locks extended", "%d", s.extended)
	row("calls that failed", "%d", s.failed)
	row("functions run", "%d, %d of which lost the lock", s.functions, s.lostLocks)
	row("stand-ins", "%d", s.standIns)
	row("composite calls", "%d with a permit, %d with several names, %d with a given value", s.permits, s.groups, s.takeOvers)
	row("renewed mutexes", "%d", s.renewed)
	row("calls of Once", "%d ran the job, %d did not, %d of which gave up", s.jobs, s.skipped, s.abandoned)
	row("ticks of an idle job", "%d ran at once", s.promptTicks)
	row("readers", "%d; %d pairs held a lock together", s.readers, s.readerOverlaps)
	row("bookings", "%d; %d grants arrived, %d accepted, in %d of %d scenarios with one node",
		s.bookings.requests, s.bookings.arrived, s.bookings.accepted, s.withGrants, s.oneNode)
	row("ghosts", "%d keys were granted after their attempt had ended, and expired", s.bookings.ghosts)
	row("locks retained", "%d; %d requests set such a key again", s.retained, s.restorations)
	row("fencing tokens", "%d; %d pairs do not rise, because a clock was behind", s.fenced, s.clocksBehind)
	row("refused by restart guard", "%d", s.quarantined)
	row("excused", "%d pairs of holders, because nodes lost data", s.excused)
	row("pending requests", "at most %d from one client to one node, in addition to those of its calls", s.mostPending)
	row("faults", "")
	for k, n := range s.faults {
		row("  "+faultKind(k).String(), "%d", n)
	}
	return b.String()
}
