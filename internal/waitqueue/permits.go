package waitqueue

import (
	"maps"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// Permits is the wait queue of a lock's permits, together with its offers. It follows permit.lua.
type Permits struct {
	Waiting []Ticket       // in the order in which the clients began to wait
	Offers  map[int]Ticket // by the number of the permit
}

// A Ticket is a client that waits for a permit, or has an offer.
type Ticket struct {
	Inbox   string // "" if the client polls
	Value   string
	Permits int
	Time    time.Time // when the client began to wait, or when its offer lapses
}

// Empty reports whether there are neither clients nor offers.
func (q *Permits) Empty() bool { return len(q.Waiting) == 0 && len(q.Offers) == 0 }

// permitReach is the number of other clients at the front of the queue that a request can always notify.
const permitReach = 128

// A visit is one request to the wait queue of permits.
type visit struct {
	*Permits
	Server
	me     Ticket
	answer protocol.PermitAnswer
	lapsed map[string]bool // the inboxes of the clients that have let an offer lapse
}

// Serve serves a request that has the field Permits. The function returns the time to live of a permit's key, and
// whether that key exists.
func (q *Permits) Serve(s Server, req protocol.Request, ttl func(permit int) (time.Duration, bool)) protocol.Answer {
	p := req.Permits
	v := visit{Permits: q, Server: s, lapsed: make(map[string]bool)}
	v.me = Ticket{Value: req.Value, Permits: p.Permits, Time: s.Now.Add(-req.Waited)}
	if req.Listens && s.Subscribed(req.Inbox) {
		v.me.Inbox = req.Inbox
	}
	if q.Offers == nil {
		q.Offers = make(map[int]Ticket)
	}
	place := v.stepOut()
	served := v.settleOffer(p)
	free := v.look(p, ttl)
	callsRoll := len(v.lapsed) > 0
	if callsRoll {
		v.beginRollCall()
	}
	if !p.Leave && !served {
		v.join(place)
	}
	front := v.front()
	for _, permit := range free {
		front = v.offer(permit, front)
	}
	if callsRoll {
		v.callRoll(front)
	}
	if !p.Leave {
		v.report(p.Collect)
	}
	if len(v.Waiting) > 0 && (v.answer.Place > 0 || (p.Leave && p.Count == 0)) {
		v.answer.Head = v.Waiting[0].Value
	}
	return protocol.Answer{State: protocol.Yes, Permits: &v.answer, NotSubscribed: req.Listens && v.me.Inbox == ""}
}

func (v *visit) isMe(t Ticket) bool { return t.Value == v.me.Value }

// left returns the time until the offer lapses. The result is not positive if the offer has lapsed.
func (v *visit) left(offer Ticket) time.Duration {
	if left := offer.Time.Sub(v.Now); left <= protocol.Reservation { // the clock may have been set back
		return left
	}
	return 0
}

func (v *visit) changesIn(d time.Duration) {
	if d >= 0 && (v.answer.Next == 0 || d < v.answer.Next) {
		v.answer.Next = d + time.Millisecond
	}
}

func (v *visit) remove(t Ticket) {
	v.Waiting = slices.DeleteFunc(v.Waiting, func(other Ticket) bool { return other.Value == t.Value })
}

// stepOut removes the asking client from the queue. It returns the client's index, or the length of the queue.
func (v *visit) stepOut() int {
	i := slices.IndexFunc(v.Waiting, v.isMe)
	if i < 0 {
		return len(v.Waiting)
	}
	v.me.Time = v.Waiting[i].Time
	v.remove(v.me)
	return i
}

// settleOffer reports whether the asking client keeps an offer, and otherwise drops that offer.
func (v *visit) settleOffer(p *protocol.PermitRequest) bool {
	for permit, offer := range v.Offers {
		switch {
		case !v.isMe(offer):
			continue
		case p.Leave:
			v.answer.Offers = append(v.answer.Offers, protocol.Offer{Permit: permit, Value: offer.Value})
		case !p.Decline && v.left(offer) > 0:
			return true
		}
		delete(v.Offers, permit)
	}
	return false
}

// look returns those of the requested permits that are free and have no open offer.
func (v *visit) look(p *protocol.PermitRequest, ttl func(permit int) (time.Duration, bool)) (free []int) {
	for i := range p.Count {
		permit := (p.First + i) % p.Permits
		expires, taken := ttl(permit)
		offer, offered := v.Offers[permit]
		switch {
		case taken:
			v.changesIn(expires)
			continue
		case !offered:
			free = append(free, permit)
		case v.left(offer) > 0:
			v.changesIn(v.left(offer))
		default:
			v.lapsed[offer.Inbox] = true
			free = append(free, permit)
		}
		v.answer.Free++
	}
	return free
}

// beginRollCall removes the clients behind the front, drops the lapsed offers, and renews the open ones.
func (v *visit) beginRollCall() {
	v.Waiting = v.Waiting[:min(len(v.Waiting), permitReach)]
	for permit, offer := range v.Offers {
		if v.left(offer) > 0 {
			offer.Time = v.Now.Add(protocol.Reservation)
			v.Offers[permit] = offer
		} else {
			delete(v.Offers, permit)
		}
	}
}

// join inserts the asking client by the start of its wait, and at the latest at the given index.
func (v *visit) join(at int) {
	at = min(at, len(v.Waiting))
	for at > 0 && v.Waiting[at-1].Time.After(v.me.Time) {
		at--
	}
	v.Waiting = slices.Insert(v.Waiting, at, v.me)
}

// front returns the clients that can receive an offer. The asking client is among them if it is in the queue.
func (v *visit) front() []Ticket {
	front := slices.Clone(v.Waiting[:min(len(v.Waiting), permitReach+1)])
	if slices.ContainsFunc(v.Waiting[len(front):], v.isMe) {
		front = append(front, v.me)
	}
	return front
}

// offer offers a permit to the first client in the front that may use it. It returns the rest of the front.
func (v *visit) offer(permit int, front []Ticket) []Ticket {
	for i := 0; i < len(front); {
		t := front[i]
		listener := !v.isMe(t) && t.Inbox != ""
		if permit >= t.Permits || (listener && v.lapsed[t.Inbox]) {
			i++
			continue
		}
		front = slices.Delete(front, i, i+1)
		v.remove(t)
		if !listener || v.Publish(t.Inbox, protocol.Offer{Permit: permit, Value: t.Value}.Message()) != 0 {
			t.Time = v.Now.Add(protocol.Reservation)
			v.Offers[permit] = t
			v.changesIn(protocol.Reservation)
			break
		}
	}
	return front
}

// callRoll removes the other clients in the front from the queue, and notifies them. Clients that poll stay, unless one
// of them has let an offer lapse.
func (v *visit) callRoll(front []Ticket) {
	for _, t := range slices.DeleteFunc(front, v.isMe) {
		switch {
		case t.Inbox != "":
			v.remove(t)
			v.Publish(t.Inbox, t.Value)
		case v.lapsed[""]:
			v.remove(t)
		}
	}
}

// report adds the open offers and the client's place to the answer.
func (v *visit) report(collect bool) {
	a := &v.answer
	for _, permit := range slices.Sorted(maps.Keys(v.Offers)) {
		offer := v.Offers[permit]
		if v.left(offer) > 0 && (v.isMe(offer) || (collect && offer.Inbox == "")) {
			a.Offers = append(a.Offers, protocol.Offer{Permit: permit, Value: offer.Value})
		}
	}
	a.Place = slices.IndexFunc(v.Waiting, v.isMe) + 1
}
