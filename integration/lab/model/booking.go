package model

import "slices"

// With one node, a client that waits can leave a booking with its request. The holder's release then sets the key for that
// client, and publishes a grant. The client takes the grant for a late answer to the request.
//
// The model gives a booking no time to live, and has no wait queue: any client that waits can book, and any release can
// ignore the booking. A grant can arrive at any time, several times, or never.

// A booking is stored on a server, and is replicated like the key.
type booking struct {
	client, holder int8 // the numbers of the clients; 0 if there is no booking
	earlier        bool // the client has sent another request since
}

// grants describes the messages that have been published for a client.
type grants struct{ ofLatest, ofEarlier bool }

var (
	bookingRules = []rule{
		{"{node} books the lock for {client}", "internal/protocol/scripts/wait.lua", (*step).book},
		{"{node} books the lock for an earlier request of {client}", "internal/protocol/scripts/wait.lua", (*step).bookLate},
		{"{node} receives the release of its key, and grants the booking", "internal/protocol/scripts/handover.lua", (*step).grantBooking},
		{"{node} removes {client} from the wait queue", "internal/protocol/scripts/handover.lua", (*step).leaveQueue},
		{"a grant reaches {client}", "", (*step).receiveGrant},
	}

	oldMasterBookingRules = []rule{
		{"the old master of {node} books the lock for {client}", "", onOldMaster((*step).book)},
		{"the old master of {node} receives the release of its key, and grants the booking", "", onOldMaster((*step).grantBooking)},
	}
)

// withBookings returns the rules of bookings together with the given faults.
func withBookings(faults ...rule) []rule {
	return slices.Concat(bookingRules, oldMasterBookingRules, faults)
}

// book serves a copy of the client's latest request that finds the key of another client.
func (s *step) book() bool {
	guarded := s.Guards[s.clientID-1] > 0 && !s.BooksWithGuard
	switch {
	case s.client.phase == idle, guarded, s.paused(), s.acquireIsOver(), s.node.owner == 0, s.hasKey():
		return false
	case s.NoLateAcquires && s.client.phase != asking:
		return false
	}
	s.node.booking = booking{client: s.clientID, holder: s.node.owner}
	return true
}

// bookLate serves a delayed copy of an earlier request.
func (s *step) bookLate() bool {
	possible := s.book()
	s.node.booking.earlier = true
	return possible
}

// grantBooking sets the key for the client that has booked the lock from the holder, and publishes the grant.
func (s *step) grantBooking() bool {
	b := s.node.booking
	if b.client == 0 || b.holder != s.node.owner || s.node.retained || s.clients[b.holder-1].phase != ended || !s.confirmRelease() {
		return false
	}
	s.recordRelease()
	s.node.booking = booking{}
	s.client, s.clientID = &s.clients[b.client-1], b.client
	switch {
	case s.GrantsReservation:
		s.setKey(1)
	case s.TakesGrantBack:
		s.node.deleteKey()
	default:
		s.setKey(s.expiry())
	}
	if s.client.phase == asking { // other clients ignore their grants
		s.client.grants.ofEarlier = s.client.grants.ofEarlier || b.earlier
		s.client.grants.ofLatest = s.client.grants.ofLatest || !b.earlier
	}
	return true
}

// leaveQueue serves the release of a client that has given up, and does not have the key. If the booking was granted first,
// the same request is served by release, handOver or grantBooking.
func (s *step) leaveQueue() bool {
	if s.client.phase != ended || s.hasKey() {
		return false
	}
	s.cancelBooking(s.clientID)
	s.node.releasedForGood[s.clientID-1] = s.ChecksRelease || s.AcquiresInOrder
	return true
}

// cancelBooking is a part of each release, even of one that finds the key: the client may have booked during an earlier turn.
func (s *step) cancelBooking(client int8) {
	if s.node.booking.client == client && !s.LeavesBooking {
		s.node.booking = booking{}
	}
}

// receiveGrant takes a grant for the answer to the client's latest request. The validity still counts from that request.
func (s *step) receiveGrant() bool {
	g := s.client.grants
	if s.client.phase != asking || !g.ofLatest && !(g.ofEarlier && s.IgnoresNumber) {
		return false
	}
	if s.CountsFromGrant {
		s.client.until = s.expiry()
	}
	s.nodes[0].answers[s.clientID-1] = answer{yes: true}
	return true
}

// outdateBookings is called when the client sends a new request, which has a new number.
func (s *step) outdateBookings() {
	g := &s.client.grants
	*g = grants{ofEarlier: g.ofLatest || g.ofEarlier}
	for _, b := range []*booking{&s.nodes[0].booking, &s.nodes[0].old.booking} {
		b.earlier = b.earlier || b.client == s.clientID
	}
}

// Bookings lists the worlds in which clients book the lock.
var Bookings = []Scenario{
	{"bookings, late and lost grants", false, World{Clients: 3, Configurations: one, Faults: withBookings()}, ""},
	{"bookings, late renewals and acquires, WithMinHold", true, World{Clients: 3, Configurations: one, Thirds: true, Retains: true, ChecksRetention: true, Faults: withBookings()}, ""},
	{"bookings, late extensions of an expired holder", true, World{Clients: 3, Configurations: one, Thirds: true, ExtendsLate: true, Faults: withBookings()}, ""},
	{"bookings, a client leaves as its grant is sent", false, World{Clients: 3, Configurations: one, AcquiresInOrder: true, ChecksRelease: true, Faults: withBookings()}, ""},
	{"bookings, an old master serves a busy lock for a moment", true, World{Clients: 3, Configurations: one, Faults: withBookings(failoverWhileHeld...)}, ""},
	{"bookings, start delay, keys vanish at any time", false, World{Clients: 3, Configurations: one, Delays: delays(expiry), NoLateAcquires: true, Faults: withBookings(loseData)}, ""},
	{"bookings, start delay covers the old master", true, World{Clients: 2, Configurations: one, OldMasterServes: 2, ServesPastKey: true, RepeatsRelease: true, Delays: delays(expiry + 2), Faults: withBookings(failover...)}, ""},
	{"bookings, clients with the restart guard do not book", false, World{Clients: 3, Configurations: one, Guards: guards(expiry), OldKeys: true, Faults: withBookings(restarts...)}, ""},

	// Deliberate errors.
	{"the validity counts from the grant", false, World{Clients: 3, Configurations: one, CountsFromGrant: true, Faults: withBookings()}, TwoHolders},
	{"the grant of an earlier request counts", false, World{Clients: 3, Configurations: one, IgnoresNumber: true, Faults: withBookings()}, TwoHolders},
	{"a grant is taken back", false, World{Clients: 3, Configurations: one, TakesGrantBack: true, Faults: withBookings()}, TwoHolders},
	{"a grant sets the key only as long as a reservation", false, World{Clients: 3, Configurations: one, GrantsReservation: true, Faults: withBookings()}, TwoHolders},
	{"a client with the restart guard books", false, World{Clients: 3, Configurations: one, Guards: guards(expiry), OldKeys: true, BooksWithGuard: true, Faults: withBookings(restarts...)}, TwoHolders},
	{"the booking of a client that has left is granted", false, World{Clients: 2, Configurations: one, AcquiresInOrder: true, ChecksRelease: true, LeavesBooking: true, Faults: withBookings()}, Revived},
}
