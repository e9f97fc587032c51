package round_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// Each holder receives a greater fencing token than the previous holder, even in another process.
func TestFencingTokensRise(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		r := risingTokens{World: w}
		a, b := w.NewMutex(redlatch.WithFence()), w.NewProcess().NewMutex(locktest.Name, redlatch.WithFence())
		for range 10 {
			r.next(lockAndUnlock(w, a))
			r.next(lockAndUnlock(w, a))
			r.next(lockAndUnlock(w, b))
		}
	})
}

// A lock without WithFence has no fencing token, and does not affect the tokens of other locks.
func TestFencingTokensRiseAmongLocksWithoutThem(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		r := risingTokens{World: w}
		fenced, plain := w.NewMutex(redlatch.WithFence()), w.NewMutex()
		for range 5 {
			r.next(lockAndUnlock(w, fenced))
			if fence := lockAndUnlock(w, plain); fence != 0 {
				w.Errorf("a lock without WithFence has the token %d, want none", fence)
			}
		}
	})
}

// Fence returns the fencing token of the latest lock that the mutex has acquired. If the mutex has not acquired a lock,
// Fence returns 0, even if the mutex refers to an existing lock through WithValue.
func TestFenceIsZeroWithoutToken(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.NewMutex(redlatch.WithFence())
		if got := m.Fence(); got != 0 {
			w.Errorf("before the first lock, Fence returns %d, want 0", got)
		}
		w.Must(m.Lock(w.Context()))
		fence := m.Fence()
		if fence == 0 {
			w.Error("a lock with WithFence has no token")
		}
		byValue := w.NewMutex(redlatch.WithFence(), redlatch.WithValue(m.Value()))
		if got := byValue.Fence(); got != 0 {
			w.Errorf("for a lock by WithValue, Fence returns %d, want 0", got)
		}
		w.Must(byValue.Extend(w.Context()))
		if got := byValue.Fence(); got != 0 {
			w.Errorf("after Extend of a lock by WithValue, Fence returns %d, want 0", got)
		}
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken)
		w.Must(m.Extend(w.Context()))
		w.Must(m.Unlock(w.Context()))
		if got := m.Fence(); got != fence {
			w.Errorf("after a failed Lock, Extend and Unlock, Fence returns %d, want %d", got, fence)
		}
	})
}

// If the fencing tokens of all nodes are equal, a lock with WithFence needs no more commands than a lock without it.
func TestFencingTokenCostsNoSecondRound(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, options := range [][]redlatch.Option{{redlatch.WithFence()}, {}} {
			m := w.NewMutex(options...)
			for range 3 {
				lockAndUnlock(w, m)
			}
			for i, faulty := range w.Faulty {
				for _, req := range faulty.Requests() {
					if req.Op != protocol.Acquire && req.Op != protocol.Release {
						w.Errorf("node %d received %v, want only acquires and releases", i, req.Op)
					}
					if want := req.Op == protocol.Acquire && len(options) > 0; req.Fenced != want || req.Fence != 0 {
						w.Errorf("node %d, %v: got Fenced = %v, want %v; got Fence = %d, want 0", i, req.Op, req.Fenced, want, req.Fence)
					}
				}
				if n := len(faulty.Requests()); n != 6 {
					w.Errorf("node %d received %d requests, want 6", i, n)
				}
				faulty.ClearRequests()
			}
		}
	})
}

// Fencing tokens keep rising even if a minority of the nodes loses its data in a restart. The restart can happen while
// a client holds the lock, or between two locks.
func TestFencingTokensRiseOverRestarts(t *testing.T) {
	for seed := range uint64(20) {
		locktest.RunEach(t, []int{1, 3, 5}, func(w *locktest.World) {
			random := rand.New(rand.NewPCG(seed, 0))
			r := risingTokens{World: w}
			lockers := []*redlatch.Locker{w.Locker, w.NewProcess().Locker, w.NewProcess().Locker}
			for range 30 {
				m := lockers[random.IntN(len(lockers))].NewMutex(locktest.Name, redlatch.WithFence(), locktest.NoPause)
				w.Must(m.Lock(w.Context()))
				r.next(m.Fence())
				if random.IntN(2) == 0 && len(w.Nodes) > 1 { // these nodes may or may not have had the key
					restartMinority(w, random)
					w.Must(m.Extend(w.Context()))
					synctest.Wait()
				}
				w.Must(m.Unlock(w.Context()))
				synctest.Wait()
				if random.IntN(2) == 0 {
					restartMinority(w, random)
				}
			}
		})
	}
}

// restartMinority restarts a random minority of the nodes, or the only node. The restarted nodes lose their data.
func restartMinority(w *locktest.World, random *rand.Rand) {
	lost := random.Perm(len(w.Nodes))[:max(1, random.IntN(len(w.Nodes)/2+1))]
	for _, i := range lost {
		w.Nodes[i].Clear()
		w.Faulty[i].Refuse(locktest.ErrDown)
	}
	time.Sleep(restartTime)
	for _, i := range lost {
		w.Faulty[i].Refuse(nil)
	}
}

// Fencing tokens keep rising while clients switch from the old configuration to the joint one, then to the new one, and
// back again. This also holds if nodes are slow or lose their data.
func TestFencingTokensRiseOverJointConfigurations(t *testing.T) {
	for _, sides := range [][2][]int{{{0}, {0, 1, 2}}, {{0, 1, 2}, {3, 4, 5}}, {{0, 1, 2}, {0, 1, 2, 3, 4}}} {
		t.Run(fmt.Sprint(sides), func(t *testing.T) {
			for seed := range uint64(20) {
				locktest.Run(t, 6, func(w *locktest.World) {
					random := rand.New(rand.NewPCG(seed, 1))
					old, new := w.Pools(sides[0]...), w.Pools(sides[1]...)
					steps := []*redlatch.Locker{redlatch.New(old...), redlatch.NewJoint(old, new), redlatch.New(new...)}
					r := risingTokens{World: w}
					for _, pair := range [][2]int{{0, 0}, {0, 1}, {1, 1}, {1, 2}, {2, 2}, {2, 1}, {1, 1}, {1, 0}, {0, 0}} {
						for range 6 {
							late := random.IntN(6)
							w.Faulty[late].Delay(0, 10*time.Millisecond)
							r.next(lockAndUnlock(w, steps[pair[random.IntN(2)]].NewMutex(locktest.Name, redlatch.WithFence())))
							w.Faulty[late].Delay(0, 0)
							time.Sleep(20 * time.Millisecond)
							// Node 0 can be the only node of a configuration, so it keeps its data.
							if i := random.IntN(6); i > 0 {
								w.Nodes[i].Clear()
								time.Sleep(restartTime)
							}
						}
					}
				})
			}
		})
	}
}

// Clients switch back to a single node that has not granted the latest locks. They do not use the joint configuration
// in between. Fencing tokens still rise if more than a second passes before each switch.
func TestFencingTokensRiseAfterMovingBack(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		one, three := redlatch.New(w.Pools(0)...), redlatch.New(w.Pools(0, 1, 2)...)
		r := risingTokens{World: w}
		for range 3 {
			r.next(lockAndUnlock(w, one.NewMutex(locktest.Name, redlatch.WithFence())))
			time.Sleep(time.Second + time.Millisecond)
			w.Faulty[0].Refuse(locktest.ErrDown)
			r.next(lockAndUnlock(w, three.NewMutex(locktest.Name, redlatch.WithFence())))
			r.next(lockAndUnlock(w, three.NewMutex(locktest.Name, redlatch.WithFence())))
			time.Sleep(time.Second + time.Millisecond)
			w.Faulty[0].Refuse(nil)
		}
	})
}

// Extend sends the lock's fencing token to every node, so all nodes issue greater tokens after that, even nodes that
// have lost their data.
func TestExtendCarriesTheFencingToken(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock(redlatch.WithFence())
		synctest.Wait()
		if len(w.Nodes) > 2 {
			w.Nodes[1].Clear()
		}
		for i := range w.Nodes {
			w.TakeSent(i)
		}
		w.Must(m.Extend(w.Context()))
		synctest.Wait()
		for i, faulty := range w.Faulty {
			for _, req := range faulty.Requests() {
				if req.Fence != m.Fence() || req.Fenced {
					w.Errorf("node %d, %v: got Fence = %d and Fenced = %v, want %d and false", i, req.Op, req.Fence, req.Fenced, m.Fence())
				}
			}
		}
		last := m.Fence()
		w.Must(m.Unlock(w.Context()))
		synctest.Wait()
		for i, node := range w.Nodes { // the clock has not advanced, so the token comes from the counter
			a, _ := node.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: "v", Expiry: time.Second, Fenced: true})
			if a.Fence != last+1 {
				w.Errorf("node %d issues the token %d next, want %d", i, a.Fence, last+1)
			}
		}
	})
}

// A client that has waited for the lock receives a greater fencing token than the previous holder.
func TestWaitingClientReceivesAFencingToken(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		r := risingTokens{World: w}
		holder := w.Lock(redlatch.WithFence())
		var all []*locktest.Waiter
		for range 4 {
			all = append(all, w.StartLock(w.NewProcess().NewMutex(locktest.Name, redlatch.WithFence())))
		}
		r.next(holder.Fence())
		for len(all) > 0 {
			w.Must(holder.Extend(w.Context())) // after a split vote, the holder may lack some nodes
			synctest.Wait()
			for i := range w.Nodes { // a minority loses its data
				if i < (len(w.Nodes)-1)/2 {
					w.Nodes[i].Clear()
				}
			}
			time.Sleep(restartTime)
			w.Must(holder.Unlock(w.Context()))
			time.Sleep(5 * time.Second) // until the nodes without data have their wait queues again
			next := -1
			for i, g := range all {
				if g.Returned() {
					next = i
				}
			}
			if next < 0 {
				w.Fatalf("no client has acquired the lock; %d clients are waiting", len(all))
			}
			w.Must(all[next].Err)
			r.next(all[next].Fence())
			holder = all[next].Mutex
			all = append(all[:next:next], all[next+1:]...)
		}
		w.Must(holder.Unlock(w.Context()))
	})
}
