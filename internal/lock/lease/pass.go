package lease

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// This file contains the part of a [Ticket] that passes an acquired permit on.

// Acquired records the permit that the client has acquired. Its offer stays until DropOffer or the release.
func (t *Ticket) Acquired(permit int) {
	t.pass = protocol.Pass{Name: t.asker.lock.Key, Value: t.Value(), Permits: t.permits, Permit: permit}
}

// DropOffer leaves the wait queues while the work on the acquired permit begins. For took, see [Ticket.Leave].
func (t *Ticket) DropOffer(ctx context.Context, took time.Duration) Departure {
	t.dropping = t.Leave(ctx, t.pass.Permit, NoPermit, took)
	return t.dropping
}

// Dropping returns the result of DropOffer, or the zero value.
func (t *Ticket) Dropping() Departure { return t.dropping }

// Pass returns the [Ending.Pass] for the acquired permit, or nil if the nodes have no wait queues for permits. The pointer
// is always the same, so that repeated releases are equal.
func (t *Ticket) Pass() *protocol.Pass {
	if !t.asker.claim.MayHaveEntry() {
		return nil
	}
	return &t.pass
}

// PassedBy reports whether the successful release r has offered the permit to the next client.
func (t *Ticket) PassedBy(r *Release) bool {
	if !r.tally.Passed() {
		return false
	}
	// A script that misses a kept offer may have run on another server than the queue's, behind a proxy that ignores hash tags.
	keptOffer := t.dropping.done == nil
	return !keptOffer || len(t.dropped(r.tally.Answers)) > 0
}

// OfferAfter makes the offers that the successful release r has not made. For took, see [Ticket.Leave]. It waits briefly,
// because the program may exit when the release returns.
func (t *Ticket) OfferAfter(r *Release, took time.Duration) {
	permits := t.dropped(r.tally.Answers, t.pass.Permit) // a minority may have offered other permits to this client
	if !t.PassedBy(r) {
		permits = append(permits, t.pass.Permit)
	}
	for _, permit := range permits {
		t.Leave(r.Wait, NoPermit, permit, took).Wait(r.Wait)
	}
}
