package main

import "slices"

// needsHotLock reports whether the limit of m counts the seeds with a hot lock, instead of the ordinary seeds.
func (m *mutant) needsHotLock() bool {
	return slices.ContainsFunc(slices.Concat(bookingMutants, resendMutants), func(other mutant) bool { return other.name == m.name })
}

const (
	clientBooking = "internal/lock/lease/booking.go"
	serverBooking = "internal/waitqueue/booking.go" // the simulator's version of the scripts
)

// bookingMutants contains bugs in bookings and their grants.
var bookingMutants = []mutant{
	{
		"grant counts from message", "after a grant, Until counts from the time of the message",
		[]edit{{clientBooking, "l.hold(b.sent, l.now(), k.validUntil(b.sent))", "l.hold(l.now(), l.now(), k.validUntil(l.now()))"}}, 500,
	},
	{
		"grant with any number", "a message with the number of another request counts as a grant",
		[]edit{{clientBooking, "number == l.booking.number", "number != 0"}}, 500,
	},
	{
		"grant taken back", "a release passes the lock on if PUBLISH counts no receiver of the grant",
		[]edit{
			{serverBooking, " || !s.Subscribed(first.Inbox)", ""},
			{serverBooking, "s.Publish(first.Inbox,", "heard := s.Publish(first.Inbox,"},
			{serverBooking, "\treturn Successor{Value:", "\tif heard == 0 {\n\t\treturn Successor{}\n\t}\n\treturn Successor{Value:"},
		}, 5000,
	},
	{
		"grant as reservation", "a grant sets the key only for as long as a reservation",
		[]edit{{serverBooking, "TTL: b.expiry", "TTL: protocol.Reservation"}}, 500,
	},
	{
		"grant without fence", "a client that needs a fencing token books the lock",
		[]edit{{clientBooking, "!k.Fenced && ", ""}, {"internal/protocol/booking.go", "h == withQueue", "h&withQueue != 0"}}, 2000,
	},
	{
		"grant without guard", "a client with the restart guard books the lock",
		[]edit{{clientBooking, "k.Guard == 0 && ", ""}, {"internal/protocol/booking.go", "h == withQueue", "h&withQueue != 0"}}, 2000,
	},
}
