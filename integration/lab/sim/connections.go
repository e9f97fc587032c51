package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// A connectionPool is the finite pool of connections behind a link. A message takes an idle connection, or dials if
// there is none. Dialing takes no time. If all connections are in use, the message waits until one is freed, or until
// its context or its timeout ends. The world's mu guards all fields.
type connectionPool struct {
	size     int
	idle     int           // includes the dead connections: see link.dead
	users    []*message    // the messages that occupy a connection
	waiting  []*message    // in the order of their arrival
	lastWait time.Duration // when a message last stopped waiting
	longUses []use         // the finished uses that took longer than a round trip without faults
}

// A use is a period in which a message occupies a connection.
type use struct{ from, to time.Duration }

// A stage tells how far a message has got in a connectionPool.
type stage uint8

const (
	unpooled  stage = iota // the client has no connectionPool
	unsent                 // the message has no connection yet
	connected              // the message has taken a connection
)

// newConnectionPool returns a pool whose connections are all open, as in a program that has been busy before.
func newConnectionPool(size int) *connectionPool { return &connectionPool{size: size, idle: size} }

var (
	_ protocol.Limited = (*link)(nil)
	_ protocol.Sized   = (*link)(nil)
)

// PoolSize implements [protocol.Sized].
func (l *link) PoolSize() int { return l.client.spec.poolSize }

// Connections implements [protocol.Limited].
func (l *link) Connections() int {
	if !l.client.spec.limitsRenewals {
		return 0
	}
	return l.PoolSize()
}

// requestConnection puts m in line for a connection.
func (w *world) requestConnection(m *message, now time.Duration) {
	if m.done {
		return
	}
	p := m.link().connections
	p.waiting = append(p.waiting, m)
	w.assignConnections(p, now)
}

// assignConnections sends waiting messages until all connections are in use.
func (w *world) assignConnections(p *connectionPool, now time.Duration) {
	for len(p.waiting) > 0 && len(p.users) < p.size {
		m := p.waiting[0]
		p.waiting = p.waiting[1:]
		p.users = append(p.users, m)
		p.idle = max(0, p.idle-1)
		m.stage, m.connectedAt = connected, now
		w.takeConnection(m, now)
	}
}

// leaveQueue ends m if it still waits for a connection.
func (w *world) leaveQueue(m *message) {
	if m.stage == unsent {
		w.deliver(m, result{err: scope.ErrLeftQueue})
	}
}

// leavePool takes m out of its connectionPool, because the client has stopped waiting for m with the result r. It
// returns the result that the driver reports.
func (w *world) leavePool(m *message, r result) result {
	p, now := m.link().connections, w.now()
	switch m.stage {
	case unsent:
		p.waiting = slices.DeleteFunc(p.waiting, func(other *message) bool { return other == m })
		p.lastWait = now
		if !errors.Is(r.err, pool.ErrNotSent) {
			r.err = protocol.NotSent(r.err)
		}
	case connected: // messages that end at the same moment must free their connections in the same order in each replay
		w.push(event{at: now + 1 + jitter(m.key), key: m.key, kind: connectionFreed, msg: m, reply: r})
	}
	return r
}

// freeConnection ends the use of a connection by m. The connection becomes idle if r is a reply of the server.
// Otherwise, the client closes the connection.
func (w *world) freeConnection(m *message, r result, now time.Duration) {
	p := m.link().connections
	p.users = slices.DeleteFunc(p.users, func(other *message) bool { return other == m })
	if refusal := (*pool.ServerError)(nil); r.err == nil || errors.As(r.err, &refusal) {
		p.idle++
	}
	if now-m.connectedAt > w.s.maxRoundTrip(m.client.id) {
		p.longUses = append(p.longUses, use{m.connectedAt, now})
	}
	if len(p.waiting) > 0 {
		p.lastWait = now
	}
	w.assignConnections(p, now)
}

// blockedUntil returns until when messages may have waited for a connection that was taken by the given time.
func (p *connectionPool) blockedUntil(taken, now time.Duration) time.Duration {
	occupied := time.Duration(0)
	for _, u := range p.longUses {
		if u.from <= taken {
			occupied = max(occupied, u.to)
		}
	}
	if len(p.users) > 0 && p.users[0].connectedAt <= taken {
		occupied = now
	}
	if len(p.waiting) > 0 {
		return occupied
	}
	return min(occupied, p.lastWait)
}
