package protocol

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A Handoff is a notification from a Release with [Request.Booking], for the waiting client with the given Value. If that
// client's latest Acquire has this Booking and a BookedFor above 0, the node has granted that Acquire. Otherwise, the
// Handoff is an invitation to repeat the Acquire. A client can receive the same Handoff several times.
type Handoff struct {
	Booking uint64
	Value   string
}

// Message returns the notification as a [Listener] passes it to its callback.
func (h Handoff) Message() string {
	return "booking " + strconv.FormatUint(h.Booking, 10) + " " + h.Value
}

// ParseHandoff is the inverse of [Handoff.Message]. It returns the zero value for other messages.
func ParseHandoff(message string) Handoff {
	number, value, _ := strings.Cut(strings.TrimPrefix(message, "booking "), " ")
	booking, _ := strconv.ParseUint(number, 10, 64)
	if h := (Handoff{booking, value}); h.Message() == message {
		return h
	}
	return Handoff{}
}

// books reports whether a command with the helper keys h also uses the key of the booking. Each helper key besides the wait
// queue stands for a condition that a release does not check.
func (req *Request) books(h helpers) bool { return req.Booking != 0 && h == withQueue }

// noBooking takes the place of [conversation.bookingWords] in a command that does not use the booking.
const noBooking = ""

// bookingWords returns the words that make wait.lua or handover.lua use the booking.
func (c *conversation) bookingWords(h helpers) string {
	if !c.books(h) {
		return noBooking
	}
	return fmt.Sprintf(" book %d %d %d", c.Booking, c.BookedFor.Milliseconds(), c.bookingDeadline())
}

// An attempt of an acquire can arrive long after its call has ended, for example when a network heals. If it booked, a client
// that has left would receive the lock for the whole expiry. A request therefore books only if, on the server's clock, it
// arrives about as promptly as the previous one. The first request assumes that the clocks agree. A wrong clock can prevent
// a booking or admit a late one, but has no effect on the validity.
//
// transitJitter is how much longer than Request.BookedFor a request may be delayed.
const transitJitter = 20 * time.Millisecond

// bookingDeadline returns the time on the server's clock, in Unix milliseconds, after which the request must not book.
func (c *conversation) bookingDeadline() int64 {
	return c.start.Add(c.BookedFor+transitJitter).UnixMilli() + c.redis.transit.Load()
}

// cutArrival returns a reply of wait.lua without the time of the request's arrival, and records that time.
func (c *conversation) cutArrival(reply any) any {
	list, _ := reply.([]any)
	if len(list) != 7 {
		return reply
	}
	arrival, _ := list[6].(int64)
	c.redis.transit.Store(arrival - c.start.UnixMilli())
	return list[:6]
}

// withoutBooking repeats the request after the server has refused a command with the key of the booking. The wait queue might
// still work. Later requests for the lock do not book for the duration refusalTTL.
func (c *conversation) withoutBooking() (Answer, error) {
	c.redis.refusals.note(&c.redis.refusals.unbooked, c.Name, refusalTTL)
	c.Booking = 0
	return c.ask()
}

// refusesBooking reports whether the server has recently refused a command with the booking of the named lock.
func (r *Refusals) refusesBooking(name string) bool { return r.lasts(&r.unbooked, name) }
