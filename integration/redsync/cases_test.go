package redsync

import (
	"context"
	"errors"
	"flag"
	"strings"
	"time"

	"github.com/redlatch/redlatch/integration/internal/admin"
)

// allCasesSelected reports whether the flag -run selects all test cases.
func allCasesSelected() bool {
	run := flag.Lookup("test.run").Value.String()
	return run == "" || !strings.Contains(run, "/")
}

var cases = []struct {
	name    string
	numbers []int
	run     func(*caseRunner)
}{
	{"free", anyNodeCount, func(r *caseRunner) {
		m := r.mutex()
		r.record("before", m.Name(), m.Value() == "", m.Until().IsZero())
		start := time.Now()
		r.lock(m)
		validity := m.Until().Sub(start).Round(time.Second)
		r.record("valid for", validity, len(m.Value()))
		r.awaitKeys(m.Value())
		r.keys(m, "mine for a minute")
		r.valid(m)
		r.onAll("PEXPIRE", r.lockName, 30_000)
		r.extend(m)
		r.keys(m, "mine for a minute")
		r.unlock(m)
		r.keys(m, "none")
		r.unlock(m)
		r.tryLock(m)
		r.unlock(m)
	}},
	{"with contexts", anyNodeCount, func(r *caseRunner) {
		m := r.mutex()
		for _, ctx := range []context.Context{context.Background(), nil} {
			r.call("LockContext", m, func(m contextMutex) (any, error) { return nil, m.LockContext(ctx) })
			r.awaitKeys(m.Value())
			r.call("ExtendContext", m, func(m contextMutex) (any, error) { ok, err := m.ExtendContext(ctx); return ok, err })
			r.call("ValidContext", m, func(m contextMutex) (any, error) { ok, err := m.ValidContext(ctx); return ok, err })
			r.call("UnlockContext", m, func(m contextMutex) (any, error) { ok, err := m.UnlockContext(ctx); return ok, err })
			r.keys(m, "none")
			r.call("TryLockContext", m, func(m contextMutex) (any, error) { return nil, m.TryLockContext(ctx) })
			r.unlock(m)
			r.keys(m, "none")
		}
	}},
	{"taken", anyNodeCount, func(r *caseRunner) {
		r.onAll("SET", r.lockName, "another")
		for _, change := range []func(*settings){
			func(*settings) {},
			func(set *settings) { set.failFast = true },
			func(set *settings) { set.shuffle = true },
			func(set *settings) { set.value = "handed over" },
		} {
			m := r.mutex(change)
			r.lock(m)
			r.tryLock(m)
			r.keys(m, "another's without expiry")
		}
		m := r.mutex(func(set *settings) { set.value = "lost" })
		r.valid(m)
		r.extend(m)
		r.unlock(m)
		r.keys(m, "another's without expiry")
	}},
	{"taken on a minority", nodeCounts(3, 5), func(r *caseRunner) {
		r.on(r.minority(), "SET", r.lockName, "another")
		m := r.mutex()
		r.lock(m)
		r.keys(m, "another's without expiry and mine for a minute")
		r.valid(m)
		r.extend(m)
		r.unlock(m)
		r.keys(m, "another's without expiry and none")
	}},
	{"taken on a quorum", nodeCounts(3, 5), func(r *caseRunner) {
		r.on(r.quorum(), "SET", r.lockName, "another")
		m := r.mutex()
		r.lock(m)
		r.keys(m, "another's without expiry and none")
	}},
	{"key deleted", anyNodeCount, func(r *caseRunner) {
		m := r.lockedMutex()
		r.onAll("DEL", r.lockName)
		r.valid(m)
		r.extend(m)
		r.unlock(m)
		r.keys(m, "none")
	}},
	{"expired", nodeCounts(1, 3), func(r *caseRunner) {
		// The node timeout is as long as the expiry.
		m := r.mutex(func(set *settings) { set.expiry, set.timeout = time.Second, 1 })
		r.lock(m)
		r.awaitExpiry()
		r.extend(m)
		r.unlock(m)
		r.keys(m, "none")
	}},
	{"taken over", anyNodeCount, func(r *caseRunner) {
		m := r.lockedMutex()
		r.onAll("SET", r.lockName, "another")
		r.valid(m)
		r.extend(m)
		r.unlock(m)
		r.keys(m, "another's without expiry")
	}},
	{"of another type", anyNodeCount, func(r *caseRunner) {
		r.onAll("RPUSH", r.lockName, "x")
		m := r.mutex(func(set *settings) { set.value = "v" })
		r.lock(m)
		r.tryLock(m)
		r.extend(m)
		r.unlock(m)
		r.valid(m)
		r.keys(m, "list")
	}},
	{"a minority down", nodeCounts(3, 5), func(r *caseRunner) {
		r.down = r.minority()
		m := r.lockedMutex()
		r.keys(m, "mine for a minute")
		r.extend(m)
		r.valid(m)
		other := r.mutex()
		r.lock(other)
		r.unlock(m)
		r.keys(m, "none")
	}},
	{"a quorum down", anyNodeCount, func(r *caseRunner) {
		r.down = r.quorum()
		m := r.mutex(func(set *settings) { set.value = "v" })
		r.lock(m)
		r.tryLock(m)
		r.extend(m)
		r.unlock(m)
		r.valid(m)
		if len(r.reachable()) > 0 {
			r.keys(m, "none")
		}
	}},
	{"one down and one taken", nodeCounts(3), func(r *caseRunner) {
		r.down = []int{0}
		r.on([]int{1}, "SET", r.lockName, "another")
		m := r.mutex()
		r.lock(m)
		r.keys(m, "another's without expiry and none")
	}},
	{"a minority paused", nodeCounts(3, 5), func(r *caseRunner) {
		m := r.lockedMutex()
		admin.All(r.t, r.nodes[:len(r.minority())], admin.Paused.Begin)
		r.extend(m)
		r.unlock(m)
		r.tryLock(m)
		r.unlock(m)
		admin.All(r.t, r.nodes[:len(r.minority())], admin.Paused.End)
		r.keys(m, "none")
	}},
	{"all paused", nodeCounts(1), func(r *caseRunner) {
		m := r.lockedMutex(func(set *settings) { set.timeout = 0.005 })
		admin.All(r.t, r.nodes, admin.Paused.Begin)
		r.extend(m)
		r.unlock(m)
		r.tryLock(r.mutex(func(set *settings) { set.timeout = 0.005 }))
		admin.All(r.t, r.nodes, admin.Paused.End)
		r.keys(m, "none")
	}},
	{"context ends while all are paused", nodeCounts(1), func(r *caseRunner) {
		m := r.lockedMutex()
		admin.All(r.t, r.nodes, admin.Paused.Begin)
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		r.call("ExtendContext", m, func(m contextMutex) (any, error) { ok, err := m.ExtendContext(ctx); return ok, err })
		admin.All(r.t, r.nodes, admin.Paused.End)
		r.keys(m, "mine for a minute")
	}},
	{"context ended before", anyNodeCount, func(r *caseRunner) {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		m := r.mutex()
		r.call("LockContext", m, func(m contextMutex) (any, error) { return nil, m.LockContext(ctx) })
		r.call("TryLockContext", m, func(m contextMutex) (any, error) { return nil, m.TryLockContext(ctx) })
		r.onAll("DEL", r.lockName) // redsync may have acquired the lock
		m = r.lockedMutex()
		r.call("ExtendContext", m, func(m contextMutex) (any, error) { ok, err := m.ExtendContext(ctx); return ok, err })
		r.call("UnlockContext", m, func(m contextMutex) (any, error) { ok, err := m.UnlockContext(ctx); return ok, err })
		r.keys(m, "none")
	}},
	{"context ends in a delay", anyNodeCount, func(r *caseRunner) {
		r.onAll("SET", r.lockName, "another")
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		m := r.mutex(func(set *settings) {
			set.delays = func(int) time.Duration { cancel(); return time.Minute }
		})
		r.call("LockContext", m, func(m contextMutex) (any, error) { return nil, m.LockContext(ctx) })
		r.keys(m, "another's without expiry")
	}},
	{"delays", anyNodeCount, func(r *caseRunner) {
		r.onAll("SET", r.lockName, "another")
		var delays []int
		made := 0
		m := r.mutex(func(set *settings) {
			set.tries = 4
			set.delays = func(n int) time.Duration { delays = append(delays, n); return -1 }
			set.gen = func() (string, error) { made++; return "made", nil }
		})
		r.lock(m)
		r.record("delays", delays, made)
	}},
	{"values", anyNodeCount, func(r *caseRunner) {
		m := r.mutex(func(set *settings) { set.gen = func() (string, error) { return "made", nil } })
		r.lock(m)
		r.record("value", m.Value())
		r.awaitKeys("made")
		r.unlock(m)
		r.keys(m, "none")
		failure := errors.New("no value")
		err := r.lock(r.mutex(func(set *settings) { set.gen = func() (string, error) { return "", failure } }))
		r.record("same error", err == failure)
	}},
	{"drift", anyNodeCount, func(r *caseRunner) {
		m := r.mutex(func(set *settings) { set.drift = 0.5 })
		start := time.Now()
		r.lock(m)
		r.record("valid for", m.Until().Sub(start).Round(time.Second))
		r.unlock(m)
	}},
	{"invalid settings", anyNodeCount, func(r *caseRunner) {
		for _, change := range []func(*settings){
			func(set *settings) { set.tries = 0 },
			func(set *settings) { set.drift = 1 },
		} {
			m := r.mutex(change)
			r.lock(m)
			r.keys(m, "none")
		}
	}},
	{"never locked", anyNodeCount, func(r *caseRunner) {
		for _, change := range []func(*settings){func(*settings) {}, func(set *settings) { set.setNX = true }} {
			m := r.mutex(change)
			r.unlock(m)
			r.valid(m)
			r.extend(m)
			r.keys(m, "none")
			r.onAll("DEL", r.lockName)
		}
	}},
	{"unlocked", anyNodeCount, func(r *caseRunner) {
		for _, change := range []func(*settings){func(*settings) {}, func(set *settings) { set.setNX = true }} {
			m := r.lockedMutex(change)
			r.unlock(m)
			r.keys(m, "none")
			r.extend(m)
			r.keys(m, "none")
			r.onAll("DEL", r.lockName)
		}
	}},
	{"SetNX on Extend", anyNodeCount, func(r *caseRunner) {
		m := r.lockedMutex(func(set *settings) { set.setNX = true })
		r.onAll("DEL", r.lockName)
		r.extend(m)
		r.keys(m, "mine for a minute")
		r.unlock(m)
		r.keys(m, "none")
	}},
	{"lost on a minority", nodeCounts(3, 5), func(r *caseRunner) {
		m := r.lockedMutex()
		r.on(r.minority(), "DEL", r.lockName)
		r.extend(m)
		r.keys(m, "mine for a minute")
		r.unlock(m)
		r.keys(m, "none")
	}},
	{"two mutexes", anyNodeCount, func(r *caseRunner) {
		one, two := r.lockedMutex(), r.mutex()
		r.lock(two)
		r.unlock(two)
		r.keys(one, "mine for a minute")
		r.unlock(one)
		r.keys(one, "none")
		r.lock(two)
		r.unlock(one)
		r.unlock(two)
		r.keys(two, "none")
	}},
	{"shared mutex", anyNodeCount, func(r *caseRunner) {
		m := r.lockedMutex()
		r.onAll("DEL", r.lockName) // simulates that the lock expires while caller A holds it
		r.lock(m)                  // caller B locks the same mutex
		r.awaitKeys(m.Value())
		r.unlock(m) // caller A unlocks, although its lock has expired
		r.keys(m, "none")
		r.unlock(m) // caller B unlocks
	}},
	{"locked twice", anyNodeCount, func(r *caseRunner) {
		m := r.lockedMutex()
		r.lock(m)
		r.tryLock(m)
		r.keys(m, "mine for a minute")
		r.unlock(m)
		r.keys(m, "none")
	}},
	{"value passed on", anyNodeCount, func(r *caseRunner) {
		one := r.lockedMutex()
		two := r.mutex(func(set *settings) { set.value = one.Value() })
		r.valid(two)
		r.onAll("PEXPIRE", r.lockName, 30_000)
		r.extend(two)
		r.keys(two, "mine for a minute")
		r.unlock(two)
		r.keys(two, "none")
		r.unlock(one)
	}},
}

// A reason explains why the result of the drop-in replacement differs from redsync's result.
type reason struct {
	text     string
	optional bool // whether the difference is absent in some runs
}

// This method returns a copy of r with the field optional set. Use it for a difference that occurs only in some runs,
// depending on which node answers first.
func (r reason) sometimes() reason {
	r.optional = true
	return r
}

// These are the reasons for all intended differences from redsync. docs/limits.md and integration/lab/limits.md
// describe the differences for users.
var (
	noLockByExtend        = reason{text: "Extend does not acquire a lock that the mutex has never acquired or has released"}
	noRequestIfNotHeld    = reason{text: "Extend and Unlock send nothing if the mutex holds no lock"}
	extendRepairs         = reason{text: "Extend restores the lock on nodes that have lost it"}
	invalidOption         = reason{text: "errors about invalid options match ErrConfig"}
	timeoutMatches        = reason{text: "errors of calls that time out match context.DeadlineExceeded"}
	cancelledContextFails = reason{text: "calls with a cancelled context do nothing and return its error"}
	cancelledLockMatches  = reason{text: "the error of a cancelled Lock also matches the error of the context"}
	lateRelease           = reason{text: "keys on nodes that hang are deleted when the nodes answer again"}
	backgroundUnlock      = reason{text: "Unlock with a cancelled context releases the lock in the background"}
	validIgnoresMinority  = reason{text: "Valid returns no error if only a minority of the nodes fails"}
	knownFailures         = reason{text: "errors list the failures that were known when the call was decided"}
	sameValueKept         = reason{text: "a Lock that fails does not delete a key that has the same value"}
)

// differences lists the intended differences for each test case. A difference has the form "result of redsync -> result
// of the drop-in replacement".
var differences = map[string]map[string]reason{
	"taken on a minority": {
		"Valid: true node taken -> Valid: true nil": validIgnoresMinority,
	},
	"a minority down": {
		"Valid: true node failed -> Valid: true nil":   validIgnoresMinority,
		"Lock: taken -> Lock: node failed, node taken": knownFailures.sometimes(),
	},
	"a quorum down": {
		"Extend: false node failed, node taken -> Extend: false node failed": knownFailures.sometimes(),
		"Valid: false node failed, node taken -> Valid: false node failed":   knownFailures.sometimes(),
		"Unlock: false expired, node failed -> Unlock: false node failed":    knownFailures.sometimes(),
	},
	"a minority paused": {
		"keys: another's for a minute and none -> keys: none": lateRelease,
	},
	"all paused": { // redsync returns redigo's timeout error, which does not match context.DeadlineExceeded
		"Extend: false node failed -> Extend: false deadline, node failed": timeoutMatches,
		"Unlock: false node failed -> Unlock: false deadline, node failed": timeoutMatches,
		"TryLock: node failed -> TryLock: deadline, node failed":           timeoutMatches,
		"keys: mine for a minute -> keys: none":                            lateRelease,
	},
	"context ends while all are paused": {
		"ExtendContext: false node failed -> ExtendContext: false deadline, node failed": timeoutMatches,
	},
	"context ended before": {
		"LockContext: nil new value new until -> LockContext: == ErrFailed, canceled":     cancelledContextFails,
		"TryLockContext: taken -> TryLockContext: canceled, node failed":                  cancelledContextFails,
		"ExtendContext: true nil new until -> ExtendContext: false canceled, node failed": cancelledContextFails,
		"UnlockContext: true nil -> UnlockContext: false canceled, node failed":           backgroundUnlock.sometimes(),
	},
	"context ends in a delay": {
		"LockContext: == ErrFailed -> LockContext: == ErrFailed, canceled": cancelledLockMatches,
	},
	"invalid settings": {
		"Lock: == ErrFailed -> Lock: ErrFailed, bad configuration":                                                               invalidOption,
		"Lock: == ErrFailed -> Lock: ErrFailed, bad configuration: the drift factor is 1: it must be at least 0 and less than 1": invalidOption,
	},
	"never locked": {
		"Unlock: false expired -> Unlock: false expired, the lock is not held": noRequestIfNotHeld,
		"Extend: true nil new until -> Extend: false taken":                    noLockByExtend,
		"keys: mine for a minute -> keys: none":                                noLockByExtend,
	},
	"unlocked": {
		"Extend: true nil new until -> Extend: false taken": noLockByExtend,
		"keys: mine for a minute -> keys: none":             noLockByExtend,
	},
	"lost on a minority": {
		"keys: mine for a minute and none -> keys: mine for a minute": extendRepairs,
	},
	"two mutexes": {
		"Unlock: false taken -> Unlock: false expired, the lock is not held": noRequestIfNotHeld,
	},
}
