package scripts

import (
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

const bookingKey = "k:redlatch:{k}:booking"

// books returns the request number 7 of a client that listens to the inbox "in". Its expiry differs from the holder's.
func books(value string) protocol.Request {
	req := waits(value, "in")
	req.Expiry, req.Booking, req.BookedFor = 20*time.Second, 7, time.Second
	return req
}

// grants returns the release number 9, which serves a booking.
func grants(value string) protocol.Request {
	req := handOver(value, "")
	req.Booking = 9
	return req
}

// cancels returns the request with which a client that may have booked stops waiting.
func cancels(value string) protocol.Request {
	req := again(grants(value))
	req.Inbox = "in"
	return req
}

func booked(a protocol.Answer) protocol.Answer {
	a.Booked = true
	return a
}

// inEachLua runs a test in Lua 5.1 and in Lua 5.4. The client "holder" holds the lock, and the inbox "in" has a subscriber.
func inEachLua(t *testing.T, test func(w *world, in *inbox)) {
	for _, version := range []string{"5.1", "5.4"} {
		t.Run(version, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				if version == "5.4" {
					w.node = protocol.NewRedis(startLua54(w.T, w.node.Commander()))
				}
				w.wants(acquired, waits("holder", ""))
				test(w, w.listen("in"))
			})
		})
	}
}

func (w *world) wantsNoBooking() {
	w.Helper()
	if w.Exists(bookingKey) {
		w.Errorf("got the keys %q, want no booking", w.Keys())
	}
}

func TestBookingIsGranted(t *testing.T) {
	inEachLua(t, func(w *world, in *inbox) {
		w.wants(booked(taken(1500*ms, protocol.Joined)), books("a"))
		w.wantsKeys("k = holder, 1.5s", bookingKey+` = "7 20000 k holder in a" 0, 1s`, queueKey+` = "in a" 946684800000000, 1m30s`)
		time.Sleep(999 * ms)
		w.wants(protocol.Answer{State: protocol.Other}, grants("another"))
		w.wants(released, grants("holder"))
		in.wants("booking 7 a")
		w.wantsKeys("k = a, 20s")

		w.wants(protocol.Answer{State: protocol.Other}, grants("holder")) // the release was sent twice
		w.wants(handedTo("a"), again(books("a")))                         // the notification was lost
		in.wants()
		w.wantsKeys("k = a, 20s")
	})
}

// A float would lose the last digits of these numbers.
func TestLatestRequestIsGranted(t *testing.T) {
	inEachLua(t, func(w *world, in *inbox) {
		latest, release := again(books("a")), grants("holder")
		latest.Booking, latest.Expiry, release.Booking = 1<<64-1, time.Hour, 1<<63+1
		w.join(books("a"), books("b"))
		w.wants(booked(taken(1499*ms, 1)), latest)
		w.wants(released, release)
		in.wants("booking 18446744073709551615 a", "booking 9223372036854775809 b")
		w.wantsReservation("a", time.Hour)
	})
}

func TestOnlyTheFirstListenerBooks(t *testing.T) {
	polls, unheard, brief, own := books("a"), books("a"), books("a"), books("a")
	polls.Listens, unheard.Inbox, brief.BookedFor, own.OwnKey = false, "gone", ms-1, true
	for name, clients := range map[string][]protocol.Request{
		"behind a listener":    {waits("first", "in"), books("a")},
		"behind a poller":      {waits("first", ""), books("a")},
		"a poller":             {polls},
		"no subscription":      {unheard},
		"below a millisecond":  {brief},
		"only for its own key": {own},
	} {
		t.Run(name, func(t *testing.T) {
			inEachLua(t, func(w *world, _ *inbox) {
				w.join(clients...)
				w.wantsNoBooking()
			})
		})
	}
}

// A request that was delayed might belong to a call that has ended. A server whose clock jumps forward sees such a delay.
func TestDelayedRequestDoesNotBook(t *testing.T) {
	inEachLua(t, func(w *world, _ *inbox) {
		w.SetTime(time.Now().Add(1021 * ms))
		w.wants(taken(479*ms, protocol.Joined), books("a"))
		w.wantsNoBooking()
		w.wants(booked(taken(479*ms, 1)), again(books("a"))) // the client has learned that the clocks differ
	})
}

// The client "a" has booked the lock. After each of these events, the release only reserves the lock, or deletes the key.
func TestBookingIsNotGranted(t *testing.T) {
	earlier := waits("b", "in")
	earlier.Waited = time.Second
	for name, test := range map[string]struct {
		event    func(*world, *inbox)
		release  protocol.Request
		messages []string // the first one names the client with the reservation
	}{
		"it has lapsed":    {func(*world, *inbox) { time.Sleep(time.Second) }, grants("holder"), []string{"a"}},
		"another holder":   {func(w *world, _ *inbox) { w.Set("k", "hold") }, grants("hold"), []string{"a"}},
		"no longer first":  {func(w *world, _ *inbox) { w.join(earlier) }, grants("holder"), []string{"b", "booking 9 a"}},
		"an empty queue":   {func(w *world, _ *inbox) { w.Del(queueKey) }, grants("holder"), nil},
		"not subscribed":   {func(_ *world, in *inbox) { in.leave() }, grants("holder"), nil},
		"PUBSUB is denied": {func(w *world, _ *inbox) { w.Deny("PUBSUB") }, grants("holder"), []string{"a"}},
		"ZRANGE is denied": {func(w *world, _ *inbox) { w.Deny("ZRANGE") }, grants("holder"), nil},
		"a plain release":  {func(*world, *inbox) {}, handOver("holder", ""), []string{"a"}},
		"other text":       {func(w *world, _ *inbox) { w.ZAdd(bookingKey, -1, "holder in a") }, grants("holder"), []string{"a"}},
		"a wrong type": {func(w *world, _ *inbox) {
			w.Del(bookingKey)
			w.HSet(bookingKey, "field", "value")
		}, grants("holder"), []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			inEachLua(t, func(w *world, in *inbox) {
				w.join(books("a"))
				test.event(w, in)
				w.wants(released, test.release)
				in.wants(test.messages...)
				if len(test.messages) > 0 {
					w.wantsReservation(test.messages[0], protocol.Reservation)
				} else {
					w.wantsState(protocol.Absent, request(protocol.Check, "a"))
				}
			})
		})
	}
}

func TestReleaseInvitesTheNextListener(t *testing.T) {
	rollCall := grants("holder")
	rollCall.RollCall = true
	for name, test := range map[string]struct {
		clients         []protocol.Request
		release         protocol.Request
		messages, queue []string
	}{
		"after a grant": {
			[]protocol.Request{books("a"), books("b"), books("c")}, grants("holder"),
			[]string{"booking 7 a", "booking 9 b"}, []string{"in b", "in c"},
		},
		"after a reservation": {
			[]protocol.Request{waits("a", "in"), books("b")}, grants("holder"),
			[]string{"a", "booking 9 b"}, []string{"in b"},
		},
		"not behind a poller": {
			[]protocol.Request{books("a"), waits("b", ""), books("c")}, grants("holder"),
			[]string{"booking 7 a"}, []string{" b", "in c"},
		},
		"not without Booking": {
			[]protocol.Request{books("a"), books("b")}, handOver("holder", ""),
			[]string{"a"}, []string{"in b"},
		},
		"a roll call instead": {
			[]protocol.Request{books("a"), books("b"), waits("c", ""), books("d")}, rollCall,
			[]string{"booking 7 a", "b", "d"}, []string{" c"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			inEachLua(t, func(w *world, in *inbox) {
				poller := w.listen("") // the inbox in the entry of a client that polls
				w.join(test.clients...)
				w.wants(released, test.release)
				w.wantsValue("k", "a")
				in.wants(test.messages...)
				poller.wants()
				w.wantsQueue(test.queue...)
			})
		})
	}
}

// A client that stops waiting deletes its own booking, and no other one.
func TestWaiterDeletesItsBooking(t *testing.T) {
	for name, stop := range map[string]func(w *world, value string){
		"it leaves": func(w *world, value string) { w.wantsState(protocol.Other, cancels(value)) },
		"it finds a free lock": func(w *world, value string) {
			w.Del("k")
			w.wantsState(protocol.Yes, again(books(value)))
		},
		"it finds a free lock, and books no more": func(w *world, value string) {
			req := again(books(value))
			req.BookedFor = 0
			w.Del("k")
			w.wantsState(protocol.Yes, req)
		},
		"it finds a reservation": func(w *world, value string) {
			w.Set("k", value)
			w.wantsState(protocol.Yes, again(books(value)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inEachLua(t, func(w *world, _ *inbox) {
				w.join(books("ab"))
				for _, other := range []string{"a", "b", "..", "ab "} {
					stop(w, other)
					if got, _ := w.ZMembers(bookingKey); !slices.Equal(got, []string{"7 20000 k holder in ab"}) {
						w.Errorf("got the booking %q after %q has stopped waiting, want that of ab", got, other)
					}
				}
				stop(w, "ab")
				w.wantsNoBooking()
			})
		})
	}
}

func TestGrantedWaiterThatLeavesPassesTheLockOn(t *testing.T) {
	inEachLua(t, func(w *world, in *inbox) {
		w.join(books("a"), books("b"), books("c"))
		w.wants(released, grants("holder"))
		in.wants("booking 7 a", "booking 9 b")
		w.wantsState(protocol.Other, again(books("b")))
		w.wants(released, cancels("a"))
		in.wants("booking 7 b", "booking 9 c")
		w.wantsReservation("b", 20*time.Second)
		w.wants(released, cancels("b")) // c has not booked yet
		in.wants("c")
		w.wantsKeys("k = c, 300ms")
		w.wants(released, cancels("c"))
		w.wantsKeys()
	})
}

func TestBookingWithEachKindOfValue(t *testing.T) {
	inEachLua(t, func(w *world, in *inbox) {
		holder := "holder"
		for _, value := range []string{"a b", " ", " 1 2 ", "a\r\nb\n", "%d+(.-)[^$%", "book 3 4", "booking 8 a", "\x00\xff"} {
			w.join(books(value))
			w.wantsState(protocol.Other, cancels(value))
			w.wantsNoBooking()
			w.join(books(value))
			w.wants(released, grants(holder))
			in.wants(protocol.Handoff{Booking: 7, Value: value}.Message())
			w.wantsKeys("k = " + value + ", 20s")
			holder = value
		}
	})
}

// The script cannot take a grant back. The client finds the key with its next request.
func TestGrantWithoutPublish(t *testing.T) {
	inEachLua(t, func(w *world, in *inbox) {
		w.join(books("a"), books("b"))
		w.Deny("PUBLISH")
		w.wants(released, grants("holder"))
		in.wants()
		w.wants(handedTo("a"), again(books("a")))
		w.wantsQueue("in b")
	})
}

// A release issues no fencing token, checks no restart guard, and admits no reader.
func TestFeaturesThatNeverBook(t *testing.T) {
	for name, change := range map[string]func(*protocol.Request){
		"a reader":      func(req *protocol.Request) { req.AsReader, req.Value = true, req.Value+protocol.ReaderSuffix },
		"a new token":   func(req *protocol.Request) { req.Fenced = true },
		"a given token": func(req *protocol.Request) { req.Fence = 7 },
		"the guard":     func(req *protocol.Request) { req.Guard = time.Second },
	} {
		t.Run(name, func(t *testing.T) {
			inEachLua(t, func(w *world, in *inbox) {
				req := books("a")
				change(&req)
				w.join(req)
				w.wantsNoBooking()
				w.wants(released, grants("holder"))
				in.wants(req.Value)
				w.wantsReservation(req.Value, protocol.Reservation)
			})
		})
	}
}

func TestReleaseOfAReaderGrantsNoBooking(t *testing.T) {
	inEachLua(t, func(w *world, in *inbox) {
		w.release("holder")
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "reader"))
		w.join(books("a"), books("b"))
		release := asReader(protocol.Release, "reader")
		release.HandOver, release.Booking = true, 9
		w.wants(released, release)
		in.wants("a")
		w.wantsReservation("a", protocol.Reservation)
	})
}
