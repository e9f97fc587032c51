package redlatch

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/line"
	"github.com/redlatch/redlatch/internal/scope"
)

// maxNames is the greatest number of different names in a call of DoAll or HoldAll.
const maxNames = 10_000

// DoAll is like [Locker.Do], but calls fn only while it holds the locks with all given names. The order of the names
// does not matter, and duplicates count once. There must be 1 to 10,000 different names. In a Redis Cluster, the names
// need no common hash tag.
//
// Calls of DoAll and HoldAll cannot deadlock with each other, unless they are nested. A call acquires the lock whose
// name sorts first, and then tries the other locks at the same time. Of simultaneous calls for the same free names, one
// thus succeeds, even with [WithNoWait]. Calls with different first names can all fail with WithNoWait if they share
// several other names. If a lock is taken, the call waits for it in its queue, and meanwhile keeps only the locks whose
// names sort before it. If DoAll fails, it releases all locks.
//
// Calls use up to three quarters of the client's connections, or 32 and more if the size of the pool is unknown. If the
// pool fails instead of waiting for a connection, other commands of the program can then fail. Each lock is renewed on
// its own, so check the capacity in docs/operating.md before you hold thousands of names.
//
// The context of fn is cancelled as soon as one of the locks is lost. Use [FenceOf] for the fencing token of each lock.
// [WithMaxWait] limits the whole wait. [WithMinHold] and [WithMaxHold] count from the moment at which all locks are
// held, and so does [WithStartDelay], which postpones WithMaxHold. With [WithValue] or several permits, DoAll returns
// [ErrConfig].
//
// Hooks receive the events of each lock, even if the call has to release the lock and acquire it again. A failed call
// causes one [AcquireFailed] event. Hooks can run in other goroutines than the caller's, where a panic ends the program.
func (l *Locker) DoAll(ctx context.Context, names []string, fn func(context.Context) error, options ...Option) error {
	ctx = orBackground(ctx)
	g := l.newGroup(names, options)
	if fn == nil {
		return g.mutexes[0].failed(errNilFunction)
	}
	l.background.Begin() // so that Close waits for fn
	defer l.background.End()
	call := l.begin(ctx)
	defer call.End()
	if err := g.acquire(call); err != nil {
		return err
	}
	c, err := newGroupContext(call.Work(), call, g.locks, g.mutexes[0].workDelay())
	if err != nil {
		return err
	}
	return c.run(fn)
}

// HoldAll acquires the locks with all given names like [Locker.DoAll], and renews them until [Held.Release] is called.
// The context and the errors are those of [Locker.Hold].
func (l *Locker) HoldAll(ctx context.Context, names []string, options ...Option) (*Held, error) {
	ctx = orBackground(ctx)
	g := l.newGroup(names, options)
	l.background.Begin() // before g.acquire checks whether the Locker is closed
	defer l.background.End()
	call := l.begin(ctx)
	return newHeld(call, func() (*lockContext, error) {
		if err := g.acquire(call); err != nil {
			return nil, err
		}
		return newGroupContext(context.WithoutCancel(ctx), call, g.locks, g.mutexes[0].workDelay())
	})
}

// A group acquires several locks.
//
// Invariant: a group waits only for a name that sorts after the names of all locks that it holds. So no cycle of groups
// can wait for each other.
//
// A group acquires its first lock before the others. Groups with the same names thus compete for the first lock alone,
// and cannot divide the other locks among themselves.
type group struct {
	mutexes []*Mutex       // sorted by name; never empty
	locks   []*renewedLock // one for each mutex; nil if the lock is not held
}

// newGroup returns the group for the given names. If the call is invalid, the first mutex has the error.
func (l *Locker) newGroup(names []string, options []Option) *group {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) == 0 || len(names) > maxNames {
		m := l.NewMutex(append(names, "")[0], options...)
		m.err = badConfig("there are %d different names: pass 1 to %d", len(names), maxNames)
		return &group{mutexes: []*Mutex{m}}
	}
	g := &group{locks: make([]*renewedLock, len(names))}
	for _, name := range names {
		m := l.NewMutex(name, options...)
		m.leaveMinHoldToWork()
		switch {
		case m.latest != nil:
			m.err = badConfig("WithValue applies to a single lock: use Do or Hold")
		case m.terms.Permits > 1:
			m.err = badConfig("WithPermits applies to a single name: use Do or Hold, or pass WithPermits(1)")
		}
		g.mutexes = append(g.mutexes, m)
	}
	return g
}

// A miss is the first lock that a group lacks.
type miss struct {
	index int           // the number of locks if the group holds them all
	err   error         // why the try has failed; nil if the lock was not tried
	spent time.Duration // how long the try has waited for nodes that have failed
}

// acquire acquires all locks, or none.
func (g *group) acquire(ctx context.Context) error {
	first := g.mutexes[0]
	start, end := first.clock(), time.Now().Add(first.maxWait)
	for _, m := range g.mutexes {
		if err := m.checkAcquire(ctx); err != nil {
			return m.reportFailure(ctx, start, false, err)
		}
	}
	rest := func() line.Budget { return first.budgetWithin(time.Until(end)) }
	var next miss
	defer func() { // also runs if a hook panics
		if next.index < len(g.locks) {
			g.giveUp(ctx, next)
		}
	}()
	for {
		budget := rest()
		budget.Spent = next.spent
		l, err := g.mutexes[next.index].acquireAndReport(ctx, budget)
		if err != nil {
			next.err = err
			return err
		}
		g.keep(ctx, next.index, l)
		next = g.try(ctx, next.index+1, rest())
		if next.index == len(g.locks) {
			return nil
		}
		if next.err != nil && (rest().Tries == 1 || endsWait(next.err) || ctx.Err() != nil) {
			return g.mutexes[next.index].reportFailure(ctx, start, false, next.err)
		}
		g.releaseFrom(ctx, next.index)
	}
}

// endsWait reports whether no wait can help after a try has failed with err.
func endsWait(err error) bool { return errors.Is(err, ErrConfig) && !errors.Is(err, errDataKey) }

// budgetWithin returns the budget of a call for which limit is the rest of the maximum wait.
func (m *Mutex) budgetWithin(limit time.Duration) line.Budget {
	maxWait := m.maxWait
	if maxWait != math.MaxInt64 {
		maxWait = max(0, limit)
	}
	return line.Budget{Tries: m.terms.Tries(maxWait), MaxWait: maxWait, Askers: m.locker.poolSize.Askers()}
}

// try tries to acquire the locks from the given index on, without waiting. A lock that the group has lost meanwhile also
// counts as a miss. If the caller may wait, try does not go ahead of waiting goroutines of the Locker.
func (g *group) try(ctx context.Context, from int, rest line.Budget) miss {
	began := time.Now()
	var mu sync.Mutex
	first := miss{index: len(g.locks)} // guarded by mu
	g.mutexes[0].locker.concurrently(from, len(g.locks), func(i int) bool {
		err := g.tryOne(ctx, i, rest)
		if g.locks[i] != nil {
			return true
		}
		mu.Lock()
		defer mu.Unlock()
		if i < first.index {
			first = miss{index: i, err: err}
		}
		return false
	})
	if errors.Is(first.err, ErrNoQuorum) {
		first.spent = time.Since(began)
	}
	for i, k := range g.locks[:first.index] {
		if k.renewal.CheckClock() {
			return miss{i, g.mutexes[i].failed(ErrNoQuorum, errTooLate), first.spent}
		}
	}
	return first
}

// tryOne implements try for the lock with the index i. It also returns nil if it leaves the lock to other goroutines.
func (g *group) tryOne(ctx context.Context, i int, rest line.Budget) error {
	m := g.mutexes[i]
	if rest.Tries > 1 && m.locker.line.HasWaiters(m.engine.Key) {
		return nil
	}
	start := m.clock()
	if err := m.checkAcquire(ctx); err != nil {
		return err
	}
	l, err := m.accept(m.locker.line.Try(ctx, &m.engine, rest))
	if err != nil {
		return err
	}
	m.notifyLock(ctx, start, l, false, nil)
	g.keep(ctx, i, l)
	return nil
}

// keep begins to renew l, the lock with the index i.
func (g *group) keep(ctx context.Context, i int, l *acquisition) {
	g.locks[i] = new(renewedLock)
	g.locks[i].start(ctx, l, l.mutex.terms.Grace, 0)
}

// giveUp releases all locks of a call that has failed with the given miss.
func (g *group) giveUp(ctx context.Context, last miss) {
	if errors.Is(last.err, ErrNoQuorum) { // the call has already waited for silent nodes, so the releases must not
		over, cancel := context.WithCancel(ctx)
		cancel()
		ctx = over
	}
	g.releaseFrom(ctx, 0)
	scope.WaitForCleanup(ctx)
}

// releaseFrom releases the held locks from the given index on. Hooks receive the errors.
func (g *group) releaseFrom(ctx context.Context, from int) {
	var held []*renewedLock
	for i, k := range g.locks[from:] {
		if k != nil {
			k.stop()
			held, g.locks[from+i] = append(held, k), nil
		}
	}
	releaseEach(ctx, held, func(ctx context.Context, k *renewedLock) error {
		return k.mutex.releaseAndReport(ctx, k.acquisition, lease.Ending{})
	})
}

// concurrently calls f with the indices from "from" up to "to", in this order. After f has returned false, no further
// call begins. The result is the first index for which f was not called.
//
// The caller's goroutine always works. Further goroutines help while the clients have connections to spare.
func (l *servers) concurrently(from, to int, f func(i int) bool) int {
	ofCall, ofLocker := l.poolSize.Workers(to - from)
	most := int64(ofLocker)
	var next atomic.Int64
	var stopped atomic.Bool
	next.Store(int64(from))
	work := func(helper bool) {
		defer l.workers.Add(-1)
		for !stopped.Load() && !(helper && l.workers.Load() > most) {
			i := int(next.Add(1)) - 1
			if i >= to {
				return
			}
			if !f(i) {
				stopped.Store(true)
			}
		}
	}
	l.workers.Add(1)
	var all sync.WaitGroup
	for n := min(ofCall, to-from) - 1; n > 0 && l.workers.Load() < most; n-- {
		l.workers.Add(1)
		l.nodes.Borrow(1)
		all.Go(func() {
			defer l.nodes.Borrow(-1)
			work(true)
		})
	}
	func() {
		defer all.Wait() // even if a hook panics, the caller must know all results
		work(false)
	}()
	return min(int(next.Load()), to)
}

// releaseEach calls a function that releases a lock for each of the given locks, and returns the errors. After the first
// unconfirmed release, the remaining locks are released in the background. A hung server thus costs one timeout.
func releaseEach(ctx context.Context, locks []*renewedLock, release func(context.Context, *renewedLock) error) []error {
	if len(locks) == 0 {
		return nil
	}
	l, errs := locks[0].mutex.locker, make([]error, len(locks))
	rest := l.concurrently(0, len(locks), func(i int) bool {
		errs[i] = release(ctx, locks[i])
		return errs[i] == nil || errors.Is(errs[i], ErrLost)
	})
	if rest < len(locks) {
		detached := context.WithoutCancel(ctx) // so that hooks do not receive the caller's own context
		l.background.Go(func() {
			l.concurrently(rest, len(locks), func(i int) bool {
				release(detached, locks[i])
				return true
			})
		})
	}
	return errs
}
