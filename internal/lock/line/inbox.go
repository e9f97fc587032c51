package line

import (
	"context"
	"slices"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/quorum"
)

// A notice is the hint of some nodes that they have handed the lock to a goroutine, or have offered a permit to it.
type notice struct {
	nodes   quorum.Set
	permit  int    // lease.NoPermit unless the notification is an offer
	booking uint64 // the number of a [protocol.Handoff], or 0
}

// fromQuorum reports whether the notices come from a quorum of the nodes.
func fromQuorum(notices []notice, nodes *round.Nodes) bool {
	var senders quorum.Set
	for _, n := range notices {
		senders |= n.nodes
	}
	return nodes.Rule.Judge(quorum.Votes{Yes: senders}) == quorum.Won
}

// noticesPerNode is the room of an inbox for each node. During one request, a node usually sends at most an invitation, a
// handoff and a roll call. A dropped notice costs only time.
const noticesPerNode = 4

// An inbox receives the notifications for one goroutine.
type inbox struct {
	nodes         *round.Nodes
	subscriptions *subscriptions

	listensAs string   // the value that is registered for notifications, or ""
	notices   []notice // received since the latest request

	// These channels are nil until the goroutine first listens. They have room for the notifications that arrive while it
	// asks the nodes. If one is full, further signals can be dropped, because the buffered ones cause a new request.
	incoming chan notice
	again    chan struct{} // signals that a subscription has begun or ended
	news     chan struct{} // signals that incoming or again has received something since the latest request
}

// listen registers the goroutine for the notifications about the given value, unless it is registered.
func (in *inbox) listen(ctx context.Context, value string) {
	if in.listens() {
		return
	}
	if in.incoming == nil {
		in.incoming = make(chan notice, noticesPerNode*len(in.nodes.All))
		in.again = make(chan struct{}, 1)
		in.news = make(chan struct{}, 1)
	}
	in.listensAs = value
	in.subscriptions.add(in.nodes.Scopes.Watch(ctx), in, value)
}

func (in *inbox) listens() bool { return in.listensAs != "" }

// stopListening undoes listen, and empties the inbox.
func (in *inbox) stopListening() {
	if in.listens() {
		in.subscriptions.remove(in.listensAs)
		in.listensAs = ""
	}
	in.takeNotices()
}

// checkSubscriptions reports each node whose answer in t says that it has no subscription.
func (in *inbox) checkSubscriptions(t *round.Tally) {
	for i, a := range t.Answers {
		if a.NotSubscribed {
			in.subscriptions.lost(i)
		}
	}
}

// signals returns the channels on which a sleeping goroutine waits. It must pass each notice to keep.
func (in *inbox) signals() (incoming <-chan notice, again <-chan struct{}) {
	if !in.listens() { // a notice would be about a value that the goroutine has given up
		return nil, in.again
	}
	return in.incoming, in.again
}

// keep stores a notice until the next request.
func (in *inbox) keep(n notice) { in.notices = append(in.notices, n) }

// forget drops the stored notices.
func (in *inbox) forget() { in.notices = nil }

// hasNotices reports whether any notice is stored.
func (in *inbox) hasNotices() bool { return len(in.notices) > 0 }

// hasQuorum reports whether the stored notices come from a quorum of the nodes.
func (in *inbox) hasQuorum() bool { return fromQuorum(in.notices, in.nodes) }

// takeNotices empties the inbox, and returns its contents.
func (in *inbox) takeNotices() []notice {
	if len(in.news) > 0 {
		<-in.news
	}
	notices := in.notices
	for len(in.incoming) > 0 {
		notices = append(notices, <-in.incoming)
	}
	in.notices = nil
	return notices
}

// takeOffers removes the offers, and returns those that fit a lock with the given number of permits. The other notices stay:
// they mean that a node has removed the client from its queue.
func (in *inbox) takeOffers(permits int) (offers []notice) {
	for _, n := range in.takeNotices() {
		switch {
		case n.permit == lease.NoPermit:
			in.keep(n)
		case n.permit < permits:
			offers = append(offers, n)
		}
	}
	return offers
}

// dropInvitations discards the notices that invite the goroutine to book the lock, because it has just done so with the given
// number. A further request would outdate that booking.
func (in *inbox) dropInvitations(booked uint64) {
	invites := func(n notice) bool { return n.booking != 0 && n.booking != booked }
	in.notices = slices.DeleteFunc(in.takeNotices(), invites)
}

// notify implements [notifiable]. Any goroutine may call it.
func (in *inbox) notify(n notice) {
	select {
	case in.incoming <- n:
	default:
	}
	signal(in.news)
}

// askAgain implements [notifiable]. Any goroutine may call it.
func (in *inbox) askAgain() {
	signal(in.again)
	signal(in.news)
}
