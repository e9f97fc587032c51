package line_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// deleteKey releases the lock on all nodes without a notification.
func deleteKey(w *locktest.World, value string) {
	for _, node := range w.Nodes {
		_, err := node.Ask(w.Context(), protocol.Request{Op: protocol.Release, Name: locktest.Name, Value: value})
		w.Must(err)
	}
}

// afterGap waits until 2.3 s are left before the next gap.
func afterGap() {
	untilGap()
	time.Sleep(200 * time.Millisecond)
}

// holdElsewhere acquires the lock in another process.
func holdElsewhere(w *locktest.World, options ...redlatch.Option) *redlatch.Mutex {
	m := w.NewProcess().NewMutex(locktest.Name, options...)
	w.Must(m.Lock(w.Context()))
	synctest.Wait()
	return m
}

// finishTurn waits until g has acquired the lock, and releases the lock. It returns how long g has waited.
func finishTurn(w *locktest.World, g *locktest.Waiter) time.Duration {
	<-g.Done
	w.Must(g.Err)
	synctest.Wait()
	w.Must(g.Unlock(w.Context()))
	synctest.Wait()
	return g.Took
}

const silentHold = 10*time.Millisecond + 500*time.Microsecond // ends between two polls

// silentTurn returns how long a call waits for a holder whose key is deleted.
func silentTurn(w *locktest.World, options ...redlatch.Option) time.Duration {
	afterGap()
	holder := holdElsewhere(w)
	g := w.StartLock(w.NewMutex(options...))
	time.Sleep(silentHold)
	deleteKey(w, holder.Value())
	return finishTurn(w, g)
}

// wantPolls checks that a call notices a silent release with its next poll.
func wantPolls(w *locktest.World) {
	w.Helper()
	if got, want := silentTurn(w, locktest.DropIn), 11*time.Millisecond; got != want {
		w.Errorf("got a wait of %v, want %v", got, want)
	}
}

// wantNoPolls checks that a call misses a silent release for at least the shortest retry delay.
func wantNoPolls(w *locktest.World) {
	w.Helper()
	if got, least := silentTurn(w, locktest.DropIn), 50*time.Millisecond; got < least {
		w.Errorf("got a wait of %v, want at least %v", got, least)
	}
}

// healthyTurn lets a call wait for a holder that hands the lock over.
func healthyTurn(w *locktest.World) {
	afterGap()
	holder := holdElsewhere(w)
	g := w.StartLock(w.NewMutex(locktest.DropIn))
	time.Sleep(silentHold)
	w.Must(holder.Unlock(w.Context()))
	finishTurn(w, g)
}

func TestTwoSilentReleasesMakeCallsPollForAMinute(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		wantNoPolls(w)
		wantNoPolls(w)
		wantPolls(w)
		healthyTurn(w)
		time.Sleep(45 * time.Second)
		wantPolls(w)
		time.Sleep(10 * time.Second)
		wantNoPolls(w)
	})
}

func TestFurtherSilentReleasesProlongThePolls(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		wantNoPolls(w)
		wantNoPolls(w)
		for range 4 {
			time.Sleep(45 * time.Second)
			wantPolls(w)
		}
	})
}

func TestSilentReleasesOfALockWithAShortExpiry(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		short := redlatch.WithExpiry(200 * time.Millisecond)
		for range 2 {
			afterGap()
			holder := holdElsewhere(w, short)
			g := w.StartLock(w.NewMutex(locktest.DropIn, short, locktest.WithRetryDelay(100*time.Millisecond)))
			time.Sleep(silentHold)
			deleteKey(w, holder.Value())
			finishTurn(w, g)
		}
		wantPolls(w)
	})
}

// The request that finds the lock free takes longer than a reservation lasts.
func TestSilentReleasesOnASlowServer(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for range 2 {
			afterGap()
			holder := holdElsewhere(w)
			g := w.StartLock(w.NewMutex(locktest.DropIn))
			time.Sleep(silentHold)
			delayAll(w, protocol.Reservation+silentHold, 0)
			deleteKey(w, holder.Value())
			<-g.Done
			delayAll(w, 0, 0)
			finishTurn(w, g)
		}
		wantPolls(w)
	})
}

// leaveWinnerInQueue lets another process acquire the lock on all nodes but one, and release it silently. The process
// stays in the wait queue of that node.
func leaveWinnerInQueue(w *locktest.World, lost int) {
	holder := holdElsewhere(w)
	winner := w.StartLock(w.NewProcess().NewMutex(locktest.Name, locktest.DropIn))
	for i, node := range w.Nodes {
		if i != lost {
			_, err := node.Ask(w.Context(), protocol.Request{Op: protocol.Release, Name: locktest.Name, Value: holder.Value()})
			w.Must(err)
		}
	}
	<-winner.Done
	w.Must(winner.Err)
	synctest.Wait()
	deleteKey(w, winner.Value())
	deleteKey(w, holder.Value())
}

// Former holders are ahead of the call in every wait queue, so the call asks only once a second until it polls.
func TestSilentReleasesBehindTheWinnersOfSplitVotes(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		const hold = 300 * time.Millisecond // until the call knows its place
		var waits []time.Duration
		for range 3 {
			afterGap()
			for node := range w.Nodes {
				leaveWinnerInQueue(w, node)
			}
			holder := holdElsewhere(w)
			g := w.StartLock(w.NewMutex(locktest.DropIn))
			time.Sleep(hold)
			deleteKey(w, holder.Value())
			waits = append(waits, finishTurn(w, g))
		}
		if most := 2 * hold; waits[2] > most {
			w.Errorf("got the waits %v, want at most %v for the last one", waits, most)
		}
	})
}

// winWithoutNode2 acquires the lock after a silent release that reaches node 2 last.
func winWithoutNode2(w *locktest.World) *locktest.Waiter {
	afterGap()
	holder := holdElsewhere(w)
	winner := w.StartLock(w.NewMutex(locktest.DropIn))
	time.Sleep(silentHold)
	w.Evict(0, 1)
	<-winner.Done
	w.Must(winner.Err)
	synctest.Wait()
	deleteKey(w, holder.Value())
	return winner
}

func TestWinnerLeavesAllQueuesAfterSilentReleases(t *testing.T) {
	for name, delay := range map[string]time.Duration{"prompt refusal": 0, "late refusal": 3 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				silentTurn(w, locktest.DropIn)
				silentTurn(w, locktest.DropIn)
				w.Faulty[2].Delay(0, delay)
				winner := winWithoutNode2(w)
				time.Sleep(silentHold)
				deleteKey(w, winner.Value())
				w.WantNoQueues()
			})
		})
	}
}

func TestHandoffSeparatesSilentReleases(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for range 3 {
			wantNoPolls(w)
			healthyTurn(w)
		}
	})
}

func TestRareSilentReleasesCauseNoPolls(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		wantNoPolls(w)
		time.Sleep(time.Minute)
		wantNoPolls(w)
		wantNoPolls(w)
	})
}

// wantNoSuspicion checks that the given turn does not count as a silent release.
func wantNoSuspicion(t *testing.T, sizes []int, turn func(w *locktest.World)) {
	locktest.RunEach(t, sizes, func(w *locktest.World) {
		for range 2 {
			afterGap()
			turn(w)
		}
		wantNoPolls(w)
	})
}

func TestHandoffIsNotSilent(t *testing.T) { wantNoSuspicion(t, []int{1, 3}, healthyTurn) }

func TestHandoffBeforeItsNotificationIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1, 3}, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.DropNotifications(true)
		}
		healthyTurn(w)
	})
}

// delayAll delays the requests of the world's Locker, and the answers and notifications for it.
func delayAll(w *locktest.World, request, answer time.Duration) {
	for _, faulty := range w.Faulty {
		faulty.Delay(request, answer)
	}
}

// The reservation has expired when the notification arrives.
func TestHandoffWithALateNotificationIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1, 3}, func(w *locktest.World) {
		holder := holdElsewhere(w)
		g := w.StartLock(w.NewMutex(locktest.WithRetryDelay(time.Second)))
		time.Sleep(protocol.Reservation)
		delayAll(w, 0, protocol.Reservation+silentHold)
		w.Must(holder.Unlock(w.Context()))
		synctest.Wait()
		delayAll(w, 0, 0)
		finishTurn(w, g)
	})
}

func TestHandoffWithinAProcessIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1, 3}, func(w *locktest.World) {
		holder := w.Lock(locktest.DropIn)
		synctest.Wait()
		g := w.StartLock(w.NewMutex(locktest.DropIn))
		time.Sleep(silentHold)
		w.Must(holder.Unlock(w.Context()))
		finishTurn(w, g)
	})
}

func TestFreeLockIsNotSilent(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		wantNoPolls(w) // after a wait, the next call begins with a request for the wait queues
		finishTurn(w, w.StartLock(w.NewMutex(locktest.DropIn)))
		wantNoPolls(w)
	})
}

// A try finds the lock free a millisecond before the call expects the expiry.
func TestExpiryIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1, 3}, func(w *locktest.World) {
		holdElsewhere(w, redlatch.WithExpiry(500*time.Millisecond))
		finishTurn(w, w.StartLock(w.NewMutex(locktest.WithRetryDelay(100*time.Millisecond))))
	})
}

func TestExpiryAfterAnExtensionIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1, 3}, func(w *locktest.World) {
		holder := holdElsewhere(w, redlatch.WithExpiry(600*time.Millisecond))
		g := w.StartLock(w.NewMutex(locktest.DropIn))
		time.Sleep(400 * time.Millisecond)
		w.Must(holder.Extend(w.Context()))
		finishTurn(w, g)
	})
}

// A withoutTTL is a node whose user may not run PTTL.
type withoutTTL struct {
	pool.Pool
	protocol.Listener
}

func (p withoutTTL) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	a, err := p.Pool.Ask(ctx, req)
	a.TTL = 0
	return a, err
}

func TestExpiryWithoutAKnownTTLIsNotSilent(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Locker = redlatch.New(withoutTTL{w.Nodes[0], w.Nodes[0]})
		for range 2 {
			afterGap()
			holdElsewhere(w, redlatch.WithExpiry(600*time.Millisecond))
			finishTurn(w, w.StartLock(w.NewMutex(locktest.DropIn)))
		}
		wantNoPolls(w)
	})
}

func TestGapIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1, 3}, func(w *locktest.World) {
		holder := holdElsewhere(w, locktest.DropIn)
		g := w.StartLock(w.NewMutex(locktest.DropIn))
		untilGap()
		time.Sleep(90 * time.Millisecond)
		w.Must(holder.Unlock(w.Context()))
		finishTurn(w, g)
	})
}

// The call asks 20 ms before a gap, and has its last answer after that gap.
func TestGapDuringASlowAnswerIsNotSilent(t *testing.T) {
	const ms = time.Millisecond
	for _, delays := range [][]time.Duration{{200 * ms}, {80 * ms, 80 * ms, 230 * ms}} {
		wantNoSuspicion(t, []int{len(delays)}, func(w *locktest.World) {
			holder := holdElsewhere(w, locktest.DropIn)
			time.Sleep(2030 * ms)
			g := w.StartLock(w.NewMutex(locktest.WithRetryDelay(250 * ms)))
			time.Sleep(silentHold)
			for i, delay := range delays {
				w.Faulty[i].Delay(0, delay)
			}
			untilGap()
			delayAll(w, 0, 0)
			w.Must(holder.Unlock(w.Context()))
			finishTurn(w, g)
		})
	}
}

func TestReleaseWithoutASubscriptionIsNotSilent(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].FailListen(locktest.ErrDown)
		healthyTurn(w)
		healthyTurn(w)
		w.Faulty[0].FailListen(nil)
		time.Sleep(10 * time.Second) // the next subscription has no backoff
		wantNoPolls(w)
	})
}

func TestReleaseAsTheSubscriptionEndsIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1}, func(w *locktest.World) {
		holder := holdElsewhere(w)
		g := w.StartLock(w.NewMutex(locktest.DropIn))
		time.Sleep(silentHold)
		w.Faulty[0].FailListen(locktest.ErrDown)
		synctest.Wait()
		w.Must(holder.Unlock(w.Context()))
		finishTurn(w, g)
		w.Faulty[0].FailListen(nil)
		time.Sleep(10 * time.Second) // the next subscription has no backoff
	})
}

func TestExpiredReservationOfAFrozenClientIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1}, func(w *locktest.World) {
		holder, frozen := holdElsewhere(w), w.NewProcess()
		ctx, cancel := context.WithCancel(w.Context())
		ahead := w.StartLockContext(ctx, frozen.NewMutex(locktest.Name, locktest.DropIn))
		time.Sleep(silentHold)
		frozen.Links[0].Hang()
		g := w.StartLock(w.NewMutex(locktest.DropIn))
		time.Sleep(300 * time.Millisecond) // until the call knows its place
		w.Must(holder.Unlock(w.Context()))
		<-g.Done
		cancel()
		<-ahead.Done
		w.Shutdown(frozen)
		finishTurn(w, g)
	})
}

func TestClientAheadGivingUpIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{1, 3}, func(w *locktest.World) {
		holder := holdElsewhere(w)
		ctx, cancel := context.WithCancel(w.Context())
		ahead := w.StartLockContext(ctx, w.NewProcess().NewMutex(locktest.Name, locktest.DropIn))
		time.Sleep(silentHold)
		g := w.StartLock(w.NewMutex(locktest.DropIn))
		time.Sleep(silentHold)
		cancel()
		<-ahead.Done
		time.Sleep(silentHold)
		w.Must(holder.Unlock(w.Context()))
		finishTurn(w, g)
	})
}

// The call has one vote, and two rivals have two each. After a split vote, clients release their keys without a handoff.
func TestSplitVoteIsNotSilent(t *testing.T) {
	wantNoSuspicion(t, []int{5}, func(w *locktest.World) {
		leader := redlatch.New(w.Nodes[0], w.Nodes[1]).NewMutex(locktest.Name)
		other := redlatch.New(w.Nodes[2], w.Nodes[3]).NewMutex(locktest.Name)
		w.Must(leader.Lock(w.Context()))
		w.Must(other.Lock(w.Context()))
		g := w.StartLock(w.NewMutex(locktest.DropIn))
		time.Sleep(silentHold)
		deleteKey(w, leader.Value())
		deleteKey(w, other.Value())
		finishTurn(w, g)
	})
}

func TestNativeCallsRecordNoSilentRelease(t *testing.T) {
	wantNoSuspicion(t, []int{1}, func(w *locktest.World) { silentTurn(w) })
}

// A process that polls because of silent releases must not make other processes poll.
func TestUnlockHandsOverAfterSilentReleases(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		silentTurn(w, locktest.DropIn)
		silentTurn(w, locktest.DropIn)
		holder := w.Lock(locktest.DropIn)
		g := w.StartLock(w.NewProcess().NewMutex(locktest.Name, locktest.DropIn))
		time.Sleep(silentHold)
		w.Must(holder.Unlock(w.Context()))
		if got := finishTurn(w, g); got != silentHold {
			w.Errorf("got a wait of %v, want %v", got, silentHold)
		}
	})
}

func TestCallKeepsItsPlaceAfterSilentReleases(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		silentTurn(w, locktest.DropIn)
		silentTurn(w, locktest.DropIn)
		holder := holdElsewhere(w)
		first := w.StartLock(w.NewMutex(locktest.DropIn))
		time.Sleep(silentHold)
		second := w.StartLock(w.NewProcess().NewMutex(locktest.Name, locktest.DropIn))
		time.Sleep(silentHold - time.Microsecond)
		w.Must(holder.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{first, second}, 0)
		finishTurn(w, first)
		finishTurn(w, second)
	})
}

// If the first call kept its long delay, the second call would wait for that delay too.
func TestCallsWithOwnDelaysPollInOrderAfterSilentReleases(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		const delay = 100 * time.Millisecond
		silentTurn(w, locktest.DropIn)
		silentTurn(w, locktest.DropIn)
		holder := holdElsewhere(w)
		slow := w.StartLock(w.NewMutex(locktest.WithRetryDelay(5 * delay)))
		quick := w.StartLock(w.NewMutex(locktest.WithRetryDelay(delay)))
		time.Sleep(silentHold)
		deleteKey(w, holder.Value())
		for i, g := range []*locktest.Waiter{slow, quick} {
			if got := finishTurn(w, g); got > 2*silentHold {
				w.Errorf("call %d: got a wait of %v, want at most %v", i, got, 2*silentHold)
			}
		}
	})
}

// Calls arrive 20 times a second, and each holder's key is deleted after 15 ms.
func TestBusyLockWithSilentReleases(t *testing.T) {
	for name, test := range map[string]struct {
		processes int
		options   []redlatch.Option
	}{
		"one process":     {1, []redlatch.Option{locktest.DropIn}},
		"three processes": {3, []redlatch.Option{locktest.DropIn}},
		"own delays":      {1, []redlatch.Option{locktest.WithRetryDelay(170 * time.Millisecond)}},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				var processes []*locktest.Process
				for range test.processes {
					processes = append(processes, w.NewProcess())
				}
				var calls sync.WaitGroup
				for i := range 300 {
					m := processes[i%len(processes)].NewMutex(locktest.Name, test.options...)
					calls.Go(func() {
						if err := m.Lock(w.Context()); err != nil {
							w.Errorf("call %d: %v", i, err)
							return
						}
						time.Sleep(15 * time.Millisecond)
						deleteKey(w, m.Value())
					})
					time.Sleep(time.Duration(i%3) * 50 * time.Millisecond) // some calls arrive together
				}
				calls.Wait()
			})
		})
	}
}
