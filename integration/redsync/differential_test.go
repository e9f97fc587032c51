package redsync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	dropin "github.com/redlatch/redlatch/redsync"
)

// settings contains the mutex options that exist both in redsync and in its drop-in replacement.
type settings struct {
	expiry  time.Duration
	tries   int
	delay   time.Duration
	delays  func(int) time.Duration
	drift   float64
	timeout float64
	value   string
	gen     func() (string, error)

	failFast, shuffle, setNX bool
}

func (s settings) redsync() []redsync.Option {
	options := []redsync.Option{redsync.WithExpiry(s.expiry), redsync.WithTries(s.tries), redsync.WithRetryDelay(s.delay),
		redsync.WithDriftFactor(s.drift), redsync.WithTimeoutFactor(s.timeout), redsync.WithValue(s.value),
		redsync.WithFailFast(s.failFast), redsync.WithShufflePools(s.shuffle)}
	if s.delays != nil {
		options = append(options, redsync.WithRetryDelayFunc(s.delays))
	}
	if s.gen != nil {
		options = append(options, redsync.WithGenValueFunc(s.gen))
	}
	if s.setNX {
		options = append(options, redsync.WithSetNXOnExtend())
	}
	return options
}

func (s settings) dropin() []dropin.Option {
	options := []dropin.Option{dropin.WithExpiry(s.expiry), dropin.WithTries(s.tries), dropin.WithRetryDelay(s.delay),
		dropin.WithDriftFactor(s.drift), dropin.WithTimeoutFactor(s.timeout), dropin.WithValue(s.value),
		dropin.WithFailFast(s.failFast), dropin.WithShufflePools(s.shuffle)}
	if s.delays != nil {
		options = append(options, dropin.WithRetryDelayFunc(s.delays))
	}
	if s.gen != nil {
		options = append(options, dropin.WithGenValueFunc(s.gen))
	}
	if s.setNX {
		options = append(options, dropin.WithSetNXOnExtend())
	}
	return options
}

// contextMutex contains the methods that a Mutex has both in redsync and in its drop-in replacement.
type contextMutex interface {
	mutex
	LockContext(context.Context) error
	TryLockContext(context.Context) error
	UnlockContext(context.Context) (bool, error)
	ExtendContext(context.Context) (bool, error)
	ValidContext(context.Context) (bool, error)
}

// libraries lists the libraries that the tests compare: redsync itself, and the two ways to use its drop-in
// replacement.
var libraries = []string{"redsync", app.RootReplaced, app.AllReplaced}

// A caseRunner runs a case with one library, and records the results.
type caseRunner struct {
	t        *testing.T
	library  string
	nodes    []*servers.Server
	down     []int  // the indices of the nodes that refuse connections
	lockName string // the name of the locks
	pools    []redsyncredis.Pool
	results  []string
}

func newCaseRunner(t *testing.T, library string, nodes []*servers.Server) *caseRunner {
	return &caseRunner{t: t, library: library, nodes: nodes, lockName: "the lock"}
}

// connect creates new pools for all nodes.
func (r *caseRunner) connect() {
	r.pools = nil
	for i, node := range r.nodes {
		addr := node.Addr()
		if slices.Contains(r.down, i) {
			addr = protocoltest.UnusedAddr(r.t)
		}
		p := app.Closing(r.t, &redis.Pool{MaxIdle: 4, Dial: func() (redis.Conn, error) {
			if r.library != "redsync" {
				return redis.Dial("tcp", addr)
			}
			// Redsync would wait for a paused node forever, so its connections have a timeout.
			return redis.Dial("tcp", addr, redis.DialReadTimeout(time.Second), redis.DialConnectTimeout(time.Second))
		}})
		if r.library == "redsync" {
			r.pools = append(r.pools, redsyncredigo.NewPool(p))
		} else {
			r.pools = append(r.pools, app.DropinPools[r.library](p))
		}
	}
}

// mutex returns a mutex with new connections.
func (r *caseRunner) mutex(change ...func(*settings)) contextMutex {
	r.connect()
	return r.newMutex(change...)
}

// newMutex returns a mutex that uses the current pools.
func (r *caseRunner) newMutex(change ...func(*settings)) contextMutex {
	set := settings{expiry: time.Minute, tries: 2, delay: time.Millisecond, drift: 0.01, timeout: 0.5}
	for _, change := range change {
		change(&set)
	}
	if r.library == "redsync" {
		return redsync.New(r.pools...).NewMutex(r.lockName, set.redsync()...)
	}
	return dropin.New(r.pools...).NewMutex(r.lockName, set.dropin()...)
}

// record adds one result to r.results. A result consists of a name and a list of values.
func (r *caseRunner) record(name string, values ...any) {
	r.results = append(r.results, name+": "+strings.TrimSpace(fmt.Sprintln(values...)))
}

// call runs an operation on m, and records the result. It also records whether the call has changed Value and Until.
func (r *caseRunner) call(name string, m contextMutex, call func(contextMutex) (any, error)) error {
	value, until := m.Value(), m.Until()
	ok, err := call(m)
	values := []any{describeError(err)}
	if ok != nil {
		values = append([]any{ok}, values...)
	}
	if m.Value() != value {
		values = append(values, "new value")
	}
	if !m.Until().Equal(until) {
		values = append(values, "new until")
	}
	r.record(name, values...)
	return err
}

func (r *caseRunner) lock(m contextMutex) error {
	return r.call("Lock", m, func(m contextMutex) (any, error) { return nil, m.Lock() })
}

func (r *caseRunner) tryLock(m contextMutex) error {
	return r.call("TryLock", m, func(m contextMutex) (any, error) { return nil, m.TryLock() })
}

func (r *caseRunner) unlock(m contextMutex) {
	r.call("Unlock", m, func(m contextMutex) (any, error) { ok, err := m.Unlock(); return ok, err })
}

func (r *caseRunner) extend(m contextMutex) {
	r.call("Extend", m, func(m contextMutex) (any, error) { ok, err := m.Extend(); return ok, err })
}

func (r *caseRunner) valid(m contextMutex) {
	r.call("Valid", m, func(m contextMutex) (any, error) { ok, err := m.Valid(); return ok, err })
}

// lockedMutex returns a mutex that is locked on all reachable nodes.
func (r *caseRunner) lockedMutex(change ...func(*settings)) contextMutex {
	r.t.Helper()
	m := r.mutex(change...)
	if err := r.lock(m); err != nil {
		r.t.Fatalf("%s: Lock: %v", r.library, err)
	}
	r.awaitKeys(m.Value())
	return m
}

// reachable returns the nodes that are not down.
func (r *caseRunner) reachable() []*servers.Server {
	var nodes []*servers.Server
	for i, node := range r.nodes {
		if !slices.Contains(r.down, i) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// awaitKeys waits until the lock's key has the given value on all reachable nodes.
func (r *caseRunner) awaitKeys(value string) {
	r.t.Helper()
	expect.Held(r.t, r.reachable(), r.lockName, value)
}

// awaitExpiry waits until the keys have expired on all reachable nodes.
func (r *caseRunner) awaitExpiry() {
	r.t.Helper()
	expect.NothingLeft(r.t, r.reachable())
}

// The method keys records the state of the lock's key on the nodes. It first waits until the state matches the argument
// want, or until a timeout passes.
func (r *caseRunner) keys(m contextMutex, want string) {
	r.t.Helper()
	wait := suite.Timeout / 2
	if r.library == "redsync" { // a long wait is pointless: redsync deletes no keys in the background
		wait = time.Second / 2
	}
	r.record("keys", r.keysWithin(m, wait, func(got string) bool { return got == want }))
}

// keysWithin polls the lock's key on the nodes until the callback accepts the description of the key, or until the
// given time has passed. It returns the last description.
func (r *caseRunner) keysWithin(m contextMutex, wait time.Duration, done func(string) bool) string {
	r.t.Helper()
	// The loop polls, because servers do not report changes.
	for deadline := time.Now().Add(wait); ; time.Sleep(time.Millisecond) {
		descriptions := make(map[string]bool)
		for _, node := range r.reachable() {
			descriptions[r.key(node, m.Value())] = true
		}
		got := strings.Join(slices.Sorted(maps.Keys(descriptions)), " and ")
		if done(got) || time.Now().After(deadline) {
			return got
		}
	}
}

const keyScript = `
local kind = redis.call('TYPE', KEYS[1]).ok
return { kind, kind == 'string' and redis.call('GET', KEYS[1]) or '', redis.call('PTTL', KEYS[1]) }`

// key describes the owner and the time to live of the key on a node. The argument ownValue is the value of the mutex.
func (r *caseRunner) key(node *servers.Server, ownValue string) string {
	r.t.Helper()
	reply, err := redis.Values(admin.Do(r.t, node, "EVAL", keyScript, 1, r.lockName), nil)
	var kind, value string
	var ms int64
	if err == nil {
		_, err = redis.Scan(reply, &kind, &value, &ms)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	if kind != "string" {
		return kind
	}
	owner := "another's"
	if value == ownValue {
		owner = "mine"
	}
	switch ttl := time.Duration(ms) * time.Millisecond; {
	case ttl < 0:
		return owner + " without expiry"
	case ttl <= 35*time.Second:
		return owner + " for half a minute"
	case ttl <= time.Minute:
		return owner + " for a minute"
	}
	return owner + " for longer"
}

// on sends a command to the nodes with the given indices.
func (r *caseRunner) on(nodes []int, args ...any) {
	r.t.Helper()
	for _, i := range nodes {
		admin.Do(r.t, r.nodes[i], args[0].(string), args[1:]...)
	}
}

func (r *caseRunner) onAll(args ...any) { r.t.Helper(); r.on(r.indices(len(r.nodes)), args...) }

func (r *caseRunner) onReachable(args ...any) {
	r.t.Helper()
	admin.All(r.t, r.reachable(), admin.Command(args[0].(string), args[1:]...))
}

// quorum returns the node indices of the smallest quorum. The next method returns those of the largest minority.
func (r *caseRunner) quorum() []int { return r.indices(len(r.nodes)/2 + 1) }

func (r *caseRunner) minority() []int { return r.indices((len(r.nodes) - 1) / 2) }

func (r *caseRunner) indices(n int) []int {
	var all []int
	for i := range n {
		all = append(all, i)
	}
	return all
}

// describeError returns a description of err that is the same for equivalent errors of both libraries. The description
// lists the kinds of errors in err. It also says whether err is equal to an exported variable such as ErrFailed.
func describeError(err error) string {
	if err == nil {
		return "nil"
	}
	kinds := make(map[string]bool)
	whole := err
	is := func(err error, name string) {
		if err == whole {
			name = "== " + name
		}
		kinds[name] = true
	}
	var walk func(err error)
	walk = func(err error) {
		switch e := err.(type) {
		case *redsync.ErrTaken, *dropin.ErrTaken:
			kinds["taken"] = true
		case *redsync.ErrNodeTaken, *dropin.ErrNodeTaken:
			kinds["node taken"] = true
		case *redsync.RedisError:
			kinds["node failed"] = true
		case *dropin.RedisError:
			kinds["node failed"] = true
		case interface{ Unwrap() []error }:
			for _, err := range e.Unwrap() {
				walk(err)
			}
		default:
			switch {
			case err == redsync.ErrFailed, err == dropin.ErrFailed:
				is(err, "ErrFailed")
			case err == redsync.ErrExtendFailed, err == dropin.ErrExtendFailed:
				is(err, "ErrExtendFailed")
			case errors.Is(err, redsync.ErrLockAlreadyExpired), errors.Is(err, dropin.ErrLockAlreadyExpired):
				kinds["expired"] = true
			case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded): // described below
			default:
				kinds[strings.TrimPrefix(err.Error(), "redlatch: ")] = true
			}
		}
	}
	walk(err)
	if errors.Is(err, context.Canceled) {
		kinds["canceled"] = true
	}
	if errors.Is(err, context.DeadlineExceeded) {
		kinds["deadline"] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(kinds)), ", ")
}

func nodeCounts(n ...int) []int { return n }

// anyNodeCount lists the numbers of nodes on which most cases run.
var anyNodeCount = nodeCounts(1, 2, 3, 5)

// TestDifferential runs every case with redsync and with its drop-in replacement on the same servers, and compares the
// results. The test fails on any difference that is not listed in the map named differences.
func TestDifferential(t *testing.T) {
	suite.SkipIfShort(t)
	t.Parallel()
	suite.NeedServers(t)
	g := suite.Engine.Lease(t, suite.Images[len(suite.Images)-1])
	found := make(chan string, 100_000) // so large that sending never blocks
	for _, c := range cases {
		for _, n := range c.numbers {
			t.Run(fmt.Sprintf("%s/N=%d", c.name, n), func(t *testing.T) {
				run := func(library string) *caseRunner {
					r := newCaseRunner(t, library, g.Nodes(t, n))
					c.run(r)
					return r
				}
				theirs := run(libraries[0])
				for _, library := range libraries[1:] {
					checkDifferences(t, c.name, differences, found, func(again bool) (*caseRunner, *caseRunner) {
						if again {
							theirs = run(libraries[0])
						}
						return theirs, run(library)
					})
				}
			})
		}
	}
	close(found)
	wantAllFound(t, differences, found)
}

// checkDifferences uses the callback to run a case with redsync and with its drop-in replacement. If all differences
// between the results are allowed, checkDifferences sends them on the channel. Otherwise it repeats the case, because a
// late answer on a busy machine can also cause a difference. The test fails if every run has a difference that is not
// allowed.
func checkDifferences(t *testing.T, name string, allowed map[string]map[string]reason, found chan<- string, run func(again bool) (theirs, ours *caseRunner)) {
	t.Helper()
	const maxRuns = 5
	for runs := 1; ; runs++ {
		theirs, ours := run(runs > 1)
		differences := diffResults(theirs.results, ours.results)
		unexpected := slices.DeleteFunc(slices.Clone(differences), func(d string) bool { return allowed[name][d] != reason{} })
		switch {
		case len(unexpected) == 0:
			for _, d := range differences {
				found <- name + ": " + d
			}
			return
		case runs == maxRuns:
			t.Errorf("redsync and the drop-in (%s) differ:\n%s\nredsync: %q\ndrop-in: %q", ours.library, strings.Join(unexpected, "\n"), theirs.results, ours.results)
			return
		}
	}
}

// wantAllFound checks that the channel delivers every allowed difference that is not optional.
func wantAllFound(t *testing.T, allowed map[string]map[string]reason, found <-chan string) {
	t.Helper()
	if t.Failed() || !allCasesSelected() {
		return
	}
	seen := make(map[string]bool)
	for d := range found {
		seen[d] = true
	}
	for name, differences := range allowed {
		for d, why := range differences {
			if !seen[name+": "+d] && !why.optional {
				t.Errorf("%s: this difference no longer occurs: %s (%s)", name, d, why.text)
			}
		}
	}
}

// diffResults returns the results that differ between two runs. Each line has the form "result of redsync -> result of
// the drop-in replacement".
func diffResults(theirs, ours []string) []string {
	var lines []string
	for i := range max(len(theirs), len(ours)) {
		their, our := "nothing", "nothing"
		if i < len(theirs) {
			their = theirs[i]
		}
		if i < len(ours) {
			our = ours[i]
		}
		if their != our {
			lines = append(lines, their+" -> "+our)
		}
	}
	return lines
}
