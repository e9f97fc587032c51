package line_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// queueProcesses makes n new processes wait for the lock, one after the other. It returns when each process has learned
// its place in the wait queues.
func queueProcesses(w *locktest.World, n int, options ...redlatch.Option) (all []*locktest.Waiter, processes []*locktest.Process) {
	for range n {
		p := w.NewProcess()
		all = append(all, w.StartLock(p.NewMutex(locktest.Name, options...)))
		processes = append(processes, p)
		time.Sleep(5 * time.Millisecond)
	}
	time.Sleep(5 * time.Millisecond)
	return all, processes
}

// When the lock is released, the client that has waited longest acquires it at once. The other clients send nothing.
func TestLongestWaitingClientAcquiresFirst(t *testing.T) {
	locktest.RunEach(t, []int{1, 3, 5}, func(w *locktest.World) {
		for _, waiters := range []int{2, 20} {
			held := w.Lock(locktest.LongExpiry...)
			all, processes := queueProcesses(w, waiters, locktest.LongExpiry...)
			for i, g := range all {
				for _, p := range processes {
					for _, link := range p.Links {
						link.ClearRequests()
					}
				}
				w.Must(held.Unlock(w.Context()))
				w.WantDuration(0, func() { w.WantHolder(all[i:], 0) })
				held = g.Mutex
				time.Sleep(10 * time.Millisecond)
				for k, p := range processes {
					want := 0
					if k == i || k == i-1 { // the new holder and the previous holder
						want = 1
					}
					for node, link := range p.Links {
						if sent := len(link.Requests()); sent != want {
							w.Errorf("handoff %d of %d: process %d sent node %d %d requests, want %d", i, waiters, k, node, sent, want)
						}
					}
				}
			}
			w.Must(held.Unlock(w.Context()))
			w.WantNoKeys()
			w.WantNoQueues()
		}
	})
}

// A handoff takes two round trips: one for the release and the notification, and one for the acquire.
func TestHandoffTime(t *testing.T) {
	locktest.RunEach(t, []int{1, 3, 5}, func(w *locktest.World) {
		const requestDelay, answerDelay = 3 * time.Millisecond, 5 * time.Millisecond
		p := w.NewProcess()
		for _, link := range append(w.Faulty, p.Links...) {
			link.Delay(requestDelay, answerDelay)
		}
		held := w.Lock(locktest.LongExpiry...)
		g := w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))
		time.Sleep(time.Second)
		start := time.Now()
		go held.Unlock(w.Context())
		<-g.Done
		w.Must(g.Err)
		if took, want := time.Since(start), requestDelay+answerDelay+requestDelay+answerDelay; took != want {
			w.Errorf("the handoff took %v, want %v", took, want)
		}
	})
}

// After a handoff, Mutex.Until is measured from when the new holder sent its acquire, not from the notification or the
// answers.
func TestUntilAfterAHandoff(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		g := w.StartLock(p.NewMutex(locktest.Name))
		time.Sleep(10 * time.Millisecond)
		for _, link := range p.Links {
			link.Delay(30*time.Millisecond, 50*time.Millisecond)
		}
		start := time.Now()
		w.Must(held.Unlock(w.Context()))
		<-g.Done
		// The notification arrives after 50 ms.
		if got, want := g.Until(), start.Add(50*time.Millisecond).Add(locktest.Validity); !got.Equal(want) {
			w.Errorf("Until is %v after the acquire, want %v", got.Sub(start.Add(50*time.Millisecond)), locktest.Validity)
		}
		time.Sleep(time.Until(g.Until()) - time.Millisecond)
		w.Must(locktest.Valid(g.Mutex))
	})
}

// Clients wait in the order in which they called Lock, however long their first try takes.
func TestQueueIsOrderedByTheTimeOfTheCall(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		for _, link := range p.Links {
			link.Delay(20*time.Millisecond, 20*time.Millisecond)
		}
		all := []*locktest.Waiter{w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))}
		time.Sleep(25 * time.Millisecond) // the nodes have received the first request, and the client has no answer yet
		all = append(all, w.StartLock(w.NewProcess().NewMutex(locktest.Name, locktest.LongExpiry...)))
		time.Sleep(time.Second)
		w.Must(held.Unlock(w.Context()))
		<-all[0].Done
		w.WantHolder(all, 0)
		w.Must(all[0].Unlock(w.Context()))
		w.WantHolder(all[1:], 0)
	})
}

// Even if the nodes' wait queues disagree on the order of two clients, one of the clients acquires the lock soon after
// the holder's key expires.
func TestQueuesInDifferentOrder(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Lock(redlatch.WithExpiry(11500 * time.Millisecond))
		end := time.Now().Add(11500 * time.Millisecond)
		var all []*locktest.Waiter
		var processes []*locktest.Process
		for i := range 2 {
			p := w.NewProcess()
			for k, link := range p.Links {
				link.Delay(time.Duration(1+4*((k+i)%2))*time.Millisecond, time.Millisecond)
			}
			all = append(all, w.StartLock(p.NewMutex(locktest.Name)))
			processes = append(processes, p)
		}
		time.Sleep(time.Second)
		if queues := w.Nodes[0].Queues()[locktest.Name]; len(queues) != 2 || queues[0] == w.Nodes[1].Queues()[locktest.Name][0] {
			w.Fatalf("the wait queues are %q and %q, want different orders", queues, w.Nodes[1].Queues()[locktest.Name])
		}
		for _, p := range processes {
			for _, link := range p.Links {
				link.Delay(time.Millisecond, time.Millisecond)
			}
		}
		select {
		case <-all[0].Done:
		case <-all[1].Done:
		}
		if took := time.Since(end); took < 0 || took > 100*time.Millisecond {
			w.Errorf("a client acquired the lock %v after the expiry, want 0 to 100ms", took)
		}
	})
}

// A waiting client keeps using the same value if one node is slower than the others.
func TestWaitWithASlowNode(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		w.FindQueues(p)
		for _, link := range p.Links {
			link.FailListen(locktest.ErrDown)
		}
		p.Links[2].Delay(100*time.Millisecond, 100*time.Millisecond)
		p.Links[0].ClearRequests()
		g := w.StartLock(p.NewMutex(locktest.Name))
		time.Sleep(time.Second)
		w.Must(held.Unlock(w.Context()))
		<-g.Done
		w.Must(g.Err)
		if values := acquiredValues(p.Links[0]); values != 1 {
			w.Errorf("the client has used %d values, want 1", values)
		}
		w.Must(g.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantNoKeys()
		w.WantNoQueues()
	})
}

// acquiredValues returns how many values the recorded acquires of a link have.
func acquiredValues(link *protocoltest.Faulty) int {
	values := make(map[string]bool)
	for _, req := range link.Requests() {
		if req.Op == protocol.Acquire {
			values[req.Value] = true
		}
	}
	return len(values)
}

// If a client is notified, but its acquire is not answered, it asks again and acquires the lock.
func TestUnansweredAcquireAfterAHandoff(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		first := w.StartLock(p.NewMutex(locktest.Name))
		time.Sleep(5 * time.Millisecond)
		rest, _ := queueProcesses(w, 1, locktest.LongExpiry...)
		p.Links[0].LoseReplies(1)
		start := time.Now()
		w.Must(held.Unlock(w.Context()))
		<-first.Done
		w.Must(first.Err)
		if took := time.Since(start); took < locktest.NodeTimeout || took > 4*locktest.NodeTimeout {
			w.Errorf("the client acquired the lock after %v", took)
		}
		w.WantHolder([]*locktest.Waiter{first, rest[0]}, 0)
		w.Must(first.Unlock(w.Context()))
		<-rest[0].Done
		w.Must(rest[0].Unlock(w.Context()))
		w.Shutdown(p)
	})
}

// If a waiting client needs the vote of only one more node, it asks again as soon as one of the keys that block it
// expires.
func TestLockWhenOneOfTwoExpires(t *testing.T) {
	const left = 1111 * time.Millisecond // no other request is due at that time
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(1, 2)
		w.Nodes[1].Ask(context.Background(), protocol.Request{Op: protocol.Extend, Name: locktest.Name, Value: "another", Expiry: left})
		w.WantDuration(left+time.Millisecond, func() { w.Must(w.NewMutex(locktest.SteadyDelays).Lock(w.Context())) })
	})
}

// If the holder never releases the lock, the first client in the wait queue acquires it as soon as the key has expired,
// even if the holder has extended the lock.
func TestHolderThatNeverUnlocks(t *testing.T) {
	locktest.RunEach(t, []int{1, 3, 5}, func(w *locktest.World) {
		for _, extended := range []time.Duration{0, 3 * time.Second} {
			held := w.Lock()
			end := time.Now().Add(locktest.Expiry)
			time.Sleep(300 * time.Microsecond) // the nodes report whole milliseconds
			all, _ := queueProcesses(w, 3)
			if extended > 0 {
				time.Sleep(time.Until(end.Add(extended - locktest.Expiry)))
				w.Must(held.Extend(w.Context()))
				end = time.Now().Add(locktest.Expiry)
			}
			for i, g := range all {
				<-g.Done
				w.WantHolder(all[i:], 0)
				if late := time.Since(end); late < 0 || late > 2*time.Millisecond {
					w.Errorf("client %d acquired the lock %v after the expiry", i, late)
				}
				if i < 1 {
					end = time.Now().Add(locktest.Expiry)
					continue
				}
				w.Must(g.Unlock(w.Context()))
				end = time.Now()
			}
			w.WantNoKeys()
			w.WantNoQueues()
		}
	})
}

// If the holder does not use wait queues, and only deletes its key, the first client in the queue acquires the lock
// within the longest retry delay.
func TestHolderWithoutQueue(t *testing.T) {
	locktest.RunEach(t, []int{1, 3, 5}, func(w *locktest.World) {
		w.Take(w.All()...)
		all, _ := queueProcesses(w, 3)
		time.Sleep(time.Second)
		w.Free()
		start := time.Now()
		<-all[0].Done
		if took := time.Since(start); took > 250*time.Millisecond {
			w.Errorf("the handoff took %v, want at most 250ms", took)
		}
		w.WantHolder(all, 0)
		w.Must(all[0].Unlock(w.Context()))
		w.WantHolder(all[1:], 0)
	})
}

// A release wakes the next waiting client, whether the clients use the old set of nodes, the new set, or both.
func TestWaitingForAJointConfiguration(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		old, joint, next := w.Upgrade()
		_, other, _ := w.Upgrade()
		held := joint.NewMutex(locktest.Name)
		w.Must(held.Lock(w.Context()))
		all := []*locktest.Waiter{w.StartLock(other.NewMutex(locktest.Name, locktest.LongExpiry...))}
		time.Sleep(10 * time.Millisecond)
		w.Must(held.Unlock(w.Context()))
		w.WantDuration(0, func() { w.WantHolder(all, 0) })
		all = []*locktest.Waiter{w.StartLock(old.NewMutex(locktest.Name, locktest.LongExpiry...)), w.StartLock(next.NewMutex(locktest.Name)), all[0]}
		time.Sleep(10 * time.Millisecond)
		w.Must(all[2].Unlock(w.Context()))
		w.WantDuration(0, func() { w.WantHolder(all[:1], 0) })
		w.Must(all[0].Unlock(w.Context()))
		<-all[1].Done
		w.Must(all[1].Err)
		w.Must(all[1].Unlock(w.Context()))
		w.WantNoKeys()
		w.WantNoQueues()
	})
}

// If there are several nodes, each node reports the next client in its wait queue. With these reports, the holder can
// hand the lock to the same client on all nodes. A single node chooses the next client itself.
func TestNextClientIsReportedBySeveralNodes(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		w.Take(w.All()...)
		w.WantErr(w.NewMutex(redlatch.WithMaxWait(time.Second)).Lock(w.Context()), redlatch.ErrTaken)
		asked := slices.ContainsFunc(w.Faulty[0].Requests(), func(req protocol.Request) bool { return req.ReportNext })
		if asked != (len(w.Nodes) > 1) {
			w.Errorf("the client has asked for the next client in the queue: %v", asked)
		}
	})
}
