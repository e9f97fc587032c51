package lease

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"time"

	"github.com/redlatch/redlatch/internal/lock/machine"
)

// A booking is a request for the lock that the only node serves later, during the release of the present holder. The answer
// is a notification, which saves one of the two round trips of a handoff: see [protocol.Request.Booking].
//
// The notification names its request, and the node has set the key with the whole expiry after that request was sent. The
// validity therefore counts from before the request, as it does after any other answer (S3).
type booking struct {
	number uint64    // 0 if the request books nothing
	sent   time.Time // read before the request is sent
	lasts  time.Duration

	// shortTurn is the longest turn that such a booking outlasts. A turn that begins with a reservation is a round trip longer
	// on the node than in the holder's process.
	shortTurn time.Duration
}

// noBooking is shared, so that the lease of a free lock stays small. No booking changes after its creation.
var noBooking = new(booking)

// If a client freezes while its booking lasts, the lock stays taken until it expires, as if the client were the holder. These
// constants limit that price to the locks that gain most.
const (
	bookedTrips     = 10 // after a longer turn, one more round trip hardly counts
	minBooking      = 5 * time.Millisecond
	maxBooking      = 250 * time.Millisecond
	maxBookedExpiry = 30 * time.Second
)

// book replaces the booking of the previous request by that of the next one, which has the entry e.
func (l *Lease) book(e Entry) {
	l.booking = noBooking
	if !l.mayBook() {
		return
	}
	node := l.lock.Nodes.All[0]
	trip := node.Latency()
	lasts := min(max(bookedTrips*trip, minBooking), maxBooking, l.grantCounts())
	shortTurn := lasts - trip
	listens := e.Listens && node.Notifies()
	if !listens || e.ExpectsFree || e.Turn > shortTurn {
		return
	}
	l.booking = &booking{number: bookingNumber(), sent: l.now(), lasts: lasts, shortTurn: shortTurn}
	l.lastBooked = l.booking.number
}

// mayBook reports whether a release can acquire the lock for l. A release issues no fencing token, checks no restart guard,
// and admits no reader.
func (l *Lease) mayBook() bool {
	k := l.lock
	plain := !k.Fenced && k.Guard == 0 && !k.Shared
	return plain && k.Nodes.Direct && k.Expiry <= maxBookedExpiry
}

// A grant is accepted only within the first 1/grantShare of the validity. A later one would leave the holder too little
// time.
//
// Exclusion: with a share below 1, a grant would be accepted after the validity has ended.
const grantShare = 4

// grantCounts returns for how long after its request a grant is accepted.
func (l *Lease) grantCounts() time.Duration { return l.lock.Validity() / grantShare }

// bookingNumber returns a number other than 0. Another user of the server who could guess it could forge a grant.
func bookingNumber() uint64 {
	var random [8]byte
	rand.Read(random[:]) // never returns an error
	return max(binary.BigEndian.Uint64(random[:]), 1)
}

// Booking returns the number of the latest request's booking, or 0.
func (l *Lease) Booking() uint64 { return l.booking.number }

// IsGrant reports whether a notification with the given number grants the booking of the latest [Lease.Join] in time. After
// any other notification, the next request finds the key, if the client has one.
//
// Exclusion: this is the only check of the clock before Accept.
func (l *Lease) IsGrant(number uint64) bool {
	deadline := machine.NewDeadline(l.booking.sent.Add(l.grantCounts())) // long past without a booking
	return number == l.booking.number && !deadline.Passed(l.now())       // read after the notification has arrived
}

// Accept holds the lock after [Lease.IsGrant] has returned true.
//
// Exclusion: the validity counts from before the request that has booked, and not from the notification.
func (l *Lease) Accept(ctx context.Context) Outcome {
	k, b := l.lock, l.booking
	q := l.queuedRequest(Try{}, Entry{})
	tally := k.Nodes.Booked(&l.claim, &q)
	l.inDemand = true
	l.jumped = false
	l.hold(b.sent, l.now(), k.validUntil(b.sent))
	k.Observer.Voted(ctx, b.sent)
	return Outcome{Tally: tally, Won: true}
}

// GrantsBooking reports whether a release that begins now would grant the booking of the next client.
func (l *Lease) GrantsBooking() bool { return l.releaseBooking() != 0 }

// releaseBooking returns [protocol.Request.Booking] for the holder's release. After a long turn, the release neither grants a
// booking nor makes the next client book, because the next turn is probably long too.
func (l *Lease) releaseBooking() uint64 {
	if l.booking.number == 0 || l.now().Sub(l.acquired) > l.booking.shortTurn { // a free lock saves the reading of the clock
		return 0
	}
	return l.booking.number
}
