package line_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// If the first process in the wait queue has crashed, the second acquires the lock at once.
func TestCrashedProcessIsSkipped(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		all, processes := queueProcesses(w, 4, locktest.LongExpiry...)
		processes[0].Crash()
		processes[2].Crash()
		synctest.Wait()
		w.Must(held.Unlock(w.Context()))
		w.WantDuration(0, func() { w.WantHolder(all[1:], 0) })
		w.Must(all[1].Unlock(w.Context()))
		w.WantHolder(all[3:], 0)
		w.Must(all[3].Unlock(w.Context()))
		w.Shutdown(processes[0])
		w.Shutdown(processes[2])
		w.WantNoKeys()
	})
}

// The nodes hand the lock to a process that hangs, but whose connections stay open. The lock is briefly reserved for
// the hung process. After that, the second process in the queue acquires the lock with its next request. It sends a
// request every second.
func TestUnresponsiveProcessIsSkipped(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		// In the second run, ten clients at the front of the queue hold the lock so briefly that the clients behind
		// them do not notice that they have moved up.
		for _, quick := range []int{0, 10} {
			held := w.Lock(locktest.LongExpiry...)
			all, processes := queueProcesses(w, quick+4, locktest.LongExpiry...)
			for _, g := range all[:quick] {
				w.Must(held.Unlock(w.Context()))
				<-g.Done
				held = g.Mutex
			}
			all, processes = all[quick:], processes[quick:]
			for _, link := range processes[0].Links {
				link.Hang()
			}
			start := time.Now()
			w.Must(held.Unlock(w.Context()))
			<-all[1].Done
			w.Must(all[1].Err)
			if took := time.Since(start); took < protocol.Reservation || took > time.Second+protocol.Reservation {
				w.Errorf("the next client acquired the lock after %v", took)
			}
			w.Shutdown(processes[0]) // the delayed acquire arrives now
			<-all[0].Done
			w.WantErr(all[0].Err, redlatch.ErrClosed)
			for i, g := range all[1:] {
				w.WantHolder(all[1+i:], 0)
				w.Must(g.Unlock(w.Context()))
			}
			time.Sleep(time.Second)
			w.WantNoKeys()
			w.WantNoQueues()
		}
	})
}

// This test injects random faults into connections, notifications and holders. Two clients must never hold the lock at
// the same time, and every waiting client must acquire it in the end. Afterwards, all keys must be gone, and so must
// the queue entries of failed attempts.
func TestWaitingUnderRandomFaults(t *testing.T) {
	for _, n := range []int{1, 3, 5} {
		for seed := range uint64(8) {
			t.Run(fmt.Sprintf("N=%d/%d", n, seed), func(t *testing.T) {
				locktest.Run(t, n, func(w *locktest.World) { waitUnderFaults(w, rand.New(rand.NewPCG(seed, uint64(n)))) })
			})
		}
	}
}

// waitUnderFaults runs one random scenario of TestWaitingUnderRandomFaults.
func waitUnderFaults(w *locktest.World, random *rand.Rand) {
	var mu sync.Mutex // guards the variables random, until and held
	var until time.Time
	held := make(map[string]bool) // the values of all holders
	randomInt := func(n int) int {
		mu.Lock()
		defer mu.Unlock()
		return random.IntN(n)
	}
	var processes []*locktest.Process
	var wait sync.WaitGroup
	for range 4 {
		p := w.NewProcess()
		processes = append(processes, p)
		for range 3 {
			m := p.NewMutex(locktest.Name, redlatch.WithExpiry(time.Second))
			wait.Go(func() {
				for range 6 {
					ctx, cancel := context.Background(), context.CancelFunc(func() {})
					if randomInt(4) == 0 {
						ctx, cancel = context.WithTimeout(ctx, time.Duration(randomInt(1000))*time.Millisecond)
					}
					err := m.Lock(ctx)
					cancel()
					if err != nil {
						if ctx.Err() == nil {
							w.Error(err)
						}
						continue
					}
					mu.Lock()
					now := time.Now()
					if until.After(now) {
						w.Errorf("at %v %q acquires the lock, which another client holds until %v", now, m.Value(), until)
					}
					until, held[m.Value()] = m.Until(), true
					mu.Unlock()
					time.Sleep(time.Duration(randomInt(50)) * time.Millisecond)
					if randomInt(8) == 0 {
						time.Sleep(time.Until(m.Until()) + time.Millisecond) // longer than the lock lasts
					}
					mu.Lock()
					if until.Equal(m.Until()) {
						until = time.Time{}
					}
					mu.Unlock()
					m.Unlock(w.Context())
				}
			})
		}
	}
	done := make(chan struct{})
	go func() { wait.Wait(); close(done) }()
	start := time.Now()
	for over := false; !over; {
		p := processes[randomInt(len(processes))]
		link := p.Links[randomInt(len(p.Links))]
		healthy := time.Since(start) > time.Minute // no more faults from then on
		switch f := randomInt(8); {
		case healthy:
			link.Resume()
			link.DropNotifications(false)
			link.FailListen(nil)
			link.Delay(0, 0)
			link.Refuse(nil)
		case f == 0:
			link.Hang()
		case f == 1:
			link.DropNotifications(true)
		case f == 2:
			link.FailListen(locktest.ErrDown)
		case f == 3:
			link.LoseReplies(1)
		case f == 4:
			link.Delay(time.Duration(randomInt(20))*time.Millisecond, time.Duration(randomInt(20))*time.Millisecond)
		default:
			link.Resume()
			link.DropNotifications(false)
			link.FailListen(nil)
		}
		select {
		case <-done:
			over = true
		case <-time.After(time.Duration(1+randomInt(40)) * time.Millisecond):
		}
		if time.Since(start) > 10*time.Minute {
			w.Fatal("a client is still waiting after 10 minutes")
		}
	}
	for _, p := range processes {
		for _, link := range p.Links {
			link.LoseReplies(0)
			link.Delay(0, 0)
			link.DropNotifications(false)
		}
		w.Shutdown(p)
	}
	time.Sleep(2 * time.Second)
	w.WantNoKeys()
	// A holder does not repeat a confirmed release, so a request that this release has overtaken can leave an entry.
	for i, node := range w.Nodes {
		for _, value := range node.Queues()[locktest.Name] {
			if !held[value] {
				w.Errorf("node %d has the queue entry %q of a failed attempt", i, value)
			}
		}
	}
}
