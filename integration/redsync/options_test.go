package redsync

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// A situation is the state of the nodes, the lock and the context at the time of a call.
type situation struct {
	numbers []int
	down    func(*caseRunner) []int // returns the indices of the nodes that refuse connections; can be nil
	ended   bool                    // the context is cancelled before the call
	prepare func(*caseRunner, contextMutex)
}

// lockAndShorten locks the mutex, and reduces the time to live of its keys to half a minute, so that a test can see
// whether a later call extends the lock.
func lockAndShorten(r *caseRunner, m contextMutex) {
	r.lock(m)
	r.awaitKeys(m.Value())
	r.onReachable("PEXPIRE", r.lockName, 30_000)
}

var situations = map[string]situation{
	"free":            {numbers: anyNodeCount, prepare: func(*caseRunner, contextMutex) {}},
	"locked":          {numbers: anyNodeCount, prepare: lockAndShorten},
	"taken":           {numbers: anyNodeCount, prepare: func(r *caseRunner, _ contextMutex) { r.onAll("SET", r.lockName, "another") }},
	"of another type": {numbers: anyNodeCount, prepare: func(r *caseRunner, _ contextMutex) { r.onAll("RPUSH", r.lockName, "x") }},
	"lost": {numbers: anyNodeCount, prepare: func(r *caseRunner, m contextMutex) {
		lockAndShorten(r, m)
		r.onAll("DEL", r.lockName)
	}},
	"taken over": {numbers: anyNodeCount, prepare: func(r *caseRunner, m contextMutex) {
		lockAndShorten(r, m)
		r.onAll("SET", r.lockName, "another")
	}},
	"taken over on a minority": {numbers: nodeCounts(3, 5), prepare: func(r *caseRunner, m contextMutex) {
		lockAndShorten(r, m)
		r.on(r.minority(), "SET", r.lockName, "another")
	}},
	"without expiry": {numbers: anyNodeCount, prepare: func(r *caseRunner, m contextMutex) {
		lockAndShorten(r, m)
		r.onAll("PERSIST", r.lockName)
	}},
	"a minority down, free":     {numbers: nodeCounts(3, 5), down: (*caseRunner).minority, prepare: func(*caseRunner, contextMutex) {}},
	"a minority down, locked":   {numbers: nodeCounts(3, 5), down: (*caseRunner).minority, prepare: lockAndShorten},
	"a quorum down":             {numbers: anyNodeCount, down: (*caseRunner).quorum, prepare: func(*caseRunner, contextMutex) {}},
	"cancelled context, free":   {numbers: anyNodeCount, ended: true, prepare: func(*caseRunner, contextMutex) {}},
	"cancelled context, locked": {numbers: anyNodeCount, ended: true, prepare: lockAndShorten},
}

// testedOptions are the options that TestDifferentialOfOptions sets, one at a time.
var testedOptions = map[string]func(*settings){
	"none":                     func(*settings) {},
	"WithExpiry, odd":          func(set *settings) { set.expiry = 50*time.Second + 999_999*time.Nanosecond },
	"WithTries, 1":             func(set *settings) { set.tries = 1 },
	"WithRetryDelay, negative": func(set *settings) { set.delay = -time.Second },
	"WithRetryDelayFunc":       func(set *settings) { set.delays = func(tries int) time.Duration { return time.Duration(tries) } },
	"WithSetNXOnExtend":        func(set *settings) { set.setNX = true },
	"WithDriftFactor, much":    func(set *settings) { set.drift = 0.5 },
	"WithTimeoutFactor, 1":     func(set *settings) { set.timeout = 1 },
	"WithGenValueFunc":         func(set *settings) { set.gen = func() (string, error) { return "made", nil } },
	"WithGenValueFunc, odd":    func(set *settings) { set.gen = func() (string, error) { return "\x00 \xff\r\n", nil } },
	"WithValue":                func(set *settings) { set.value = "handed over" },
	"WithFailFast":             func(set *settings) { set.failFast = true },
	"WithShufflePools":         func(set *settings) { set.shuffle = true },
}

// testedCalls are the calls that TestDifferentialOfOptions makes, each on a new mutex.
var testedCalls = map[string]func(context.Context, contextMutex) (any, error){
	"Lock":    func(ctx context.Context, m contextMutex) (any, error) { return nil, m.LockContext(ctx) },
	"TryLock": func(ctx context.Context, m contextMutex) (any, error) { return nil, m.TryLockContext(ctx) },
	"Extend": func(ctx context.Context, m contextMutex) (any, error) {
		ok, err := m.ExtendContext(ctx)
		return ok, err
	},
	"Unlock": func(ctx context.Context, m contextMutex) (any, error) {
		ok, err := m.UnlockContext(ctx)
		return ok, err
	},
	"Valid": func(ctx context.Context, m contextMutex) (any, error) { ok, err := m.ValidContext(ctx); return ok, err },
}

// TestDifferentialOfOptions compares redsync with its drop-in replacement. It tests each combination of a call, an
// option and a situation. To save time, it tests each combination with only one number of nodes, and with only one of
// the two ways to use the drop-in replacement. The test fails if the results differ in any way that is not listed in
// optionDifferences.
func TestDifferentialOfOptions(t *testing.T) {
	suite.SkipIfShort(t)
	t.Parallel()
	suite.NeedServers(t)
	nodes := suite.Engine.Lease(t, suite.Images[len(suite.Images)-1]).Nodes(t, servers.Max)
	found := make(chan string, 100_000) // so large that sending never blocks
	t.Run("situations", func(t *testing.T) {
		for name, situation := range situations {
			for _, n := range situation.numbers {
				t.Run(fmt.Sprintf("%s/N=%d", name, n), func(t *testing.T) {
					t.Parallel() // each call uses a lock with a different name
					c := newOptionComparison(t, nodes[:n], name)
					for i, option := range slices.Sorted(maps.Keys(testedOptions)) {
						for k, call := range slices.Sorted(maps.Keys(testedCalls)) {
							if (i+k)%len(situation.numbers) == slices.Index(situation.numbers, n) {
								c.compare(option, call, c.runners[1+(i+k/2)%2], found)
							}
						}
					}
				})
			}
		}
	})
	close(found)
	wantAllFound(t, optionDifferences, found)
}

// An optionComparison compares the libraries in one situation, on the given nodes.
type optionComparison struct {
	t       *testing.T
	name    string
	runners []*caseRunner // one runner for each element of libraries, in the same order
	runs    int
}

func newOptionComparison(t *testing.T, nodes []*servers.Server, name string) *optionComparison {
	c := &optionComparison{t: t, name: name}
	for _, library := range libraries {
		r := newCaseRunner(t, library, nodes)
		if down := situations[name].down; down != nil {
			r.down = down(r)
		}
		r.connect()
		c.runners = append(c.runners, r)
	}
	return c
}

// compare makes the same call with redsync and with the drop-in replacement, and compares the results. The given runner
// uses the drop-in replacement.
func (c *optionComparison) compare(option, call string, ours *caseRunner, found chan<- string) {
	c.t.Helper()
	checkDifferences(c.t, c.name, optionDifferences, found, func(bool) (*caseRunner, *caseRunner) {
		c.runs++
		theirs := c.runners[0]
		for _, r := range []*caseRunner{theirs, ours} {
			r.lockName = fmt.Sprintf("%s N=%d: %s %s, %s %d", c.name, len(r.nodes), call, option, r.library, c.runs)
			r.results = nil
		}
		c.run(theirs, option, call, nil)
		c.run(ours, option, call, theirs.results)
		return theirs, ours
	})
}

// run makes the call with the library of r, and records the results in r. The argument "theirs" contains the results of
// redsync. It must be nil if r itself uses redsync.
func (c *optionComparison) run(r *caseRunner, option, call string, theirs []string) {
	valuesMade, delaysMade := 0, 0
	var validity time.Duration
	m := r.newMutex(testedOptions[option], func(set *settings) {
		validity = set.expiry - time.Duration(float64(set.expiry)*set.drift)
		if gen := set.gen; gen != nil {
			set.gen = func() (string, error) { valuesMade++; return gen() }
		}
		if delays := set.delays; delays != nil {
			set.delays = func(tries int) time.Duration { delaysMade += tries; return delays(tries) }
		}
	})
	situations[c.name].prepare(r, m)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if situations[c.name].ended {
		cancel()
	}
	start := time.Now()
	until := m.Until()
	r.call(call, m, func(m contextMutex) (any, error) { return testedCalls[call](ctx, m) })
	r.record(call+": until is unchanged, or follows from the options",
		m.Until().Equal(until) || m.Until().Sub(start.Add(validity)).Abs() < 5*time.Second)
	r.record(call+", values and delays", valuesMade, delaysMade)

	label := call + ", keys"
	if theirs == nil {
		failFast := option == "WithFailFast" // without this option, redsync waits for all nodes
		r.record(label, r.keysWithin(m, 50*time.Millisecond, func(string) bool { return !failFast }))
		return
	}
	r.record(label, r.keysWithin(m, time.Second, func(got string) bool {
		their, our := theirs[len(r.results)], label+": "+got
		return their == our || optionDifferences[c.name][their+" -> "+our] != reason{}
	}))
}

// optionDifferences lists the intended differences for each situation. It has the same format as the map named
// differences in cases_test.go.
var optionDifferences = map[string]map[string]reason{
	"a minority down, free": {
		"Extend, keys: mine for a minute -> Extend, keys: none":                             noLockByExtend,
		"Extend: true nil new until -> Extend: false taken":                                 noLockByExtend,
		"Unlock: false expired, node failed -> Unlock: false expired, the lock is not held": noRequestIfNotHeld,
	},
	"a minority down, locked": {
		"Lock, keys: mine for a minute -> Lock, keys: mine for half a minute": sameValueKept,
		"Lock: nil new until -> Lock: taken":                                  sameValueKept,
		"TryLock, keys: none -> TryLock, keys: mine for half a minute":        sameValueKept,
		"Valid: true node failed -> Valid: true nil":                          validIgnoresMinority,
	},
	"a quorum down": {
		"Extend, keys: mine for a minute -> Extend, keys: none":                             noLockByExtend,
		"Extend: false node failed -> Extend: false taken":                                  noRequestIfNotHeld,
		"Extend: false node failed, node taken -> Extend: false taken":                      noRequestIfNotHeld,
		"Unlock: false expired, node failed -> Unlock: false expired, the lock is not held": noRequestIfNotHeld,
		"Unlock: false node failed -> Unlock: false expired, the lock is not held":          noRequestIfNotHeld,
	},
	"taken": {
		"Unlock: false taken -> Unlock: false expired, the lock is not held": noRequestIfNotHeld,
	},
	"cancelled context, free": {
		"Extend, keys: mine for a minute -> Extend, keys: none":                 cancelledContextFails,
		"Extend: false taken -> Extend: false canceled, node failed":            cancelledContextFails,
		"Extend: true nil new until -> Extend: false canceled, node failed":     cancelledContextFails,
		"Lock, keys: mine for a minute -> Lock, keys: none":                     cancelledContextFails,
		"Lock, values and delays: 1 0 -> Lock, values and delays: 0 0":          cancelledContextFails,
		"Lock: nil new value new until -> Lock: == ErrFailed, canceled":         cancelledContextFails,
		"Lock: nil new value new until -> Lock: canceled, node failed":          cancelledContextFails,
		"TryLock, keys: mine for a minute -> TryLock, keys: none":               cancelledContextFails,
		"TryLock, values and delays: 1 0 -> TryLock, values and delays: 0 0":    cancelledContextFails,
		"TryLock: nil new value new until -> TryLock: canceled, node failed":    cancelledContextFails,
		"Unlock: false expired -> Unlock: false canceled, node failed":          backgroundUnlock.sometimes(),
		"Unlock: false expired -> Unlock: false canceled, expired, node failed": backgroundUnlock.sometimes(),
		"Unlock: false expired -> Unlock: false expired, the lock is not held":  noRequestIfNotHeld,
		"Valid: false taken -> Valid: false canceled, node failed":              cancelledContextFails,
	},
	"cancelled context, locked": {
		"Extend, keys: mine for a minute -> Extend, keys: mine for half a minute": cancelledContextFails,
		"Extend: true nil new until -> Extend: false canceled, node failed":       cancelledContextFails,
		"Lock, keys: none -> Lock, keys: mine for half a minute":                  cancelledContextFails,
		"Lock, values and delays: 0 1 -> Lock, values and delays: 0 0":            cancelledContextFails,
		"Lock, values and delays: 2 0 -> Lock, values and delays: 1 0":            cancelledContextFails,
		"Lock: == ErrFailed -> Lock: == ErrFailed, canceled":                      cancelledContextFails,
		"Lock: taken -> Lock: == ErrFailed, canceled":                             cancelledContextFails.sometimes(),
		"Lock: taken -> Lock: canceled, node failed":                              cancelledContextFails,
		"TryLock, keys: none -> TryLock, keys: mine for half a minute":            cancelledContextFails,
		"TryLock, values and delays: 2 0 -> TryLock, values and delays: 1 0":      cancelledContextFails,
		"TryLock: taken -> TryLock: canceled, node failed":                        cancelledContextFails,
		"Unlock: true nil -> Unlock: false canceled, node failed":                 backgroundUnlock.sometimes(),
		"Valid: true nil -> Valid: false canceled, node failed":                   cancelledContextFails,
	},
	"without expiry": {
		"Lock, keys: mine for a minute -> Lock, keys: mine without expiry": sameValueKept,
		"Lock: nil new until -> Lock: taken":                               sameValueKept,
		"TryLock, keys: none -> TryLock, keys: mine without expiry":        sameValueKept,
	},
	"free": {
		"Extend, keys: mine for a minute -> Extend, keys: none":                noLockByExtend,
		"Extend: true nil new until -> Extend: false taken":                    noLockByExtend,
		"Unlock: false expired -> Unlock: false expired, the lock is not held": noRequestIfNotHeld,
	},
	"locked": {
		"Lock, keys: mine for a minute -> Lock, keys: mine for half a minute": sameValueKept,
		"Lock: nil new until -> Lock: taken":                                  sameValueKept,
		"TryLock, keys: none -> TryLock, keys: mine for half a minute":        sameValueKept,
	},
	"of another type": {
		"Extend: false node failed -> Extend: false taken":                         noRequestIfNotHeld,
		"Unlock: false node failed -> Unlock: false expired, the lock is not held": noRequestIfNotHeld,
	},
	"taken over on a minority": {
		"Lock, keys: another's without expiry and mine for a minute -> Lock, keys: another's without expiry and mine for half a minute": sameValueKept,
		"Lock: nil new until -> Lock: taken": sameValueKept,
		"TryLock, keys: another's without expiry and none -> TryLock, keys: another's without expiry and mine for half a minute": sameValueKept,
		"Valid: true node taken -> Valid: true nil": validIgnoresMinority,
	},
}
