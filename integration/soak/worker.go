package soak

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/pool"
)

// names contains the names of the locks for which all workers contend. There are fewer locks than workers.
var names = []string{"red", "green", "blue"}

// expiries lists the lock expiries from which workers choose. The chosen expiry is multiplied by the Pace.
var expiries = []time.Duration{shortestExpiry, 800 * time.Millisecond, longestExpiry}

const (
	shortestExpiry = 500 * time.Millisecond
	longestExpiry  = 1500 * time.Millisecond

	// The hard limit of a lock is its expiry divided by timeoutShare. At a pace of 1, these limits are 50 to 150 ms. The
	// default node timeout is not longer.
	timeoutShare = 10

	// patience is how long a call without a hard limit waits for a node that it needs, while the lock would be valid.
	patience = 3 * time.Second
)

// timeLimits contains the settings of a lock that determine how long its calls wait for a node.
type timeLimits struct {
	expiry time.Duration
	hard   bool // the lock uses WithNodeTimeout
}

// bound returns the longest time that a call should take if nodes do not answer. After its patience or its hard limit,
// the call knows whether it has succeeded. It can spend a further node timeout waiting for slow nodes, or releasing the
// lock after a failed attempt.
func (l timeLimits) bound() time.Duration {
	timeout := l.expiry / timeoutShare
	if l.hard {
		return 2 * timeout
	}
	return max(timeout, min(patience, l.expiry)) + timeout
}

// A message is sent by a client process to its parent. It reports that a call has begun or ended, that the process is
// exiting, that an entry might be left in a wait queue, or that a call has misbehaved.
type message struct {
	Begin      *history.Call  `json:",omitempty"`
	Call       *history.Call  `json:",omitempty"`
	Bound      time.Duration  `json:",omitempty"` // the longest time that the call should take
	Goroutines map[string]int `json:",omitempty"` // the numbers of goroutines "before" and "after" the workers ran

	// MayRemain is a lock value that might be left in a wait queue. This can happen in two ways. An unanswered request
	// to join the queue can arrive after the client has left the queue. Or the client never calls Unlock, so it stays
	// queued on the nodes that did not grant it the lock.
	MayRemain string `json:",omitempty"`

	Violation string `json:",omitempty"`
}

// A worker acquires, holds and releases locks, one after the other, and reports every call.
type worker struct {
	name    string
	seed    uint64
	locker  *redlatch.Locker
	single  bool          // the locker has only one node
	pace    *atomic.Int64 // a Pace
	send    func(message)
	mutexes map[string]*redlatch.Mutex // the latest Mutex for each name and timeLimits
}

// work calls w.turn repeatedly until the stop flag is set.
func (w *worker) work(stop *atomic.Bool) {
	w.mutexes = make(map[string]*redlatch.Mutex)
	for turn := uint64(0); !stop.Load(); turn++ {
		// Each turn gets its own random source, so that the same seed repeats the same choices. With a shared source,
		// the choices would depend on how many numbers earlier turns consumed, which varies with timing.
		w.turn(rand.New(rand.NewPCG(w.seed, turn)))
	}
}

// turn tries to acquire a lock. If it succeeds, it uses and releases the lock.
func (w *worker) turn(r *rand.Rand) {
	time.Sleep(between(r, 0, 20*time.Millisecond)) // so that other clients can acquire the lock
	name, expiry := names[r.IntN(len(names))], w.atPace(expiries[r.IntN(len(expiries))])
	maxWait, waits := w.atPace(between(r, 10*time.Millisecond, time.Second)), r.IntN(3) != 0
	limits, bound := timeLimits{expiry, r.IntN(2) == 0}, maxWait
	if !waits {
		bound = limits.bound()
	}
	if r.IntN(8) == 0 {
		w.renewedTurn(r, name, limits, maxWait, bound, waits)
		return
	}
	m := w.mutex(r, name, limits)
	lock := m.Lock
	if !waits {
		lock = func(ctx context.Context) error { return w.tryLock(ctx, m, limits) }
	}
	if !w.call(history.Lock, m, maxWait, bound, lock) {
		return
	}
	for range r.IntN(4) {
		w.hold(r, expiry)
		switch r.IntN(3) {
		case 0:
			w.call(history.Extend, m, w.limit(r), limits.bound(), m.Extend)
		case 1:
			w.call(history.Valid, m, w.limit(r), limits.bound(), private.Of(m).Valid)
		}
	}
	switch r.IntN(32) {
	case 0: // the worker abandons the lock without calling Unlock
		w.send(message{MayRemain: m.Value()})
		return
	case 1: // the worker sleeps for longer than the expiry, and then still tries to use the lock
		time.Sleep(between(r, expiry, expiry*5/4))
		w.call(history.Valid, m, w.limit(r), limits.bound(), private.Of(m).Valid)
		w.call(history.Extend, m, w.limit(r), limits.bound(), m.Extend)
	}
	again := r.IntN(2) == 0
	unlock := func() bool { return w.call(history.Unlock, m, w.limit(r), limits.bound(), m.Unlock) }
	if !unlock() && again {
		unlock()
	}
}

// tryLock calls m.TryLock, and reports a violation if the call gives up early on the only node. A busy machine cannot
// cause that, because it only lengthens the call.
func (w *worker) tryLock(ctx context.Context, m *redlatch.Mutex, limits timeLimits) error {
	start := Clock()
	err := m.TryLock(ctx)
	took, least := Clock()-start, min(patience, limits.expiry)/2
	if w.single && !limits.hard && errors.Is(err, pool.ErrNoAnswer) && ctx.Err() == nil && took < least {
		w.send(message{Violation: fmt.Sprintf("TryLock by %s gave up after %v, but must wait for at least %v: %v", w.name, took, least, err)})
	}
	return err
}

// renewedTurn is like w.turn, but redlatch renews the lock in the background (see Locker.Hold). The worker repeatedly
// checks the lock's context. A context that is not cancelled makes the same promise as a successful Extend: the lock is
// held until m.Until. The worker therefore reports each check as a call to Extend.
func (w *worker) renewedTurn(r *rand.Rand, name string, limits timeLimits, maxWait, bound time.Duration, waits bool) {
	options := w.options(limits)
	if !waits {
		options = append(options, redlatch.WithNoWait())
	}
	var held *redlatch.Held
	var m *redlatch.Mutex
	locked := w.report(history.Call{Name: name, Op: history.Lock}, maxWait, bound, func(ctx context.Context) (*redlatch.Mutex, error) {
		var err error
		if held, err = w.locker.Hold(ctx, name, options...); err == nil {
			m = redlatch.FromContext(held.Context())
		}
		return m, err
	})
	if !locked {
		return
	}
	for range r.IntN(6) {
		pause(held.Context(), between(r, 0, limits.expiry/2))
		w.call(history.Extend, m, 0, 0, func(context.Context) error { return held.Context().Err() })
	}
	w.call(history.Unlock, m, 0, limits.bound(), func(context.Context) error { return held.Release() })
}

// mutex returns a Mutex with the given name and limits. It randomly either reuses the previous one or creates a new
// one.
func (w *worker) mutex(r *rand.Rand, name string, limits timeLimits) *redlatch.Mutex {
	key := fmt.Sprint(name, limits)
	if w.mutexes[key] == nil || r.IntN(2) == 0 {
		options := w.options(limits)
		if limits.hard && r.IntN(2) == 0 { // without a hard limit, the drop-in would wait longer than timeLimits.bound
			options = append(options, dropIn(r))
		}
		w.mutexes[key] = w.locker.NewMutex(name, options...)
	}
	return w.mutexes[key]
}

// options returns the options for a lock with the given limits. The value of each lock begins with the worker's name.
func (w *worker) options(limits timeLimits) []redlatch.Option {
	options := []redlatch.Option{redlatch.WithExpiry(limits.expiry), redlatch.WithOwner(w.name)}
	if limits.hard {
		options = append(options, redlatch.WithNodeTimeout(limits.expiry/timeoutShare))
	}
	return options
}

// dropIn returns an option that gives a Mutex the settings of the drop-in, with short retry delays. Some of these mutexes send
// their requests to the nodes in random order.
func dropIn(r *rand.Rand) redlatch.Option {
	settings := dropin.Defaults()
	settings.Tries = math.MaxInt
	settings.Shuffle = r.IntN(2) == 0
	settings.Delay = func(int) time.Duration { return 5*time.Millisecond + rand.N(45*time.Millisecond) }
	return func(m private.Mutex) { m.Terms().Redsync = settings }
}

// hold sleeps to simulate work under the lock. The sleep is usually short, but sometimes lasts up to half of the
// expiry.
func (w *worker) hold(r *rand.Rand, expiry time.Duration) {
	if r.IntN(16) == 0 {
		time.Sleep(between(r, 0, expiry/2))
		return
	}
	time.Sleep(between(r, 0, 20*time.Millisecond))
}

// limit returns a random timeout for the context of a call, or 0 for no timeout.
func (w *worker) limit(r *rand.Rand) time.Duration {
	if r.IntN(2) == 0 {
		return 0
	}
	return w.atPace(between(r, time.Millisecond, 200*time.Millisecond))
}

// atPace returns d multiplied by the current pace.
func (w *worker) atPace(d time.Duration) time.Duration { return Pace(w.pace.Load()).of(d) }

// This method runs the callback, which performs the operation op on m, and reports the call to the parent process.
func (w *worker) call(op history.Op, m *redlatch.Mutex, limit, bound time.Duration, do func(context.Context) error) bool {
	c := history.Call{Name: m.Name(), Op: op}
	if op != history.Lock {
		c.Value = m.Value()
	}
	return w.report(c, limit, bound, func(ctx context.Context) (*redlatch.Mutex, error) { return m, do(ctx) })
}

// report runs the callback, and notifies the parent process when the callback starts and ends. It returns true if the
// callback succeeded. A nonzero limit is the timeout of the callback's context. The callback returns the mutex that
// holds the lock.
func (w *worker) report(c history.Call, limit, bound time.Duration, do func(context.Context) (*redlatch.Mutex, error)) bool {
	ctx := context.Background()
	c.Client, c.Start = w.name, Clock()
	w.send(message{Begin: &c})
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	m, err := do(ctx)
	c.End, c.OK = Clock(), err == nil
	switch {
	case err != nil:
		c.Err = truncate(err.Error(), 200)
	case c.Op == history.Lock || c.Op == history.Extend:
		c.Value, c.Until = m.Value(), onClock(m.Until())
	}
	w.send(message{Call: &c, Bound: bound})
	return c.OK
}

// between returns a random duration in the interval [from, to).
func between(r *rand.Rand, from, to time.Duration) time.Duration {
	return from + time.Duration(r.Int64N(int64(to-from)))
}

// truncate returns the first n bytes of s.
func truncate(s string, n int) string { return s[:min(n, len(s))] }

// shortValue shortens a lock value for display. The remaining prefix includes the name of the worker.
func shortValue(value string) string { return truncate(value, 8) }
