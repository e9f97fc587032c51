package line

import (
	"context"
	"slices"

	"github.com/redlatch/redlatch/quorum"
)

// A notice is the hint of some nodes that they have handed the lock to a goroutine, or have offered a permit to it.
type notice struct {
	nodes   quorum.Set
	permit  int    // lease.NoPermit unless the notification is an offer
	booking uint64 // the number of a [pool.Handoff], or 0
}

// noticesPerNode is the room of an inbox for each node. During one request, a node usually sends at most an invitation, a
// handoff and a roll call. A dropped notice costs only time.
const noticesPerNode = 4

// An inbox receives the notifications for one goroutine.
type inbox struct {
	listensAs string   // the value that is registered for notifications, or ""
	notices   []notice // received since the latest request

	// These channels are nil until the goroutine first listens. They have room for the notifications that arrive while it
	// asks the nodes. If one is full, further signals can be dropped, because the buffered ones cause a new request.
	incoming chan notice
	again    chan struct{} // signals that a subscription has begun or ended
	news     chan struct{} // signals that incoming or again has received something since the latest request
}

// listen registers the goroutine for the notifications about the given value, unless it is registered.
func (w *waiter) listen(ctx context.Context, value string) {
	if w.listensAs != "" {
		return
	}
	if w.incoming == nil {
		w.incoming, w.again = make(chan notice, noticesPerNode*len(w.line.nodes.All)), make(chan struct{}, 1)
		w.news = make(chan struct{}, 1)
	}
	w.listensAs = value
	w.line.subscriptions.add(w.line.nodes.Scopes.Watch(ctx), w, value)
}

// stopListening undoes listen.
func (w *waiter) stopListening() {
	if w.listensAs != "" {
		w.line.subscriptions.remove(w.listensAs)
		w.listensAs = ""
	}
	w.takeNotices()
}

// checkSubscriptions reports each node whose latest answer says that it has no subscription.
func (w *waiter) checkSubscriptions() {
	for i, a := range w.last.Answers {
		if a.NotSubscribed {
			w.line.subscriptions.lost(i)
		}
	}
}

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

// agree reports whether the notices come from a quorum of the nodes.
func (w *waiter) agree(notices []notice) bool {
	var nodes quorum.Set
	for _, n := range notices {
		nodes |= n.nodes
	}
	return w.line.nodes.Rule.Judge(quorum.Votes{Yes: nodes}) == quorum.Won
}
