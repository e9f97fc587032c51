package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// This file contains the requests to the wait queues of permits.

// seemsUncontended looks for the value of the first client in the nodes' queues, which shows whether other goroutines wait for
// the same lock. It returns true if the queues seem empty. The goroutine then makes an attempt before it enters a queue.
func (p *permits) seemsUncontended(ctx context.Context) bool {
	if p.line.contended(p.rules.queueName()) {
		p.head = p.lock.NewTicket().Head(ctx)
	}
	return p.head == "" && ctx.Err() == nil
}

// ask joins the wait queues, or confirms the client's place there. It sends nothing if a quorum has already made offers.
func (p *permits) ask(ctx context.Context) *lease.Failure {
	if p.served() && !p.tries.isLast() {
		return nil
	}
	if p.membership.othersRefused() { // this is the last try, and goroutines ahead would receive any free permit
		return p.lock.AllTaken()
	}
	p.inbox.takeNotices()
	p.prepare(ctx)
	joined := p.view.known()
	scans := joined && p.scanIsDue()
	r := p.request()
	p.first = r.First
	p.tried, p.free = nil, freeCount{}
	p.view.forget()
	if scans {
		p.scan(ctx, r)
		return nil
	}
	p.send(ctx, r)
	if !joined && r.Count < p.rules.Permits && p.unserved() && (p.view.place == 1 || p.tries.isLast()) {
		p.scan(ctx, r) // no other client has looked at the other permits, or the call cannot wait until one does
	}
	return nil
}

// prepare takes a ticket if the goroutine has none, and registers it for offers if the goroutine will probably wait.
func (p *permits) prepare(ctx context.Context) {
	if p.ticket == nil {
		p.ticket = p.lock.NewTicket()
		p.membership.recordValues(p.ticket.Value())
	}
	if p.inbox.listens() || p.tries.isLast() || p.blind() {
		return
	}
	if p.call.waited() || p.line.contended(p.rules.queueName()) {
		p.inbox.listen(ctx, p.ticket.Value())
		p.line.permitWaiters.Store(p.inbox.listensAs, p.inbox)
	}
}

// scan lets the nodes look at all permits, from r.First on, until they make an offer or fail.
func (p *permits) scan(ctx context.Context, r protocol.PermitRequest) {
	p.scanned, p.free = time.Now(), freeCount{}
	for left := p.rules.Permits; left > 0; left -= r.Count {
		r.Count = min(left, scanWindow)
		p.send(ctx, r)
		if !p.unserved() {
			return
		}
		r.First, r.Decline = (r.First+r.Count)%p.rules.Permits, false
	}
}

// send sends one request to the wait queues, and adds the answers to the view.
func (p *permits) send(ctx context.Context, r protocol.PermitRequest) {
	entry := lease.Entry{Waited: p.membership.countedWait(), Listens: p.inbox.listens()}
	useful := node.UsualQuorumTimeout
	if p.last.Errs != nil && p.last.Unreachable() { // the call has used up its quorum timeout
		useful = time.Until(p.tries.until)
	}
	p.last = p.ticket.Join(ctx, r, entry, useful)
	p.inbox.checkSubscriptions(&p.last.Tally)

	var notifying quorum.Set
	fewest, most := p.rules.Permits, 0
	now := time.Now()
	var expires time.Time // of the first permit
	place := 0
	p.head = ""
	for i, a := range p.last.Answers {
		if a.Permits == nil {
			continue
		}
		if entry.Listens && !a.NotSubscribed && p.nodes.All[i].Notifies() {
			notifying = notifying.With(i)
		}
		if a.Permits.Next > 0 {
			expires = earliest(expires, now.Add(a.Permits.Next))
		}
		fewest = min(fewest, a.Permits.Free)
		most = max(most, a.Permits.Free)
		place = max(place, a.Permits.Place)
		p.head = max(p.head, a.Permits.Head)
		p.distribute(quorum.Set(0).With(i), a.Permits.Offers)
	}
	p.free.fewest += fewest
	p.free.most += most
	learns := bySchedule
	if p.nodes.Rule.Judge(quorum.Votes{Yes: notifying}) == quorum.Won {
		learns = byNotices
	}
	p.view.addWindow(now, place, learns, expires)
	p.membership.recordValues(p.head)
}

// distribute passes the offers of a node to the goroutines that they are for.
func (p *permits) distribute(node quorum.Set, offers []protocol.Offer) {
	for _, o := range offers {
		if o.Value == p.ticket.Value() {
			p.offers = append(p.offers, notice{nodes: node, permit: o.Permit})
		} else if other, ok := p.line.permitWaiters.Load(o.Value); ok {
			other.(*inbox).notify(notice{nodes: node, permit: o.Permit})
		}
	}
}

// served takes the offers from the inbox, and reports whether a quorum of the nodes has made offers.
func (p *permits) served() bool {
	p.offers = append(p.offers, p.inbox.takeOffers(p.rules.Permits)...)
	return fromQuorum(p.offers, p.nodes)
}

// unserved reports whether a quorum of the nodes keeps the client in its queues, and has made no offer.
func (p *permits) unserved() bool { return p.last.Verdict == quorum.Won && !p.served() }

// blind reports whether the nodes answer, but too few of them keep a wait queue for permits.
func (p *permits) blind() bool { return p.last.Verdict == quorum.Lost && !p.last.Unreachable() }
