package waitqueue

import (
	"maps"
	"slices"
	"time"

	"github.com/redlatch/redlatch/pool"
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

// Serve serves a request that has the field Permits. The function returns the time to live of a permit's key, and
// whether that key exists.
func (q *Permits) Serve(s Server, req pool.Request, ttl func(permit int) (time.Duration, bool)) pool.Answer {
	p, a := req.Permits, new(pool.PermitAnswer)
	me := Ticket{Value: req.Value, Permits: p.Permits, Time: s.Now.Add(-req.Waited)}
	if req.Listens && s.Subscribed(req.Inbox) {
		me.Inbox = req.Inbox
	}
	isMe := func(t Ticket) bool { return t.Value == req.Value }
	left := func(offer Ticket) time.Duration {
		if left := offer.Time.Sub(s.Now); left <= pool.Reservation { // the clock may have been set back
			return left
		}
		return 0
	}
	changesIn := func(d time.Duration) {
		if d >= 0 && (a.Next == 0 || d < a.Next) {
			a.Next = d + time.Millisecond
		}
	}
	if i := slices.IndexFunc(q.Waiting, isMe); i >= 0 && !p.Leave { // the client keeps its place
		me.Time = q.Waiting[i].Time
		q.Waiting[i] = me
	} else {
		q.Waiting = slices.DeleteFunc(q.Waiting, isMe)
	}
	for permit, offer := range q.Offers {
		if isMe(offer) && (p.Leave || p.Decline || left(offer) <= 0) {
			if delete(q.Offers, permit); p.Leave {
				a.Offers = append(a.Offers, pool.Offer{Permit: permit, Value: offer.Value})
			}
		}
	}
	var free []int
	for i := range p.Count {
		permit := (p.First + i) % p.Permits
		expires, taken := ttl(permit)
		offer, offered := q.Offers[permit]
		if !taken && offered && left(offer) <= 0 {
			delete(q.Offers, permit)
			offered = false
			q.Waiting = slices.DeleteFunc(q.Waiting, func(t Ticket) bool { return t.Inbox == offer.Inbox && !isMe(t) })
		}
		switch {
		case taken:
			changesIn(expires)
			continue
		case offered:
			changesIn(left(offer))
		default:
			free = append(free, permit)
		}
		a.Free++
	}
	if !p.Leave && !slices.ContainsFunc(q.Waiting, isMe) && !slices.ContainsFunc(slices.Collect(maps.Values(q.Offers)), isMe) {
		at := len(q.Waiting)
		for at > 0 && q.Waiting[at-1].Time.After(me.Time) {
			at--
		}
		q.Waiting = slices.Insert(q.Waiting, at, me)
	}
	for _, permit := range free {
		if q.offer(s, permit, req.Value) {
			changesIn(pool.Reservation)
		}
	}
	for permit, offer := range q.Offers {
		if !p.Leave && left(offer) > 0 && (isMe(offer) || p.Collect && offer.Inbox == "") {
			a.Offers = append(a.Offers, pool.Offer{Permit: permit, Value: offer.Value})
		}
	}
	slices.SortFunc(a.Offers, func(a, b pool.Offer) int { return a.Permit - b.Permit })
	if a.Place = slices.IndexFunc(q.Waiting, isMe) + 1; a.Place > 0 {
		a.Head = q.Waiting[0].Value
	}
	return pool.Answer{State: pool.Yes, Permits: a, NotSubscribed: req.Listens && me.Inbox == ""}
}

// offer offers a permit to the first client that may use it, and reports whether there is such a client. The client with
// the given value needs no notification.
func (q *Permits) offer(s Server, permit int, asking string) bool {
	for {
		i := slices.IndexFunc(q.Waiting, func(t Ticket) bool { return permit < t.Permits })
		if i < 0 {
			return false
		}
		t := q.Waiting[i]
		q.Waiting = slices.Delete(q.Waiting, i, i+1)
		if t.Value == asking || t.Inbox == "" || s.Publish(t.Inbox, pool.Offer{Permit: permit, Value: t.Value}.Message()) != 0 {
			if t.Time = s.Now.Add(pool.Reservation); q.Offers == nil {
				q.Offers = make(map[int]Ticket)
			}
			q.Offers[permit] = t
			return true
		}
	}
}
