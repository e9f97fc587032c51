package protocol

import (
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestParseHandoff(t *testing.T) {
	for message, want := range map[string]Handoff{
		"booking 7 v":                    {7, "v"},
		"booking 7  a b\n":               {7, " a b\n"},
		"booking 18446744073709551615 v": {math.MaxUint64, "v"},
		"booking 18446744073709551616 v": {},
		"booking -7 v":                   {},
		"booking x v":                    {},
		"booking  7 v":                   {},
		"permit 7 v":                     {},
		"7 v":                            {},
		"":                               {},
	} {
		if got := ParseHandoff(message); got != want {
			t.Errorf("%q: got %+v, want %+v", message, got, want)
		}
	}
}

// Each Handoff survives its message, which no client takes for an offer.
func FuzzHandoff(f *testing.F) {
	f.Add(uint64(1), "v")
	f.Add(uint64(math.MaxUint64), " booking 7 \xff\n")
	f.Fuzz(func(t *testing.T, number uint64, value string) {
		want := Handoff{number, value}
		if got := ParseHandoff(want.Message()); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if offer, ok := ParseOffer(want.Message()); ok {
			t.Errorf("got the offer %+v from %+v", offer, want)
		}
	})
}

const (
	shaBook  = "EVALSHA wait 3 k k:redlatch:{k}:queue k:redlatch:{k}:booking v 1500 in 2000000 90000 queue listens "
	shaGrant = "EVALSHA handover 3 k k:redlatch:{k}:queue k:redlatch:{k}:booking v "
)

// booked returns a request with a booking, after the given change.
func booked(op Op, change func(*Request)) Request {
	req := Request{Op: op, Name: "k", Value: "v", Expiry: 1500 * time.Millisecond, Timeout: time.Second, Inbox: "in"}
	req.Booking, req.BookedFor = 7, 5999*time.Microsecond
	if op == Acquire {
		req.Wait, req.Listens, req.Waited = true, true, 2*time.Second
	}
	req.HandOver = op == Release
	change(&req)
	return req
}

func unchanged(*Request) {}

// firstCommand returns the first command of a request.
func firstCommand(t *testing.T, req Request) string {
	server := &scripted{t: t, replies: []any{NotSent(errAny)}}
	synctest.Test(t, func(t *testing.T) { NewRedis(server).Ask(t.Context(), req) })
	if len(server.got) == 0 {
		t.Fatalf("%+v: got no command", req)
	}
	return server.got[0]
}

func TestBookingCommands(t *testing.T) {
	for want, req := range map[string]Request{
		shaBook + " book 7 5 946684800025":                    booked(Acquire, unchanged),
		shaBook + "again next book 7 5 946684800025":          booked(Acquire, func(r *Request) { r.Again, r.ReportNext = true, true }),
		shaBook + " book 18446744073709551615 5 946684800025": booked(Acquire, func(r *Request) { r.Booking = math.MaxUint64 }),
		shaWait + "listens ":                                  booked(Acquire, func(r *Request) { r.Booking = 0 }),
		shaGrant + "hand book 7 5 946684800025 in ":           booked(Release, unchanged),
		shaGrant + "leave book 7 5 946684800025 in ":          booked(Release, func(r *Request) { r.HandOver, r.Again = false, true }),
		shaGrant + "hand call book 7 5 946684800025 in in w":  booked(Release, func(r *Request) { r.RollCall, r.Next = true, "in w" }),
		shaHand + "hand in ":                                  booked(Release, func(r *Request) { r.Booking = 0 }),
	} {
		if got := firstCommand(t, req); got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
}

func TestRequestsThatIgnoreTheBooking(t *testing.T) {
	reader := func(r *Request) { r.AsReader, r.Value = true, "v"+ReaderSuffix }
	for name, req := range map[string]Request{
		"no waiting":           booked(Acquire, func(r *Request) { r.Wait, r.Explain = false, true }),
		"a new token":          booked(Acquire, func(r *Request) { r.Fenced = true }),
		"a given token":        booked(Acquire, func(r *Request) { r.Fence = 3 }),
		"the guard":            booked(Acquire, func(r *Request) { r.Guard = time.Hour }),
		"no helper keys":       booked(Acquire, func(r *Request) { r.Name = "}" }),
		"a reader":             booked(Acquire, reader),
		"a reader that leaves": booked(Release, reader),
		"no handoff":           booked(Release, func(r *Request) { r.HandOver = false }),
		"permits":              booked(Check, func(r *Request) { r.Permits = &PermitRequest{Permits: 2, Count: 2} }),
		"an extension":         booked(Extend, unchanged),
	} {
		got := firstCommand(t, req)
		req.Booking, req.BookedFor = 0, 0
		if want := firstCommand(t, req); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// The callers of QueueScript declare two keys.
func TestQueueScriptIgnoresTheBooking(t *testing.T) {
	for _, op := range []Op{Acquire, Release} {
		_, got, ok := booked(op, unchanged).QueueScript()
		_, want, _ := booked(op, func(r *Request) { r.Booking = 0 }).QueueScript()
		if !ok || !slices.Equal(got, want) || got[2] != "v" {
			t.Errorf("%v: got %v, %v, want %v", op, got, ok, want)
		}
	}
}

// If a server refuses the key of the booking, requests for that lock keep the wait queue, and book again after a while.
func TestRefusedBooking(t *testing.T) {
	moving := &ServerError{Message: "TRYAGAIN Multiple keys request during rehashing of slot"}
	for _, o := range []struct {
		req           Request
		with, without string
		reply         any
	}{
		{booked(Acquire, unchanged), shaBook + " book 7 5 946684800025", shaWait + "listens ", waiting(1, 0, 0, "", "")},
		{booked(Release, unchanged), shaGrant + "hand book 7 5 946684800025 in ", shaHand + "hand in ", int64(1)},
	} {
		for _, refusal := range []error{noPerm, crossSlot, moving} {
			synctest.Test(t, func(t *testing.T) {
				server := &scripted{t: t, replies: []any{refusal, o.reply, o.reply, o.reply}}
				node := NewRedis(server)
				for _, pause := range []time.Duration{0, refusalTTL - 1, 1} {
					time.Sleep(pause)
					if got, err := node.Ask(t.Context(), o.req); got != (Answer{State: Yes}) || err != nil {
						t.Errorf("%v: got %+v, %v, want yes", refusal, got, err)
					}
					if node.refusals.Recent("k") || node.refusals.refusesBooking("other") {
						t.Errorf("%v: the refusal counts for more than the booking of the lock", refusal)
					}
				}
				later := strings.Replace(o.with, "946684800025", "946684805025", 1)
				if want := []string{o.with, o.without, o.without, later}; !slices.Equal(server.got, want) {
					t.Errorf("%v: sent %q, want %q", refusal, server.got, want)
				}
			})
		}
	}
}

func TestBookingAndQueueAreRefused(t *testing.T) {
	server := &scripted{t: t, replies: []any{noPerm, noPerm, int64(1)}}
	synctest.Test(t, func(t *testing.T) {
		if got, err := NewRedis(server).Ask(t.Context(), booked(Release, unchanged)); got.State != Yes || err != nil {
			t.Errorf("got %+v, %v, want yes", got, err)
		}
	})
	if want := []string{shaGrant + "hand book 7 5 946684800025 in ", shaHand + "hand in ", shaRelease}; !slices.Equal(server.got, want) {
		t.Errorf("sent %q, want %q", server.got, want)
	}
}
