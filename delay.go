package redlatch

import (
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/private"
)

// WithStartDelay lets the work begin only after the lock has been held for the duration d. If the key of an earlier holder
// has vanished, that holder has stopped by then. It does not matter why the key has vanished: a restart, a failover, a
// network split, an eviction or FLUSHDB. Unlike [WithRestartGuard], the option needs no feature of the servers. Each turn
// takes d longer, so use the option for leaders, cron jobs and migrations. The default, 0, means no delay.
// A delay replaces the pause and the stand-in after a restart or a failover, and the refusal of a server that evicts locks.
//
// All clients of the lock must use this option. The duration must cover the longest expiry of these clients, plus the
// time for which an old master can go on serving after a failover: see docs/operating.md. With default settings, 16 s
// cover the automatic failover of a Redis Cluster. The delay does not protect a retained key, which only running clients
// set again.
//
// [Locker.Do], [Locker.DoAll] and [Locker.Lead] call their function after the delay, and [Locker.Hold] and
// [Locker.HoldAll] return after it. The delay begins when the last lock is granted, and is never skipped, even with
// [WithValue]. Meanwhile, the lock is renewed, and [Locker.Status] reports it as held. Hooks receive a [Delaying] event.
// [WithMaxWait] does not count the delay, [WithMaxHold] begins after it, and [WithMinHold] includes it.
//
// If the caller's context ends, the Locker is closed or the lock is lost during the delay, the work does not begin, and the
// lock is released. The error then matches the error of the context, [ErrClosed] or [ErrLost]. While replicas are
// replaced faster than the delay, none of them begins its work.
//
// Calls return [ErrConfig] if d is shorter than the expiry, or if the client moves names between servers, as a Ring and a
// MultiDBClient of go-redis do. [Mutex.Lock] and [Mutex.TryLock] also return ErrConfig.
func WithStartDelay(d time.Duration) Option {
	return func(p private.Mutex) { p.Terms().StartDelay = d }
}

var (
	errDelayOnMutex = badConfig("WithStartDelay does not work with a Mutex: use Do, Lead or Hold, or pass WithStartDelay(0)")
	errNotStarted   = errors.New("the start delay had not passed, so the work has not begun")
)

// checkStartDelay returns an error if the start delay cannot keep its promise.
func (m *Mutex) checkStartDelay() error {
	switch {
	case m.terms.StartDelay == 0:
	case m.terms.StartDelay < m.terms.Expiry:
		return badConfig("the start delay is %v: it must be at least the expiry, %v, and longer if a server has replicas", m.terms.StartDelay, m.terms.Expiry)
	case m.locker.rehashes:
		return badConfig("WithStartDelay does not work with a client that moves names between servers, such as a Ring or a MultiDBClient: " +
			"use a client for one server, or pass one pool for each server to New")
	}
	return nil
}

// A delay is the time for which a call holds its lock before the work begins.
type delay struct {
	length   time.Duration
	reported bool // hooks receive a Delaying event; false for the short delay on a new server
}

// workDelay returns the delay that the options and the servers require.
func (m *Mutex) workDelay() delay {
	return delay{length: m.engine.WorkDelay(), reported: m.terms.StartDelay > 0}
}

// waitForStart waits until the delay has passed. If the work must not begin, waitForStart releases the locks and returns
// the error of the call.
func (c *lockContext) waitForStart(d delay) (err error) {
	l := c.locks[0].acquisition
	var reasons []error
	passed := false
	defer func() { // also runs if a hook panics
		if !passed {
			reasons = append(reasons, errNotStarted)
			err = c.joinErrors(withoutNotReleased(c.end(false)), l.mutex.failed(reasons...))
		}
	}()
	over := time.NewTimer(d.length) // Exclusion: a step of the wall clock must not shorten the delay
	defer over.Stop()
	if d.reported {
		e := Event{Kind: Delaying, Delay: d.length}
		e.setLock(l)
		l.mutex.notify(c.call, e)
	}
	select {
	case <-over.C:
	case <-c.Done():
	case <-c.call.Done(): // the context of a Held does not end with the caller's
	case <-l.mutex.locker.closed:
	}
	switch { // several events can coincide, and the end of the delay counts last
	case c.call.Err() != nil:
		reasons = lease.Ended(c.call)
	case l.mutex.locker.isClosed():
		reasons = []error{ErrClosed}
	default:
		passed = c.Err() == nil
	}
	return nil
}
