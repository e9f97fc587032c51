package line_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A bookingLink is a remoteLink whose notifications a test can copy, hold back and forge.
type bookingLink struct {
	remoteLink

	mu      sync.Mutex
	deliver func(message string) // the callback of the subscription; guarded by mu, like the fields below
	copies  int                  // how many further copies of each message arrive
	holds   bool                 // messages are added to held instead of arriving
	held    []string
	copyLag time.Duration // how much later than usual the copies arrive
}

func (l *bookingLink) Listen(ctx context.Context, inbox string, up func(), handed func(string)) error {
	l.mu.Lock()
	l.deliver = handed
	l.mu.Unlock()
	return l.remoteLink.Listen(ctx, inbox, up, func(message string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.holds {
			l.held = append(l.held, message)
			return
		}
		handed(message)
		for range l.copies {
			time.AfterFunc(handoffTrip/10+l.copyLag, func() { handed(message) })
		}
	})
}

func (l *bookingLink) holdBack() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holds = true
}

// pass delivers the given messages, or else those that were held back.
func (l *bookingLink) pass(messages ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if messages == nil {
		messages, l.held, l.holds = l.held, nil, false
	}
	for _, message := range messages {
		l.deliver(message)
	}
}

// bookings returns the numbers of the acquires that have booked.
func (l *bookingLink) bookings() (numbers []uint64) {
	for _, req := range l.Requests() {
		if req.Op == protocol.Acquire && req.BookedFor > 0 {
			numbers = append(numbers, req.Booking)
		}
	}
	return numbers
}

// A farProcess is a process that is a round trip away from each node. Its link leads to the first node.
type farProcess struct {
	*redlatch.Locker
	link *bookingLink
}

func newFarProcess(w *locktest.World, options ...redlatch.Option) farProcess {
	var pools []pool.Pool
	for _, link := range w.NewProcess().Links {
		pools = append(pools, &bookingLink{remoteLink: remoteLink{Faulty: link}})
	}
	return farProcess{redlatch.New(pools...).With(options...), pools[0].(*bookingLink)}
}

// takeTurns lets the processes take turns of the given length. It returns the gaps between the turns, and the order of the
// processes, both without the first rounds.
func takeTurns(w *locktest.World, processes []farProcess, hold time.Duration) (gaps []time.Duration, order []int) {
	const warmUp, rounds = 4, 10
	ctx, stop := context.WithCancel(w.Context())
	defer stop()
	var mu sync.Mutex
	var ended time.Time
	var all sync.WaitGroup
	for i, p := range processes {
		work := func(context.Context) error {
			if !mu.TryLock() {
				w.Error("two processes hold the lock")
				return nil
			}
			defer mu.Unlock()
			gaps, order = append(gaps, time.Since(ended)), append(order, i)
			time.Sleep(hold)
			ended = time.Now()
			if len(gaps) == (warmUp+rounds)*len(processes) {
				stop()
			}
			return nil
		}
		all.Go(func() {
			for ctx.Err() == nil {
				p.Do(ctx, locktest.Name, work)
			}
		})
		time.Sleep(handoffTrip / 20) // no two processes act at the same moment
	}
	all.Wait()
	from, to := warmUp*len(processes), (warmUp+rounds)*len(processes)
	return gaps[from:to], order[from:to]
}

func farProcesses(w *locktest.World, n int, options ...redlatch.Option) (all []farProcess) {
	for range n {
		all = append(all, newFarProcess(w, options...))
	}
	return all
}

func TestHandoffBetweenProcessesTakesOneRoundTrip(t *testing.T) {
	for _, n := range []int{2, 3, 8} {
		for _, hold := range []time.Duration{handoffTrip / 4, handoffTrip, 9 * handoffTrip} {
			for _, copies := range []int{0, 2} { // a Redis Cluster delivers a copy through each master
				locktest.Run(t, 1, func(w *locktest.World) {
					processes := farProcesses(w, n)
					for _, p := range processes {
						p.link.copies = copies
					}
					gaps, order := takeTurns(w, processes, hold)
					if longest := slices.Max(gaps); longest > handoffTrip {
						w.Errorf("%d processes, hold %v, %d copies: got a gap of %v, want %v", n, hold, copies, longest, handoffTrip)
					}
					if !slices.Equal(order[n:], order[:len(order)-n]) {
						w.Errorf("%d processes, hold %v, %d copies: got the turns %v, want a fixed order", n, hold, copies, order)
					}
					w.WantNoKeys()
					w.WantNoQueues()
				})
			}
		}
	}
}

// A master in another zone of a Redis Cluster delivers its copy of a notification after the client's next request.
func TestLateCopiesOfNotificationsCostNoRequests(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		requestsWith := func(copies int) (requests int) {
			processes := farProcesses(w, 3)
			for _, p := range processes {
				p.link.copies = copies
				p.link.copyLag = 3 * handoffTrip / 2
			}
			takeTurns(w, processes, 3*handoffTrip)
			for _, p := range processes {
				requests += len(p.link.Requests())
			}
			return requests
		}
		usual := requestsWith(0)
		if got, want := requestsWith(2), usual+usual/10; got > want {
			w.Errorf("got %d requests, want at most %d", got, want)
		}
	})
}

// The next goroutine of a process asks as soon as the previous one holds the lock, so a short turn ends during that request.
func TestHandoffBetweenBusyProcessesTakesOneRoundTrip(t *testing.T) {
	for _, n := range []int{1, 2, 4} {
		for _, hold := range []time.Duration{handoffTrip / 4, 3 * handoffTrip} {
			locktest.Run(t, 1, func(w *locktest.World) {
				gaps, _ := takeTurns(w, slices.Repeat(farProcesses(w, n), 3), hold)
				if longest := slices.Max(gaps); longest > handoffTrip {
					w.Errorf("%d processes, hold %v: got a gap of %v, want %v", n, hold, longest, handoffTrip)
				}
			})
		}
	}
}

func TestGoroutinesDoNotDependOnTheirGrants(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newFarProcess(w)
		p.link.holdBack()
		gaps, _ := takeTurns(w, slices.Repeat([]farProcess{p}, 3), 3*handoffTrip)
		if longest, want := slices.Max(gaps), 3*handoffTrip; longest > want {
			w.Errorf("got a gap of %v without notifications, want at most %v", longest, want)
		}
	})
}

func TestOnlyPlainLocksOnOneServerBook(t *testing.T) {
	for name, test := range map[string]struct {
		nodes  int
		option redlatch.Option
		books  bool
	}{
		"an expiry of 30 s": {1, redlatch.WithExpiry(30 * time.Second), true},
		"a longer expiry":   {1, redlatch.WithExpiry(31 * time.Second), false},
		"fencing tokens":    {1, redlatch.WithFence(), false},
		"the restart guard": {1, redlatch.WithRestartGuard(time.Minute), false},
		"readers":           {1, redlatch.WithShared(), false},
		"permits":           {1, redlatch.WithPermits(2), false},
		"generated values":  {1, locktest.WithOneValue(), false},
		"several servers":   {3, redlatch.WithExpiry(locktest.Expiry), false},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, test.nodes, func(w *locktest.World) {
				w.Take(w.All()...)
				processes := farProcesses(w, 3, test.option)
				var all sync.WaitGroup
				for _, p := range processes {
					all.Go(func() {
						for range 3 {
							w.Must(locktest.Do(w.Context(), p.Locker, locktest.Name, func(context.Context) error { time.Sleep(handoffTrip); return nil }))
						}
					})
				}
				time.Sleep(5 * handoffTrip)
				w.Free()
				all.Wait()
				for _, p := range processes {
					books := slices.ContainsFunc(p.link.Requests(), func(req protocol.Request) bool { return req.Booking != 0 })
					if books != test.books {
						w.Errorf("a request has a booking: got %v, want %v", books, test.books)
					}
				}
			})
		})
	}
}

// After the shorter of these turns, the next booking would lapse just before the release, and only cost a request.
func TestLongTurnsAreHandedOverByReservations(t *testing.T) {
	for _, hold := range []time.Duration{19 * handoffTrip / 2, time.Second} {
		locktest.Run(t, 1, func(w *locktest.World) {
			processes := farProcesses(w, 3)
			gaps, _ := takeTurns(w, processes, hold)
			slices.Sort(gaps) // a poll can shorten some of them
			if median := gaps[len(gaps)/2]; median != 2*handoffTrip {
				w.Errorf("hold %v: got a gap of %v, want %v", hold, median, 2*handoffTrip)
			}
			grants := func(req protocol.Request) bool { return req.Op == protocol.Release && req.Booking != 0 && !req.Again }
			if slices.ContainsFunc(processes[0].link.Requests(), grants) {
				w.Errorf("hold %v: got a release with a booking, want none", hold)
			}
		})
	}
}

func TestWaiterStopsBookingDuringALongTurn(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Take(0)
		p := newFarProcess(w)
		waiter := w.StartLock(p.NewMutex(locktest.Name))
		time.Sleep(time.Second)
		p.link.ClearRequests()
		time.Sleep(time.Second)
		if n := len(p.link.bookings()); n > 0 {
			w.Errorf("got %d bookings in the second second of a turn, want none", n)
		}
		w.Free()
		<-waiter.Done
		w.Must(waiter.Err)
	})
}

// If each release of a process is ahead of its next request, a booking would only cost processor time.
func TestGoroutinesThatFindTheLockFreeDoNotBook(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newFarProcess(w)
		p.link.releaseLag = -handoffTrip / 4
		w.Take(0)
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() { w.Must(p.Do(w.Context(), locktest.Name, func(context.Context) error { return nil })) })
		}
		time.Sleep(time.Second)
		p.link.ClearRequests()
		w.Free()
		all.Wait()
		if n := len(p.link.bookings()); n > 1 {
			w.Errorf("got %d bookings in 10 turns, want at most that of the second goroutine", n)
		}
	})
}

// After a long turn, the winning request books nothing. It must still name a booking, so that the server deletes the old one.
func TestRequestAfterALongTurnCancelsTheBooking(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newFarProcess(w)
		holder := p.NewMutex(locktest.Name)
		w.Must(holder.Lock(w.Context()))
		waiter := w.StartLock(p.NewMutex(locktest.Name))
		time.Sleep(20 * handoffTrip)
		w.Must(holder.Unlock(w.Context()))
		<-waiter.Done
		requests, numbers := p.link.Requests(), p.link.bookings()
		slices.Reverse(requests)
		won := requests[slices.IndexFunc(requests, func(req protocol.Request) bool { return req.Op == protocol.Acquire })]
		if len(numbers) == 0 || won.Booking == 0 || won.BookedFor != 0 {
			w.Errorf("got the request %+v after the bookings %v, want one that only cancels", won, numbers)
		}
	})
}

// bookBehind returns a holder whose release grants bookings, and a call of p that has just booked the lock from that holder.
func bookBehind(ctx context.Context, w *locktest.World, p farProcess) (*redlatch.Mutex, *locktest.Waiter) {
	first := w.Lock()
	holder := w.StartLock(newFarProcess(w).NewMutex(locktest.Name))
	time.Sleep(5 * handoffTrip)
	waiter := w.StartLockContext(ctx, p.NewMutex(locktest.Name))
	time.Sleep(5 * handoffTrip)
	w.Must(first.Unlock(w.Context()))
	<-holder.Done
	w.Must(holder.Err)
	p.link.ClearRequests()
	p.link.pass(waitingValue(w)) // the first holder has never waited, so its release has invited no client
	time.Sleep(2 * handoffTrip)
	if len(p.link.bookings()) != 1 {
		w.Fatalf("got the requests %+v, want one booking", p.link.Requests())
	}
	return holder.Mutex, waiter
}

// waitingValue returns the value of the only client in the wait queue.
func waitingValue(w *locktest.World) string {
	return w.Nodes[0].Queues()[locktest.Name][0]
}

func TestValidityCountsFromTheBooking(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newFarProcess(w)
		holder, waiter := bookBehind(w.Context(), w, p)
		booked := time.Now().Add(-2 * handoffTrip)
		w.Must(holder.Unlock(w.Context()))
		<-waiter.Done
		w.Must(waiter.Err)
		if got, want := waiter.Until(), booked.Add(locktest.Validity); !got.Equal(want) {
			w.Errorf("got the validity until %v, want %v", got, want)
		}
		if n := len(p.link.Requests()); n != 1 {
			w.Errorf("got %d requests, want only the booking", n)
		}
		time.Sleep(time.Until(waiter.Until()))
		w.WantKeys(waiter.Value())
	})
}

func TestLostGrantIsFoundByTheNextRequest(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newFarProcess(w)
		holder, waiter := bookBehind(w.Context(), w, p)
		p.link.holdBack()
		w.Must(holder.Unlock(w.Context()))
		w.WantWithin(250*time.Millisecond, func() { <-waiter.Done })
		w.Must(waiter.Err)
		w.WantKeys(waiter.Value())
	})
}

// In each of these tests, the waiter's key vanishes after the grant, and another client acquires the lock.
func TestOutdatedGrantIsNoLock(t *testing.T) {
	for name, test := range map[string]struct {
		options []redlatch.Option
		delay   time.Duration
	}{
		"the waiter has asked again": {nil, 300 * time.Millisecond},
		"a quarter of the validity has passed": {
			[]redlatch.Option{locktest.WithRetryDelay(time.Hour)}, locktest.Validity / 4,
		},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				afterGap()
				p := newFarProcess(w, test.options...)
				holder, waiter := bookBehind(w.Context(), w, p)
				p.link.holdBack()
				w.Must(holder.Unlock(w.Context()))
				w.LoseData(w.Nodes)
				w.Take(0)
				time.Sleep(test.delay)
				p.link.pass()
				time.Sleep(time.Second)
				if waiter.Returned() {
					w.Fatalf("Lock has returned %v while another client holds the lock", waiter.Err)
				}
				w.Free()
				<-waiter.Done
				w.Must(waiter.Err)
			})
		})
	}
}

func TestForgedGrantIsNoLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newFarProcess(w)
		holder, waiter := bookBehind(w.Context(), w, p)
		value := waitingValue(w)
		for _, step := range []uint64{1, 2, 3} { // a counter would have the next number
			numbers := p.link.bookings()
			p.link.pass(protocol.Handoff{Value: value}.Message(), protocol.Handoff{Booking: numbers[0] + step, Value: value}.Message())
			time.Sleep(2 * handoffTrip)
		}
		if waiter.Returned() {
			w.Fatalf("Lock has returned %v while another client holds the lock", waiter.Err)
		}
		w.Must(holder.Unlock(w.Context()))
		<-waiter.Done
		w.Must(waiter.Err)
	})
}

func TestWaiterThatLeavesAsItsGrantIsSentLeavesNoKey(t *testing.T) {
	for _, closes := range []bool{false, true} {
		for lead := -handoffTrip; lead <= handoffTrip; lead += handoffTrip / 4 { // of the release
			locktest.Run(t, 1, func(w *locktest.World) {
				ctx, leave := context.WithCancel(w.Context())
				defer leave()
				p := newFarProcess(w)
				holder, waiter := bookBehind(ctx, w, p)
				var all sync.WaitGroup
				all.Go(func() {
					time.Sleep(-lead)
					w.Must(holder.Unlock(w.Context()))
				})
				time.Sleep(lead)
				if closes {
					w.Must(p.Close(w.Context()))
				} else {
					leave()
				}
				<-waiter.Done
				all.Wait()
				if waiter.Err == nil { // the grant has come first
					w.Must(waiter.Unlock(w.Context()))
				}
				w.WantNoKeys()
				w.WantNoQueues()
			})
		}
	}
}

func TestWaiterThatHasExitedIsSkipped(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := newFarProcess(w)
		holder, waiter := bookBehind(w.Context(), w, p)
		p.link.Refuse(locktest.ErrDown)
		p.link.FailListen(locktest.ErrDown)
		w.Must(holder.Unlock(w.Context()))
		w.WantNoKeys()
		p.link.Refuse(nil)
		<-waiter.Done
		w.Must(waiter.Err)
	})
}
