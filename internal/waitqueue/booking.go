package waitqueue

import (
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// A booking is what booking.lua stores in a key of its own. At most one entry of a queue has one.
type booking struct {
	number uint64
	holder string
	expiry time.Duration // of the lock
	until  time.Time
}

// Book follows [Queue.Join]. It books the lock from the holder with the given value, if req asks for that and its client is
// first. It returns the field Booked of the answer.
func (q *Queue) Book(s Server, req protocol.Request, holder string) bool {
	plain := !req.AsReader && !req.NeedsFenceOrGuard()
	first := req.Listens && req.Inbox != "" && q.First() == req.Inbox+" "+req.Value
	if req.Booking == 0 || req.BookedFor < time.Millisecond || !plain || !first {
		return false
	}
	q.forgetBooking()
	(*q)[0].booking = booking{
		number: req.Booking,
		holder: holder,
		expiry: req.Expiry.Truncate(time.Millisecond),
		until:  s.Now.Add(req.BookedFor.Truncate(time.Millisecond)),
	}
	return true
}

// forgetBooking deletes the booking, in a copy of the queue.
func (q *Queue) forgetBooking() {
	*q = slices.Clone(*q)
	for i := range *q {
		(*q)[i].booking = booking{}
	}
}

// grant removes the first client if it has booked the lock from the client of the Release req.
func (q *Queue) grant(s Server, req protocol.Request) Successor {
	if req.Booking == 0 || req.AsReader || len(*q) == 0 {
		return Successor{}
	}
	first := (*q)[0]
	b := first.booking
	q.forgetBooking()
	if b.holder != req.Value || s.Now.After(b.until) || !s.Subscribed(first.Inbox) {
		return Successor{}
	}
	q.remove(first.Stored())
	s.Publish(first.Inbox, protocol.Handoff{Booking: b.number, Value: first.Value}.Message())
	return Successor{Value: first.Value, TTL: b.expiry, Granted: true}
}

// inviteFirst makes the first client book the lock, after the Release req has handed the lock over.
func (q Queue) inviteFirst(s Server, req protocol.Request) {
	if req.Booking != 0 && !req.AsReader && len(q) > 0 && s.Subscribed(q[0].Inbox) {
		s.Publish(q[0].Inbox, protocol.Handoff{Booking: req.Booking, Value: q[0].Value}.Message())
	}
}
