package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// This file contains the requests to the wait queues of permits.

// findHead finds the value of the first client in the nodes' queues, which shows whether other goroutines wait for the same
// lock. If the queues seem empty, findHead makes an ordinary attempt. If done is true, the call ends with that result.
func (k *permits) findHead(ctx context.Context) (done bool, failure *lease.Failure) {
	if k.line.contended(k.queueName()) {
		k.head = k.lock.NewTicket().Head(ctx)
	}
	if k.head != "" || ctx.Err() != nil {
		return false, nil
	}
	done, failure = k.attempt(ctx)
	if !done {
		k.reportWait(ctx)
	}
	return done, failure
}

// ask joins the wait queues, or confirms the client's place there. It sends nothing if a quorum has already made offers.
func (k *permits) ask(ctx context.Context) *lease.Failure {
	if k.served() && !k.tries.isLast() {
		return nil
	}
	if k.seating.refused { // this is the last try, and goroutines ahead would receive any free permit
		return k.lock.AllTaken()
	}
	k.takeNotices()
	k.prepare(ctx)
	joined := !k.view.at.IsZero()
	scans := joined && k.scanIsDue()
	p := k.request()
	k.tried, k.free, k.view = nil, 0, view{}
	if scans {
		k.scan(ctx, p)
		return nil
	}
	k.send(ctx, p)
	if !joined && p.Count < k.Permits && k.unserved() && (k.view.place == 1 || k.tries.isLast()) {
		k.scan(ctx, p) // no other client has looked at the other permits, or the call cannot wait until one does
	}
	return nil
}

// prepare takes a ticket if the goroutine has none, and registers it for offers if the goroutine will probably wait.
func (k *permits) prepare(ctx context.Context) {
	if k.ticket == nil {
		k.ticket = k.lock.NewTicket()
		k.line.queue.recordValues(k.member, k.ticket.Value())
	}
	if k.listensAs != "" || k.tries.isLast() || k.blind() {
		return
	}
	if k.waited || k.line.contended(k.queueName()) {
		k.listen(ctx, k.ticket.Value())
		k.line.permitWaiters.Store(k.listensAs, &k.inbox)
	}
}

// scan lets the nodes look at all permits, from p.First on, until they make an offer or fail.
func (k *permits) scan(ctx context.Context, p pool.PermitRequest) {
	k.scanned, k.free = time.Now(), 0
	for left := k.Permits; left > 0; left -= p.Count {
		p.Count = min(left, scanWindow)
		k.send(ctx, p)
		if !k.unserved() {
			return
		}
		p.First, p.Decline = (p.First+p.Count)%k.Permits, false
	}
}

// send sends one request to the wait queues, and adds the answers to the view.
func (k *permits) send(ctx context.Context, p pool.PermitRequest) {
	entry := lease.Entry{Waited: k.countedWait(), Listens: k.listensAs != ""}
	useful := node.UsualQuorumTimeout
	if k.last.Errs != nil && k.last.Unreachable() { // the call has used up its quorum timeout
		useful = time.Until(k.tries.until)
	}
	k.last = k.ticket.Join(ctx, p, entry, useful)
	k.checkSubscriptions()

	var notifying quorum.Set
	free := k.Permits
	k.view.at, k.view.place, k.head = time.Now(), 0, ""
	for i, a := range k.last.Answers {
		if a.Permits == nil {
			continue
		}
		if entry.Listens && !a.NotSubscribed && k.line.nodes.All[i].Notifies() {
			notifying = notifying.With(i)
		}
		if a.Permits.Next > 0 {
			k.view.free = earliest(k.view.free, k.view.at.Add(a.Permits.Next))
		}
		free = min(free, a.Permits.Free)
		k.view.place, k.head = max(k.view.place, a.Permits.Place), max(k.head, a.Permits.Head)
		k.distribute(quorum.Set(0).With(i), a.Permits.Offers)
	}
	k.free += free
	k.view.notified = k.line.nodes.Rule.Judge(quorum.Votes{Yes: notifying}) == quorum.Won
	k.line.queue.recordValues(k.member, k.head)
}

// distribute passes the offers of a node to the goroutines that they are for.
func (k *permits) distribute(node quorum.Set, offers []pool.Offer) {
	for _, o := range offers {
		if o.Value == k.ticket.Value() {
			k.offers = append(k.offers, notice{nodes: node, permit: o.Permit})
		} else if other, ok := k.line.permitWaiters.Load(o.Value); ok {
			other.(*inbox).notify(notice{nodes: node, permit: o.Permit})
		}
	}
}

// served takes the offers from the inbox, and reports whether a quorum of the nodes has made offers. The other notices
// stay in the inbox: they mean that a node has removed the client from its queue.
func (k *permits) served() bool {
	for _, n := range k.takeNotices() {
		switch {
		case n.permit == lease.NoPermit:
			k.notices = append(k.notices, n)
		case n.permit < k.Permits:
			k.offers = append(k.offers, n)
		}
	}
	return k.agree(k.offers)
}

// unserved reports whether a quorum of the nodes keeps the client in its queues, and has made no offer.
func (k *permits) unserved() bool { return k.last.Verdict == quorum.Won && !k.served() }

// blind reports whether the nodes answer, but too few of them keep a wait queue for permits.
func (k *permits) blind() bool { return k.last.Verdict == quorum.Lost && !k.last.Unreachable() }
