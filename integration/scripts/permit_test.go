package scripts

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/memory"
)

// These are the wait queue and the offers of the permits of the lock "k".
const (
	permitsKey = "k:redlatch:{k}:permits"
	offersKey  = "k:redlatch:{k}:offers"
)

// seeks returns a request that looks at all k permits, and joins their wait queue. The client polls if inbox is empty.
func seeks(value, inbox string, k int) protocol.Request {
	req := request(protocol.Check, value)
	req.Listens, req.Inbox = inbox != "", inbox
	req.Permits = &protocol.PermitRequest{Permits: k, Count: k}
	return req
}

// quits returns a request that leaves the wait queue, and looks at all k permits.
func quits(value, inbox string, k int) protocol.Request {
	req := seeks(value, inbox, k)
	req.Listens, req.Permits.Leave = false, true
	return req
}

func offerOf(permit int, value string) protocol.Offer {
	return protocol.Offer{Permit: permit, Value: value}
}

// occupy sets the keys of the permits for a minute.
func (w *world) occupy(permits ...int) {
	for _, permit := range permits {
		w.Set(protocol.PermitKey("k", permit), "holder")
		w.SetTTL(protocol.PermitKey("k", permit), time.Minute)
	}
}

func (w *world) vacate(permits ...int) {
	for _, permit := range permits {
		w.Del(protocol.PermitKey("k", permit))
	}
}

// wantsPlace sends a request, and checks the client's place and the offers in the answer. It then waits for a
// microsecond, so that the next client arrives later.
func (w *world) wantsPlace(req protocol.Request, place int, offers ...protocol.Offer) protocol.Answer {
	w.Helper()
	a, err := w.node.Ask(w.Context(), req)
	if err != nil || a.State != protocol.Yes || a.Permits == nil {
		w.Fatalf("%q asks: got %+v, %v, want the answer of the wait queue", req.Value, a, err)
	}
	if a.Permits.Place != place || !slices.Equal(a.Permits.Offers, offers) {
		w.Errorf("%q asks: got %+v, want the place %d and the offers %v", req.Value, *a.Permits, place, offers)
	}
	time.Sleep(us)
	return a
}

func (w *world) wantsSeekers(want ...string) {
	w.Helper()
	if got, _ := w.ZMembers(permitsKey); !slices.Equal(got, want) {
		w.Errorf("got the queue %q, want %q", got, want)
	}
}

func TestFreePermitIsOfferedOnce(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.occupy(1)
		w.wantsPlace(seeks("a", "", 3), 0, offerOf(0, "a"))
		w.wantsPlace(seeks("a", "", 3), 0, offerOf(0, "a")) // the request is sent twice
		w.wantsPlace(seeks("b", "", 3), 0, offerOf(2, "b"))
		time.Sleep(100 * ms)
		if got := w.wantsPlace(seeks("c", "", 3), 1).Permits; got.Free != 2 || got.Next != 201*ms {
			t.Errorf("got %+v, want two free permits, and an offer that lapses in 200 ms", got)
		}
		if w.Exists(protocol.PermitKey("k", 0)) || w.Exists(protocol.PermitKey("k", 2)) {
			t.Errorf("got the keys %q, want no lock for an offer", w.Keys())
		}
	})
}

func TestPermitsAreOfferedInOrderOfArrival(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		w.occupy(0, 1, 2)
		w.wantsPlace(seeks("b", "in", 3), 1)
		w.wantsPlace(seeks("c", "in", 3), 2)
		earlier := seeks("a", "in", 3)
		earlier.Waited = time.Second
		w.wantsPlace(earlier, 1)
		w.vacate(1, 2)
		w.wantsPlace(seeks("d", "in", 3), 2)
		in.wants("permit 1 a", "permit 2 b")
		w.wantsSeekers("in 3 c", "in 3 d")
	})
}

func TestOnlyTheRequestedPermitsAreExamined(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		const k = protocol.MaxPermits
		w.occupy(k - 2)
		last := func(value string) protocol.Request {
			req := seeks(value, "", k)
			req.Permits.First, req.Permits.Count = k-2, 3
			return req
		}
		w.wantsPlace(last("a"), 0, offerOf(k-1, "a"))
		w.wantsPlace(last("b"), 0, offerOf(0, "b"))
		w.wantsPlace(last("c"), 1)
		w.wantsPlace(last("a"), 0, offerOf(k-1, "a")) // the greatest score is exact
		w.wantsPlace(seeks("c", "", k), 0, offerOf(1, "c"))
	})
}

func TestAnswerHasTheNextExpiryOfAPermit(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.occupy(0, 1)
		w.SetTTL(protocol.PermitKey("k", 1), time.Second)
		w.Set(protocol.PermitKey("k", 2), "a key that never expires")
		if got := w.wantsPlace(seeks("a", "", 3), 1).Permits; got.Free != 0 || got.Next != 1001*ms {
			t.Errorf("got %+v, want no free permit until a second has passed", got)
		}
		time.Sleep(time.Second)
		w.wantsPlace(seeks("a", "", 3), 0, offerOf(1, "a"))
	})
}

func TestDeclinedOfferKeepsThePlace(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.occupy(1)
		w.wantsPlace(seeks("a", "", 2), 0, offerOf(0, "a"))
		w.wantsPlace(seeks("b", "", 2), 1)
		w.occupy(0) // a plain lock overtakes the offer
		declines := seeks("a", "", 2)
		declines.Permits.Decline, declines.Waited = true, 2*us
		w.wantsPlace(declines, 1)
		w.wantsSeekers(" 2 a", " 2 b")
		if w.Exists(offersKey) {
			t.Errorf("got the keys %q, want no offer", w.Keys())
		}
	})
}

func TestLeavingClientPassesItsOfferOn(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		w.occupy(0)
		w.wantsPlace(seeks("a", "in", 2), 0, offerOf(1, "a"))
		w.wantsPlace(seeks("b", "in", 2), 1)
		w.wantsPlace(seeks("c", "in", 2), 2)
		w.wantsPlace(quits("b", "in", 2), 0)
		in.wants()
		w.wantsPlace(quits("a", "in", 2), 0, offerOf(1, "a"))
		in.wants("permit 1 c")
		w.wantsPlace(quits("c", "in", 2), 0, offerOf(1, "c"))
		w.wantsPlace(quits("c", "in", 2), 0)
		w.vacate(0)
		w.wantsKeys()
	})
}

func TestCollectReportsTheOffersToPollingClients(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		w.occupy(0, 1, 2)
		w.wantsPlace(seeks("a", "", 3), 1)
		w.wantsPlace(seeks("b", "in", 3), 2)
		w.wantsPlace(seeks("c with spaces", "", 3), 3)
		w.vacate(0, 1, 2)
		collects := seeks("d", "", 3)
		w.wantsPlace(collects, 1)
		in.wants("permit 1 b")
		collects.Permits.Collect = true
		w.wantsPlace(collects, 1, offerOf(0, "a"), offerOf(2, "c with spaces"))
		time.Sleep(protocol.Reservation)
		collects.Permits.Count = 0
		w.wantsPlace(collects, 1)
	})
}

func TestPermitIsOfferedOnlyWithinTheClientsLimit(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		w.occupy(0, 1, 2, 3)
		w.wantsPlace(seeks("two", "in", 2), 1)
		w.wantsPlace(seeks("four", "in", 4), 2)
		w.vacate(2, 3)
		w.wantsPlace(quits("holder", "", 4), 0)
		in.wants("permit 2 four")
		w.wantsSeekers("in 2 two")
		w.vacate(1)
		w.wantsPlace(quits("holder", "", 4), 0)
		in.wants("permit 1 two")
	})
}

func TestOfferSkipsClientsThatStoppedListening(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		gone, in := w.listen("gone"), w.listen("in")
		w.occupy(0, 1)
		w.wantsPlace(seeks("a", "gone", 2), 1)
		w.wantsPlace(seeks("b", "gone", 2), 2)
		w.wantsPlace(seeks("c", "in", 2), 3)
		gone.leave()
		w.vacate(1)
		w.wantsPlace(quits("holder", "", 2), 0)
		in.wants("permit 1 c")
		w.wantsSeekers()
	})
}

// A frozen process keeps its subscription. All its clients together cost one lapsed offer.
func TestLapsedOfferEvictsTheProcess(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		frozen := w.listen("frozen")
		w.listen("in")
		w.occupy(0, 1)
		w.wantsPlace(seeks("a", "frozen", 2), 1)
		w.wantsPlace(seeks("b", "frozen", 2), 2)
		w.vacate(1)
		w.wantsPlace(seeks("c", "in", 2), 2)
		time.Sleep(protocol.Reservation - ms)
		w.wantsPlace(seeks("c", "in", 2), 2)
		time.Sleep(ms)
		w.wantsPlace(seeks("c", "in", 2), 0, offerOf(1, "c"))
		frozen.wants("permit 1 a", "b")
		w.wantsSeekers()
	})
}

// enqueue adds n clients that have waited for an hour. Their values are the inbox, followed by a number.
func (w *world) enqueue(n int, inbox string, k int) {
	for i := range n {
		w.ZAdd(permitsKey, float64(time.Now().Add(-time.Hour).UnixMicro()), fmt.Sprintf("%s %d %s%04d", inbox, k, inbox, i))
	}
	time.Sleep(us)
}

func TestFrozenWaitersCostTwoOffers(t *testing.T) {
	for name, inbox := range map[string]func(w *world, process int) string{
		"listening": func(w *world, i int) string { w.listen(fmt.Sprint("frozen", i)); return fmt.Sprint("frozen", i) },
		"polling":   func(*world, int) string { return "" },
	} {
		for _, entries := range []int{3, 200} {
			t.Run(fmt.Sprint(name, "/", entries), func(t *testing.T) {
				inVirtualTime(t, func(w *world) {
					w.listen("in")
					w.occupy(0)
					for i := range 10 {
						w.enqueue(entries, inbox(w, i), 2)
					}
					w.wantsPlace(quits("holder", "", 2), 0)
					time.Sleep(protocol.Reservation)
					live := seeks("live", "in", 2)
					if _, err := w.node.Ask(w.Context(), live); err != nil {
						t.Fatal(err)
					}
					time.Sleep(protocol.Reservation - ms)
					if a, err := w.node.Ask(w.Context(), live); err != nil || a.Permits.Place > 1 {
						t.Errorf("got %+v, %v, want no client ahead", a.Permits, err)
					}
					time.Sleep(ms)
					w.wantsPlace(live, 0, offerOf(1, "live"))
					w.wantsSeekers()
				})
			})
		}
	}
}

func TestRollCallKeepsTheOrderOfLiveClients(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.listen("slow")
		in := w.listen("in")
		w.occupy(0, 1)
		w.wantsPlace(seeks("a", "slow", 2), 1)
		w.wantsPlace(seeks("b", "in", 2), 2)
		start, c := time.Now(), seeks("c", "in", 2)
		w.wantsPlace(c, 3)
		w.wantsPlace(seeks("d", "", 2), 4)
		w.vacate(1)
		w.wantsPlace(quits("holder", "", 2), 0)
		time.Sleep(protocol.Reservation)
		w.wantsPlace(seeks("e", "in", 2), 2)
		in.wants("permit 1 b", "c")
		c.Waited = time.Since(start)
		w.wantsPlace(c, 1)
		w.wantsSeekers("in 2 c", " 2 d", "in 2 e")
	})
}

// A server that has lost its data offers many permits that are taken, and these offers lapse one after the other.
func TestRollCallsAreAReservationApart(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.listen("in")
		w.occupy(0, 1, 2)
		for permit, value := range []string{"a", "b", "c"} {
			w.vacate(permit)
			w.wantsPlace(seeks(value, "", 3), 0, offerOf(permit, value))
			time.Sleep(100 * ms)
		}
		w.wantsPlace(seeks("d", "", 3), 0, offerOf(0, "d")) // the first roll call
		w.wantsPlace(seeks("e", "in", 3), 1)
		time.Sleep(protocol.Reservation - ms)
		w.wantsPlace(seeks("f", "in", 3), 2)
		in.wants()
		time.Sleep(ms)
		w.wantsPlace(seeks("f", "in", 3), 0, offerOf(1, "f"))
		in.wants("permit 0 e")
	})
}

// The clients in the queue cannot use the free permits. The asking client receives one, although it is the last.
func TestWorkForPermitsDoesNotGrowWithTheQueue(t *testing.T) {
	const k = 100
	for name, fill := range map[string]func(w *world, n int){
		"fewer permits":      func(w *world, n int) { w.enqueue(n, "in", 1) },
		"ended subscription": func(w *world, n int) { w.enqueue(n, "gone", k) },
		"lapsed offer": func(w *world, n int) {
			w.wantsPlace(seeks("first", "in", k), 0, offerOf(1, "first"))
			w.enqueue(n, "in", k)
			time.Sleep(protocol.Reservation)
		},
	} {
		t.Run(name, func(t *testing.T) {
			commands := func(n int) (count int) {
				inVirtualTime(t, func(w *world) {
					w.listen("in")
					w.occupy(0)
					fill(w, n)
					w.TakeCommands()
					w.wantsPlace(seeks("last", "", k), 0, offerOf(1, "last"))
					count = len(w.TakeCommands())
				})
				return count
			}
			if short, long := commands(200), commands(2000); long != short || long > 500 {
				t.Errorf("got %d commands with 200 clients and %d with 2000, want the same number, at most 500", short, long)
			}
		})
	}
}

func TestOfferLapsesIfTheClockIsSetBack(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.occupy(0)
		w.wantsPlace(seeks("a", "", 2), 0, offerOf(1, "a"))
		score, _ := w.ZScore(offersKey, " 2 a")
		w.ZAdd(offersKey, score+float64(time.Hour.Milliseconds()), " 2 a")
		w.wantsPlace(seeks("b", "", 2), 0, offerOf(1, "b"))
	})
}

func TestClientWithoutNotificationsPollsForAPermit(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in, test := w.listen("in"), seeks("a", "in", 2)
		test.TestInbox = true
		w.occupy(0, 1)
		wantsMember := func(req protocol.Request, member string) {
			w.Helper()
			if a := w.wantsPlace(req, 1); a.NotSubscribed != (member[0] == ' ') {
				t.Errorf("got %+v for the member %q", a, member)
			}
			w.wantsSeekers(member)
		}
		wantsMember(test, "in 2 a")
		in.wants("")
		w.Deny("PUBLISH")
		wantsMember(test, " 2 a")
		w.Deny()
		wantsMember(seeks("a", "in", 2), "in 2 a")
		in.leave()
		wantsMember(seeks("a", "in", 2), " 2 a")
	})
}

func TestKeysOfDeadPermitClientsExpire(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.occupy(0)
		w.wantsPlace(seeks("a", "", 2), 0, offerOf(1, "a"))
		w.wantsPlace(seeks("b", "", 2), 1)
		if !w.Exists(permitsKey) || !w.Exists(offersKey) {
			t.Errorf("got the keys %q, want a queue and an offer", w.Keys())
		}
		time.Sleep(protocol.QueueTTL)
		w.wantsKeys()
	})
}

// If the server rejects the script, the client receives the answer of an ordinary Check, and must try the permits.
func TestPermitsWithoutAQueue(t *testing.T) {
	for _, denied := range []string{"TIME", "ZREM", "ZADD", "ZRANGEBYSCORE"} {
		inVirtualTime(t, func(w *world) {
			w.Deny(denied)
			w.wants(protocol.Answer{State: protocol.Absent}, seeks("a", "", 2))
			w.wantsKeys()
		})
	}
}

// The simulated servers implement the wait queue of permits in Go. They must answer and notify as the script does.
func TestSimulatedPermitsAnswerLikeTheScript(t *testing.T) {
	for seed := range uint64(16) {
		inVirtualTime(t, func(w *world) {
			random, simulated := rand.New(rand.NewPCG(seed, 0)), memory.New()
			in, up, messages := w.listen("in"), make(chan struct{}), make(chan string, 200)
			go simulated.Listen(w.Context(), "in", func() { close(up) }, func(m string) { messages <- m })
			<-up
			start := time.Now()
			crowd := []int{0, 0, 0, 140}[seed%4] // more clients than the script reads
			for step := range crowd + 200 {
				req := randomPermitRequest(random, time.Since(start))
				if step < crowd {
					req = seeks(fmt.Sprint("crowd", step), []string{"", "in", "in"}[step%3], 1)
					req.Permits.Count, req.Waited = 0, time.Hour
				}
				want, err := simulated.Ask(w.Context(), req)
				got, other := w.node.Ask(w.Context(), req)
				if got.Permits != nil {
					slices.SortFunc(got.Permits.Offers, func(a, b protocol.Offer) int { return a.Permit - b.Permit })
				}
				if !reflect.DeepEqual(got, want) || err != nil || other != nil {
					w.Errorf("the script answers %+v, %+v, %v, and the simulation %+v, %+v, %v", got, got.Permits, other, want, want.Permits, err)
				}
				time.Sleep(time.Duration(1+random.IntN(1<<random.IntN(6))) * 7 * ms) // no step falls on a deadline
				var sent []string
				for len(messages) > 0 {
					sent = append(sent, <-messages)
				}
				if in.wants(sent...); w.Failed() {
					w.Fatalf("seed %d, step %d: %s, %+v", seed, step, fmt.Sprint(req.Op, " ", req.Value), req.Permits)
				}
			}
		})
	}
}

// randomPermitRequest returns a request to the wait queue, or one that acquires or releases a permit. The clients have
// different numbers of permits. Some of them poll, and one has no subscription for its inbox.
func randomPermitRequest(random *rand.Rand, elapsed time.Duration) protocol.Request {
	if random.IntN(3) == 0 {
		req := request([]protocol.Op{protocol.Acquire, protocol.Acquire, protocol.Release}[random.IntN(3)], "holder")
		req.Name = protocol.PermitKey("k", random.IntN(4))
		return req
	}
	client := random.IntN(8)
	k := 2 + client%3
	req := seeks(strconv.Itoa(client), []string{"", "in", "in", "unheard"}[client%4], k)
	if random.IntN(8) == 0 {
		return passes(req.Value, req.Inbox, random.IntN(k), k)
	}
	req.Waited = elapsed + time.Duration(client)*ms - time.Duration(random.IntN(3)/2)*3*time.Hour
	p := req.Permits
	p.First, p.Count = random.IntN(k), random.IntN(k+1)
	if p.Leave = random.IntN(4) == 0; !p.Leave {
		p.Collect, p.Decline = random.IntN(2) == 0, random.IntN(4) == 0
	}
	req.Listens = req.Listens && !p.Leave && random.IntN(6) > 0
	return req
}
