package redlatch

import (
	"context"
	"fmt"
	"math"

	"github.com/redlatch/redlatch/internal/lock/line"
	"github.com/redlatch/redlatch/pool"
)

// WithPermits lets up to k clients hold the lock at the same time, like a semaphore. The number k must be from 1 to
// 1,024. The default, 1, is a plain lock. Each holder has one permit, whose number [Permit] returns.
//
// Each permit is a lock of its own, with its own expiry, renewals and fencing tokens. Permit 0 is the plain lock with the
// same name. While clients use different values of k, the greatest one is the limit. Clients wait for permits in the
// same order as for a plain lock. With [WithNoWait], a call fails if no permit is free, or if other clients wait for the
// free permits.
//
// Several permits cannot be used with [Locker.DoAll], [Locker.HoldAll], [WithValue] or [Held.Detach], or with a limited
// number of tries or a retry delay. Such calls return [ErrConfig].
//
// For each name, at most k goroutines of a Locker wait at the servers, and they use at most three quarters of a small
// connection pool. The order is looser if clients poll, or if a round trip takes 100 ms or more.
//
// If the lock has no wait queue, or with a pool of the original redsync, each process tries one permit after the other.
// There is then no order between processes, and a free permit can stay unused for up to 5 s. A call can exceed
// [WithMaxWait] by two such passes of k round trips each.
func WithPermits(k int) Option { return func(m *Mutex) { m.permits = k } }

// Permit returns the number of the permit that ctx belongs to, from 0 to k-1: see [WithPermits]. No two holders have the
// same number at the same time. If locks are nested, the innermost one with several permits counts. If there is no such
// lock, Permit returns 0.
func Permit(ctx context.Context) int {
	for c := lockContextOf(ctx); c != nil; c = lockContextOf(c.caller) {
		if p := c.locks[0].lease.permit; p != nil {
			return p.number
		}
	}
	return 0
}

// Permit returns the number of the latest permit that this Mutex has acquired, or 0: see [WithPermits].
func (m *Mutex) Permit() int { return m.current().permitNumber() }

// A permit identifies the lock of a lease among several permits.
type permit struct {
	number int
	key    string
	ticket *line.Ticket
}

// key returns the name of the lock's key.
func (l *lease) key() string {
	if l.permit != nil {
		return l.permit.key
	}
	return l.mutex.key
}

// permitNumber returns the number of the permit of l, or 0. l may be nil.
func (l *lease) permitNumber() int {
	if l == nil || l.permit == nil {
		return 0
	}
	return l.permit.number
}

// checkPermits returns an error if the number of permits is invalid, or conflicts with another option.
func (m *Mutex) checkPermits() error {
	switch {
	case m.permits == 1:
		return nil
	case m.permits < 1 || m.permits > pool.MaxPermits:
		return badConfig("the number of permits is %d: it must be from 1 to %d", m.permits, pool.MaxPermits)
	case m.countsTries():
		return errPermitTries
	}
	if l := m.current(); l != nil && l.takenOver {
		return badConfig("WithValue applies to a plain lock, not to a permit")
	}
	return nil
}

var errPermitTries = badConfig("WithPermits does not support a number of tries or a retry delay: use Lock or Locker.Do, and limit the wait with WithMaxWait")

// acquirePermit acquires any of the permits. It also reports whether the call had to wait.
func (m *Mutex) acquirePermit(ctx context.Context, tries int) (*lease, bool, error) {
	s := line.Settings{
		Name: m.key, Span: m.locker.line.SpanOf(ctx, m.key, 0), Timeout: m.timeout(), Tries: tries, Random: m.machine.N,
		Permits: m.permits, Seats: min(m.permits, m.locker.connections()),
	}
	switch tries {
	case 1:
	case math.MaxInt:
		s.MaxWait = m.maxWait
	default:
		return nil, false, m.failed(errPermitTries)
	}
	if !m.beginSeeking() {
		return nil, false, m.failed(badConfig("this Mutex already holds or waits for a permit: use one Mutex for each permit"))
	}
	defer m.endSeeking()
	c := &permitCall{waitingCall: waitingCall{mutex: m, span: s.Span}}
	return c.result(m.locker.line.WaitForPermit(ctx, c, s))
}

// connections returns how many waiting goroutines may ask for one lock at a time, for permits or as readers. They must
// leave connections for renewals and for the application.
func (l *servers) connections() int {
	if limit := l.renewals.Gate.Limit; limit > 0 {
		return max(1, limit/2, limit-max(limit/4, 4))
	}
	return pool.MaxPermits // the client probably shares its connections between requests, or has no limit
}

// beginSeeking reports whether a call may acquire a permit. Unlock and Extend would not know which of two permits to use.
func (m *Mutex) beginSeeking() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.lease; m.seeking || l != nil && l.held && !l.until.Passed(m.machine.Now()) {
		return false
	}
	m.seeking = true
	return true
}

func (m *Mutex) endSeeking() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seeking = false
}

// A permitCall is a call that waits for a permit.
type permitCall struct {
	waitingCall
	ticket *line.Ticket
}

var _ line.PermitLock = (*permitCall)(nil)

func (c *permitCall) NewTicket() *line.Ticket {
	m := c.mutex
	asker := &lease{mutex: m}
	asker.Owner, asker.Value, asker.Lanes = asker, m.values.Next(), m.locker.nodes.NewLanes()
	c.ticket = &line.Ticket{Claim: &asker.Claim, Request: m.request(pool.Check, asker), Permits: m.permits}
	return c.ticket
}

func (c *permitCall) Select(number int) {
	c.permit = &permit{number, pool.PermitKey(c.mutex.key, number), c.ticket}
}

func (c *permitCall) Refused(ctx context.Context, o *line.Outcome) error {
	m := c.mutex
	c.silent = nodeErrors(&o.Tally, o.Silent)
	switch {
	case o.Permanent:
		return m.tallyError(ctx, &o.Tally, errPermanent)
	case o.Ended || o.Unreachable():
		return m.tallyError(ctx, &o.Tally, ErrNoQuorum)
	}
	return c.Taken()
}

func (c *permitCall) Taken() error {
	return c.mutex.failed(ErrTaken, fmt.Errorf("all %d permits are taken, or other clients wait for them", c.mutex.permits))
}
