package line

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/quorum"
)

// A PermitLock represents the permits that a goroutine waits for. Only that goroutine calls its methods.
type PermitLock interface {
	Lock

	// NewTicket returns a Ticket with a new value. It becomes the Ticket of the permit that the call acquires.
	NewTicket() *Ticket

	// Select makes the methods of Lock apply to the permit with the given number.
	Select(permit int)

	// Refused returns the error for a request to the wait queues that has not led to a permit.
	Refused(ctx context.Context, o *Outcome) error

	// Taken returns the error for a call that finds no permit, although the nodes answer.
	Taken() error
}

// permits is the kind of a goroutine that waits for any of several permits. It joins the permits' wait queues on the
// nodes, and tries to acquire each permit that a node offers to it. Among the goroutines of a Locker, only the first one
// keeps asking the nodes, in case a permit has expired or a notification was lost. If too few nodes keep such a queue,
// that goroutine tries one permit after the other.
type permits struct {
	*waiter
	permitLock PermitLock
	ticket     *Ticket // nil while the goroutine is in no queue of a node
	acquired   int     // the number of the acquired permit, or noPermit

	offers []notice // not tried yet
	free   int      // the fewest free permits that a node has reported in its latest answers
	head   string   // the value of the first client in the queue

	tried    []int     // the permits that the goroutine has tried since those answers
	failures int       // how many requests in a row have led to a failed try
	idle     time.Time // when the latest attempt has ended
	scanned  time.Time // when the latest scan has begun
	splits   int       // how often the last try was repeated
}

// WaitForPermit blocks until one of the s.Permits permits is acquired, the time s.MaxWait is over, ctx has ended, or the
// Locker is closed. It returns nil if the selected permit was acquired.
func (l *Line) WaitForPermit(ctx context.Context, lock PermitLock, s Settings) error {
	w := l.newWaiter(lock, s)
	k := &permits{waiter: w, permitLock: lock, acquired: noPermit}
	w.kind = k
	defer w.finish(ctx)
	if w.tries.isLast() {
		return w.run(ctx)
	}
	if l.queue.ambiguous(ctx, s.queueName()) {
		if done, err := k.findHead(ctx); done {
			return err
		}
	}
	w.enter(ctx, k.head)
	return w.run(ctx)
}

// try tries to acquire the offered permits, or all permits if there is no wait queue.
func (k *permits) try(ctx context.Context) (done bool, err error) {
	done, err = k.tryCandidates(ctx)
	k.idle = time.Now()
	switch {
	case err == nil:
		return true, nil
	case ctx.Err() != nil:
		return true, k.interrupted(ctx, err)
	case done || !k.tries.isLast():
		return done, err
	case !k.mayHaveMissed() || k.splits >= maxSplits:
		return true, err
	}
	k.splits++
	base := max(k.last.Elapsed, minPoll)
	pause(ctx, k.line.closed, base+k.Random(base*time.Duration(k.splits)))
	return false, err
}

// tryCandidates returns nil if it has acquired a permit. Otherwise, done tells whether a further request is pointless.
func (k *permits) tryCandidates(ctx context.Context) (done bool, err error) {
	err = k.permitLock.Refused(ctx, &k.last)
	if k.last.Ended || k.last.Permanent || (k.last.Unreachable() && k.tries.over()) {
		return true, err
	}
	for _, permit := range k.candidates() {
		k.permitLock.Select(permit)
		var o Outcome
		o, err = k.line.Try(ctx, k.lock, k.Random, k.tries.isLast())
		if err == nil {
			k.acquired = permit
			return true, nil
		}
		k.tried = append(k.tried, permit)
		switch {
		case o.Ended || o.Permanent || ctx.Err() != nil:
			return true, err
		case o.Unreachable():
			return k.tries.over(), err
		}
	}
	return false, err
}

// candidates uses up the offers, and returns the permits that are worth a try. The permit with the most offers comes
// first.
//
// A node that has lost its data offers permits that are taken. So if the offers come from less than a quorum, the client
// acts only if the other nodes see a free permit too, or if the client is at the front of their queues.
func (k *permits) candidates() (permits []int) {
	if k.served() || k.free > 0 || k.view.place <= front {
		votes := make(map[int]quorum.Set)
		for _, o := range k.offers {
			if votes[o.permit] == 0 {
				permits = append(permits, o.permit)
			}
			votes[o.permit] |= o.nodes
		}
		slices.SortStableFunc(permits, func(a, b int) int { return votes[b].Len() - votes[a].Len() })
	}
	k.offers = nil
	if k.blind() && len(k.tried) == 0 && (k.turn.first || k.tries.isLast()) {
		first := int(k.Random(time.Duration(k.Permits)))
		for i := range k.Permits {
			permits = append(permits, (first+i)%k.Permits)
		}
	}
	return permits
}

// mayHaveMissed reports whether a permit may be left for this client, although it has acquired none. Several nodes can
// offer the same permits to concurrent clients in different orders.
func (k *permits) mayHaveMissed() bool {
	return !k.blind() && k.free > 0 && (len(k.tried) > 0 || k.view.place <= k.free)
}

// leave implements [kind].
func (k *permits) leave(ctx context.Context) {
	t := k.ticket
	if t == nil {
		return
	}
	k.line.permitWaiters.Delete(k.listensAs)
	k.stopListening()
	if k.mayKeepOffer() {
		now := time.Now()
		t.keepsOffer.Store(&now)
	} else if done := t.leave(ctx, k.acquired, noPermit); !k.last.Unreachable() {
		t.await(ctx, done, k.last.Elapsed) // so that the call needs only one connection
	}
	k.ticket, k.offers, k.tried = nil, nil, nil
}

// mayKeepOffer reports whether the client can save the request to leave the queue. The offer of the permit that it has
// acquired has removed the client from there.
func (k *permits) mayKeepOffer() bool {
	atFirstTry := k.acquired != noPermit && k.failures == 0 && len(k.tried) == 0
	return atFirstTry && k.line.nodes.Direct && k.view.notified && k.last.Elapsed < nearby
}
