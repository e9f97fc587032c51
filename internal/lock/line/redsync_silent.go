package line

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A release is silent if it notifies no client. Some programs release their locks that way: they delete the key, or pass
// the value to a service that uses redsync. A client that relies on notifications then leaves the lock idle for up to
// watchEvery in each turn, and a busy lock builds up a backlog.
//
// After two silent releases in a row, the calls for that lock therefore poll for silentTTL. A single one proves
// little: an operator may have deleted the key, or the holder's clock may have shown a gap.
//
// The calls keep listening in the wait queues, so a mistake costs requests, but not the order. Unlike in [Line.polled], they
// also keep handing the lock over. Otherwise their own releases would be silent, and two processes would keep each other
// polling forever.
//
// The polls ignore the user's retry delays, and do not count as tries. A call that kept its delays in the queue would leave
// the lock idle. Outside the queue, that call would starve while other processes hand the lock to each other.
const silentTTL = time.Minute

// A key may have expired from tryEvery before its estimated end. That margin is at most the expiry divided by marginDivisor,
// or no release of a short lock would count as silent.
const marginDivisor = 4

// recordRelease records whether the previous holder has released the lock silently. A request with the given value has
// acquired the lock with the answers t. The view before describes the request before that one, and the notices have arrived
// between the two.
//
// Only calls of the drop-in look for silent releases, because redsync copes with them.
func (c compat) recordRelease(before *view, notices []notice, t *round.Tally, value string) {
	switch {
	case foundReservation(t, value):
		c.line.observations().amend(c.rules.Name, func(o *observation) { o.suspect = period{} })
	case !c.rules.YieldsToPollers, !before.hears():
	case len(notices) > 0: // on a slow server, the reservation can expire before the request arrives
	case c.expectsHandoff(before, time.Now()):
		c.line.observations().record(c.rules.Name, (*observation).countSilentRelease)
	}
}

// prepareRelease makes a winner leave the wait queues at once if its release will probably be silent. A node that has refused the
// winner would otherwise keep the entry, and later reserve the lock for a client that is gone.
func (c compat) prepareRelease(ctx context.Context, winner *lease.Lease) {
	if c.releasedSilently() {
		winner.Withdraw(ctx)
	}
}

// foundReservation reports whether a request has found its own value on any node. The inbox cannot show a
// handoff, because a request can overtake the notification.
func foundReservation(t *round.Tally, value string) bool {
	return slices.ContainsFunc(t.Answers, func(a protocol.Answer) bool { return a.Owner == value })
}

// expectsHandoff reports whether a silent release is the likely reason that a client that listens has found the lock free.
func (c compat) expectsHandoff(v *view, now time.Time) bool {
	// The estimate v.free is late by the time that the answers took. If v.free is unknown, mayExpire is long past.
	mayExpire := v.free.Add(-min(tryEvery, c.lock.Expiry/marginDivisor))
	// From v.soon, a split vote or a lost subscription can explain a free lock. In a gap, holders leave the lock free,
	// and slow answers can be older than that gap.
	mayBeFree := earliest(mayExpire, v.soon, nextGap(v.asked))
	// Further back, the reservation of a frozen client can expire unseen. But with several nodes, the clients ahead may be
	// gone: the winner of a split vote stays in a wait queue if its release is silent.
	mayBeNext := v.place <= 1 || len(c.line.nodes.All) > 1
	return mayBeNext && now.Before(mayBeFree)
}

// countSilentRelease begins or prolongs the polls if the previous release was silent too.
func (o *observation) countSilentRelease() {
	if o.suspect.lasts() {
		o.silent = periodOf(silentTTL)
	}
	o.suspect = periodOf(silentTTL)
}

// releasedSilently reports whether the lock was released silently twice in a row during the last silentTTL.
func (c compat) releasedSilently() bool { return c.line.observations().of(c.rules.Name).silent.lasts() }
