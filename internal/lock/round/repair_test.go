package round_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// Extend sets the key on nodes that have missed the acquire. These nodes can vote for later extensions.
func TestExtendRepairs(t *testing.T) {
	locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
		for _, faulty := range w.Faulty[:len(w.Nodes)/2] {
			faulty.Refuse(locktest.ErrDown)
		}
		m := w.Lock()
		synctest.Wait()
		for _, faulty := range w.Faulty {
			faulty.Refuse(nil)
		}
		w.Must(m.Extend(w.Context()))
		for i := range w.Nodes {
			synctest.Wait()
			if got := w.Nodes[i].Keys()[locktest.Name]; got != m.Value() {
				w.Errorf("node %d has the key %q, want that of the lock", i, got)
			}
		}
		// The lock now survives if a minority of the nodes loses its data.
		for i := range (len(w.Nodes) + 1) / 2 {
			w.Nodes[len(w.Nodes)-1-i].Clear()
			if i < len(w.Nodes)/2 {
				w.Must(locktest.Valid(m))
			}
		}
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
	})
}

// Extend also sets a missing key on a node that always answers after the other nodes have decided.
func TestExtendRepairsTheSlowestNode(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Refuse(locktest.ErrDown)
		m := w.Lock()
		synctest.Wait()
		w.Faulty[2].Refuse(nil)
		w.Faulty[2].Delay(50*time.Millisecond, 50*time.Millisecond)
		w.WantDuration(0, func() { w.Must(m.Extend(w.Context())) })
		time.Sleep(time.Second)
		w.WantKeys(m.Value(), m.Value(), m.Value())
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// With WithValue, a mutex can extend the lock of another mutex. Extend also sets missing keys of such a lock.
func TestExtendRepairsWithValue(t *testing.T) {
	locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
		first := w.Lock()
		synctest.Wait()
		w.Nodes[0].Clear()
		m := w.NewMutex(redlatch.WithValue(first.Value()))
		w.Must(m.Extend(w.Context()))
		synctest.Wait()
		if got := w.Nodes[0].Keys()[locktest.Name]; got != first.Value() {
			w.Errorf("got %q, want the lock's value", got)
		}
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

// If Extend finds no key on a node, the node does not vote for the extension. Two of three nodes have granted the lock,
// and one of them loses its data. No quorum is left, and Extend must not restore one by setting the missing keys.
func TestRepairIsNotAVote(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Refuse(locktest.ErrDown)
		m := w.Lock()
		synctest.Wait()
		w.Faulty[2].Refuse(nil)
		synctest.Wait()
		w.Nodes[1].Clear()
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
		time.Sleep(time.Second)
		w.WantKeys(m.Value(), "", "") // Extend has set no new keys, which would block other clients
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
	})
}

// Extend does not change the key of another client.
func TestRepairLeavesKeysOfOtherClients(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(2)
		m := w.Lock()
		w.Must(m.Extend(w.Context()))
		w.WantKeys(m.Value(), m.Value(), "another")
		w.Must(m.Unlock(w.Context()))
		w.WantKeys("", "", "another")
	})
}

// Extend tries to set a missing key on a node, but another client has just acquired the lock there. Unlock then sends
// no release to this node.
func TestRefusedRepairIsNotReleased(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Refuse(locktest.ErrDown)
		m := w.Lock()
		synctest.Wait()
		w.Faulty[2].Refuse(nil)
		w.Faulty[2].Delay(0, 2*time.Millisecond)
		w.Must(m.Extend(w.Context()))
		time.Sleep(time.Millisecond)
		w.Take(2)
		time.Sleep(time.Second)
		w.Must(m.Unlock(w.Context()))
		w.WantKeys("", "", "another")
		if got := w.TakeSent(2); slices.Contains(got, protocol.Release) {
			w.Errorf("node 2 received %v, want no release", got)
		}
	})
}

// A node answers neither the acquire nor the later request that sets the missing key. When the node recovers, it runs
// both requests, and refuses the second request because the key exists. Unlock must still release the key.
func TestRepairRefusedByItsOwnKey(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[0].Hang()
		m := w.Lock()
		time.Sleep(3 * time.Second) // until calls ask the node again
		w.Must(m.Extend(w.Context()))
		w.Faulty[0].Resume() // the node serves the latest request first
		synctest.Wait()
		w.WantKeys(m.Value(), m.Value(), m.Value())
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// If Unlock is called while Extend is still setting a missing key on a node, Unlock also releases this key.
func TestUnlockDuringRepair(t *testing.T) {
	for range 300 {
		locktest.Run(t, 3, func(w *locktest.World) {
			w.Faulty[2].Refuse(locktest.ErrDown)
			m := w.Lock()
			w.TakeSent(2) // until the node has refused the acquire
			w.Faulty[2].Refuse(nil)
			w.Must(m.Extend(w.Context()))
			w.Must(m.Unlock(w.Context()))
			w.WantNoKeys()
		})
		if t.Failed() {
			return
		}
	}
}

// With WithSetNXOnExtend, Extend sets the key again on nodes that have lost it, and counts their votes. If the lock was
// released, Extend sets no keys.
func TestSetNXOnExtend(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock(locktest.WithSetNXOnExtend())
		synctest.Wait()
		for _, node := range w.Nodes {
			node.Clear()
		}
		w.Must(m.Extend(w.Context()))
		w.Must(locktest.Valid(m))
		w.Must(m.Unlock(w.Context()))
		w.WantErr(m.Extend(w.Context()), redlatch.ErrNotHeld) // because the lock was released
		w.WantNoKeys()
	})
}

// If Extend has set a lost key again because of WithSetNXOnExtend, Unlock releases this key. This also applies if the
// node's reply to Extend was lost.
func TestSetNXOnExtendIsReleased(t *testing.T) {
	for answer, inject := range map[string]func(*protocoltest.Faulty){
		"answered": func(*protocoltest.Faulty) {},
		"lost":     func(f *protocoltest.Faulty) { f.LoseReplies(1) },
	} {
		t.Run(answer, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				w.Faulty[2].Refuse(locktest.ErrDown)
				m := w.Lock(locktest.WithSetNXOnExtend())
				synctest.Wait()
				w.Faulty[2].Refuse(nil)
				w.Faulty[2].Delay(0, 2*time.Millisecond)
				go m.Extend(w.Context())
				time.Sleep(time.Millisecond)
				inject(w.Faulty[2]) // for the request that sets the key again
				time.Sleep(time.Second)
				w.WantKeys(m.Value(), m.Value(), m.Value())
				w.Must(m.Unlock(w.Context()))
				time.Sleep(time.Second)
				w.WantNoKeys()
			})
		})
	}
}

// With a single node, trying to extend the key and then setting it again share the time of the call.
func TestSetNXOnExtendIsBounded(t *testing.T) {
	for limit, want := range map[time.Duration]time.Duration{0: locktest.Patience, time.Second: time.Second} {
		locktest.Run(t, 1, func(w *locktest.World) {
			m := w.Lock(locktest.WithSetNXOnExtend(), redlatch.WithNodeTimeout(limit))
			w.Nodes[0].Clear()
			w.Faulty[0].Delay(0, 300*time.Millisecond)
			time.AfterFunc(time.Millisecond, w.Faulty[0].Hang)
			w.WantDuration(want, func() { w.WantErr(m.Extend(w.Context()), pool.ErrNoAnswer) })
		})
	}
}

// With WithSetNXOnExtend, Extend sets lost keys again only while the mutex holds the lock. It does not replace the key
// of another client.
func TestSetNXOnExtendOnlyWhileHeld(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.WantErr(w.NewMutex(locktest.WithSetNXOnExtend()).Extend(w.Context()), redlatch.ErrNotHeld)
		w.WantErr(w.NewMutex(locktest.WithSetNXOnExtend(), redlatch.WithValue("from elsewhere")).Extend(w.Context()), redlatch.ErrLost)
		w.WantNoKeys()
		m := w.Lock(locktest.WithSetNXOnExtend())
		time.Sleep(locktest.Expiry)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
		w.WantNoKeys()
		m = w.Lock(locktest.WithSetNXOnExtend())
		synctest.Wait()
		for i, node := range w.Nodes {
			node.Clear()
			w.Take(i)
		}
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
	})
}

// With WithValue, a mutex can extend the lock of another mutex. After the first Extend, WithSetNXOnExtend also applies
// to this lock. The first mutex either sets no stand-in, or one with the value of the lock.
func TestSetNXOnExtendWithValue(t *testing.T) {
	for _, first := range []redlatch.Option{locktest.NoPause, locktest.WithSetNXOnExtend()} {
		for _, after := range []time.Duration{0, time.Second} {
			locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
				m := w.NewMutex(locktest.WithSetNXOnExtend(), redlatch.WithValue(w.Lock(first).Value()))
				w.Must(m.Extend(w.Context()))
				time.Sleep(time.Second)
				for _, node := range w.Nodes {
					node.Clear()
				}
				time.Sleep(after)
				w.Must(m.Extend(w.Context()))
				w.Must(locktest.Valid(m))
			})
		}
	}
}

// If Unlock is called while Extend sets the key again, the lock is released.
func TestUnlockDuringSetNXOnExtend(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock(locktest.WithSetNXOnExtend())
		synctest.Wait()
		for i, node := range w.Nodes {
			node.Clear()
			w.Faulty[i].Delay(80*time.Millisecond, 80*time.Millisecond)
		}
		time.AfterFunc(200*time.Millisecond, func() {
			for _, faulty := range w.Faulty {
				faulty.Delay(0, 0)
			}
			m.Unlock(w.Context())
		})
		w.WantErr(m.Extend(w.Context()), redlatch.ErrNotHeld)
		time.Sleep(2 * time.Second)
		w.WantNoKeys()
	})
}
