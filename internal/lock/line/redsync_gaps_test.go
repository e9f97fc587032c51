package line_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/proof/slow"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// polling is an option that makes a mutex poll and use the same kind of values as redsync.
var polling = locktest.WithGenValueFunc(func() (string, error) { return rand.Text()[:22] + "==", nil })

func withQueues(p pool.Pool) pool.Pool { return p }

// A program repeatedly acquires the lock, works for 5 ms, and releases the lock.
type program struct {
	turns   int
	longest time.Duration // the longest call of Lock
}

// A programStarter starts programs, which run until a given time. After a warm-up, each program counts how often it
// acquires the lock.
type programStarter struct {
	*locktest.World
	from, until time.Time
}

// start starts n programs. Each program has its own connections, and a mutex with the given option. The wrap function
// can change how the connections behave.
func (f *programStarter) start(n int, wrap func(pool.Pool) pool.Pool, option redlatch.Option) []*program {
	var all []*program
	for range n {
		var pools []pool.Pool
		for _, link := range f.NewProcess().Links {
			link.Delay(100*time.Microsecond, 100*time.Microsecond)
			pools = append(pools, wrap(link))
		}
		locker := redlatch.New(pools...)
		m := locker.NewMutex(locktest.Name, option)
		p := &program{}
		all = append(all, p)
		go func() {
			defer locker.Close(f.Context())
			for time.Now().Before(f.until) {
				start := time.Now()
				if m.Lock(f.Context()) != nil {
					continue
				}
				if start.After(f.from) {
					p.turns++
					p.longest = max(p.longest, time.Since(start))
				}
				time.Sleep(5 * time.Millisecond)
				f.Must(m.Unlock(f.Context()))
			}
		}()
	}
	return all
}

// turns returns how often the programs have acquired the lock on average.
func turns(all []*program) int {
	sum := 0
	for _, p := range all {
		sum += p.turns
	}
	return sum / len(all)
}

// Clients that poll compete for a lock with clients that use wait queues. Neither kind is starved, however many clients
// of each kind there are.
func TestPollingClientsAcquireTheLock(t *testing.T) {
	slow.SkipIfShort(t)
	for _, test := range []struct{ nodes, polling int }{{1, 1}, {1, 4}, {1, 7}, {3, 4}} {
		t.Run(fmt.Sprintf("%d of 8 only poll, N=%d", test.polling, test.nodes), func(t *testing.T) {
			locktest.Run(t, test.nodes, func(w *locktest.World) {
				const minutes = 1
				now := time.Now()
				f := &programStarter{w, now, now.Add(minutes * time.Minute)}
				old, others := f.start(test.polling, withoutQueues, polling), f.start(8-test.polling, withQueues, locktest.DropIn)
				time.Sleep((minutes + 1) * time.Minute)
				synctest.Wait()
				// The clients poll at random times, so their shares differ. A starved client gets the lock only once.
				const least = minutes * 60 * 1000 / 6 / 8 / 10 // a tenth of a client's fair share
				if turns(old) < least || turns(others) < least {
					t.Errorf("clients that only poll had %d turns, and others %d: want at least %d", turns(old), turns(others), least)
				}
			})
		})
	}
}

// The gaps alone would leave redsync a twentieth of the turns of the drop-in, so the drop-in polls as redsync does.
func TestRedsyncHasItsShareBesideTheDropIn(t *testing.T) {
	slow.SkipIfShort(t)
	locktest.Run(t, 1, func(w *locktest.World) {
		now := time.Now()
		f := &programStarter{w, now.Add(5 * time.Second), now.Add(65 * time.Second)}
		old, others := f.start(4, withoutQueues, polling), f.start(4, withQueues, locktest.DropIn)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if got, want := turns(old), turns(others)/5; got < want {
			t.Errorf("got %d turns for each client of redsync, want at least %d", got, want)
		}
	})
}

// A call with the defaults of redlatch does not leave the lock free at intervals. But once it has seen a holder that uses
// redsync, it polls, so that the lock is free between two turns.
func TestDefaultCallsShareWithRedsync(t *testing.T) {
	slow.SkipIfShort(t)
	locktest.Run(t, 1, func(w *locktest.World) {
		now := time.Now()
		f := &programStarter{w, now.Add(time.Second), now.Add(21 * time.Second)}
		old := f.start(4, withoutQueues, polling)
		time.Sleep(time.Millisecond)
		others := f.start(4, withQueues, redlatch.WithMaxWait(5*time.Second))
		time.Sleep(time.Minute)
		synctest.Wait()
		// Clients of redsync find the lock free only by chance, about twenty times in all.
		if !slices.ContainsFunc(old, func(p *program) bool { return p.turns > 0 }) || turns(others) < 100 {
			t.Errorf("clients of redsync had %d turns, and others %d", turns(old), turns(others))
		}
	})
}

// A holder that uses redsync sends no notification, so a call polls for it although it has a subscription.
func TestCallPollsBehindRedsync(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		old := w.Lock(polling)
		g := w.StartLock(w.NewProcess().NewMutex(locktest.Name, locktest.LongExpiry...))
		time.Sleep(100 * time.Millisecond)
		if _, err := w.Nodes[0].Ask(w.Context(), protocol.Request{Op: protocol.Release, Name: locktest.Name, Value: old.Value()}); err != nil {
			w.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
		w.WantHolder([]*locktest.Waiter{g}, 0)
	})
}

// A holder that uses redsync changes only how calls wait for its own lock. All other locks are still handed over at once.
func TestRedsyncHolderDelaysNoOtherLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const hold = 5 * time.Millisecond
		waitBehind := func(name string, option redlatch.Option) time.Duration {
			holder, waiter := w.Locker.NewMutex(name, option), w.Locker.NewMutex(name, locktest.DropIn)
			w.Must(holder.Lock(w.Context()))
			time.AfterFunc(hold, func() { w.Must(holder.Unlock(w.Context())) })
			start := time.Now()
			w.Must(waiter.Lock(w.Context()))
			w.Must(waiter.Unlock(w.Context()))
			return time.Since(start)
		}
		time.Sleep(200 * time.Millisecond) // the test fits between two gaps
		waitBehind(locktest.Name, polling)
		for i := range 300 {
			if took := waitBehind(fmt.Sprint("order:", i), locktest.DropIn); took > hold+time.Millisecond {
				w.Fatalf("lock %d: got a wait of %v, want %v", i, took, hold)
			}
		}
	})
}

// The only process that has seen a holder of redsync is not starved by processes that hand the lock to each other.
func TestWitnessOfRedsyncDoesNotStarve(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		now := time.Now()
		f := &programStarter{w, now.Add(time.Second), now.Add(5 * time.Second)}
		old := w.Lock(polling)
		witness := f.start(1, withQueues, redlatch.WithMaxWait(time.Hour))[0]
		time.Sleep(300 * time.Millisecond)
		w.Must(old.Unlock(w.Context()))
		f.start(3, withQueues, redlatch.WithMaxWait(time.Hour))
		time.Sleep(time.Minute)
		synctest.Wait()
		if witness.turns == 0 || witness.longest > 400*time.Millisecond {
			t.Errorf("the process had %d turns, and waited for up to %v", witness.turns, witness.longest)
		}
	})
}

// Soon after the last polling client has exited, the other clients wait in the queue again.
func TestQueueReturnsAfterPollingClients(t *testing.T) {
	slow.SkipIfShort(t)
	locktest.Run(t, 1, func(w *locktest.World) {
		now := time.Now()
		(&programStarter{w, now, now.Add(20 * time.Second)}).start(1, withoutQueues, polling)
		all := (&programStarter{w, now.Add(2 * time.Minute), now.Add(3 * time.Minute)}).start(8, withQueues, locktest.DropIn)
		time.Sleep(4 * time.Minute)
		synctest.Wait()
		for _, p := range all {
			if p.turns < 60*1000/6/8 || p.longest > 500*time.Millisecond {
				t.Errorf("a client had %d turns in a minute, and waited for up to %v", p.turns, p.longest)
			}
		}
	})
}

// Usually, Unlock hands the lock to the next client in the queue. It leaves the lock free in the first 100 ms of every
// 2.5 s. It also leaves the lock free for a minute after a client that only polls has held it.
func TestUnlockSharesTheLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := w.NewMutex(locktest.DropIn)
		check := func(when string, want bool) {
			t.Helper()
			w.Must(m.Lock(w.Context()))
			w.Faulty[0].ClearRequests()
			w.Must(m.Unlock(w.Context()))
			if got := w.Faulty[0].Requests()[0].HandOver; got != want {
				t.Errorf("%s: Unlock hands the lock over: %v, want %v", when, got, want)
			}
		}
		check("at the beginning of 2.5 s", false) // the clock of the test starts at midnight
		time.Sleep(time.Second)
		check("later", true)

		other := w.NewMutex(polling)
		w.Must(other.Lock(w.Context()))
		time.AfterFunc(time.Second, func() { w.Must(other.Unlock(w.Context())) })
		check("beside a client that polls", false)
		time.Sleep(time.Minute)
		check("a minute later", true)
	})
}

// untilGap waits until the next period begins in which a busy lock is left to polling clients.
func untilGap() {
	const period = 2500 * time.Millisecond
	time.Sleep(period - time.Duration(time.Now().UnixNano())%period)
}

// The call has most votes, but no quorum. Its keys would keep other clients from using the gap.
func TestSplitVoteLeavesNoKeysInAGap(t *testing.T) {
	for name, start := range map[string]time.Duration{"first try": 0, "in the wait queues": 2497 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 4, func(w *locktest.World) {
				second := redlatch.New(w.Nodes[2]).NewMutex(locktest.Name)
				third := redlatch.New(w.Nodes[3]).NewMutex(locktest.Name)
				w.Must(second.Lock(w.Context()))
				w.Must(third.Lock(w.Context()))
				untilGap()
				time.Sleep(start)
				waiter := w.StartLock(w.NewMutex(locktest.DropIn))
				time.Sleep(20 * time.Millisecond)
				w.WantKeys("", "", second.Value(), third.Value())
				w.Must(second.Unlock(w.Context()))
				<-waiter.Done
				w.Must(waiter.Err)
			})
		})
	}
}

// The process has just waited for this lock, and has released it during a gap. No other client wants the lock.
func TestNoPauseBeforeAFreeLock(t *testing.T) {
	for name, test := range map[string]struct{ holder, caller []redlatch.Option }{
		"after a wait": {nil, []redlatch.Option{locktest.DropIn}},
		"own values":   {nil, []redlatch.Option{locktest.DropIn, polling}},
		"rollout":      {[]redlatch.Option{polling}, []redlatch.Option{locktest.DropIn}},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				holder := w.Lock(test.holder...)
				time.AfterFunc(time.Second, func() { w.Must(holder.Unlock(w.Context())) })
				m := w.Lock(test.caller...)
				untilGap()
				w.Must(m.Unlock(w.Context()))
				synctest.Wait()
				w.WantDuration(0, func() { w.Must(m.Lock(w.Context())) })
			})
		})
	}
}

func TestPollsKeepTheUsersDelays(t *testing.T) {
	for _, reason := range []error{protocol.ErrNoNotifications, locktest.ErrDown} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			const tries, delay = 10, 500 * time.Millisecond
			w.Take(w.All()...)
			for _, faulty := range w.Faulty {
				faulty.FailListen(reason)
			}
			time.Sleep(time.Second)
			m := w.NewMutex(locktest.WithTries(tries), locktest.WithRetryDelay(delay))
			w.WantDuration((tries-1)*delay, func() { w.WantErr(m.Lock(w.Context()), redlatch.ErrTaken) })
			if got, most := len(w.TakeSent(0)), tries+2; got > most { // one request joins the queue, and one leaves it
				w.Errorf("%v: got %d requests, want at most %d", reason, got, most)
			}
		})
	}
}
