package node_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

const batchSize = 100

// lockBatch acquires locks for an hour, each with the Locker that the function returns.
func lockBatch(w *locktest.World, locker func() *redlatch.Locker) (batch []*redlatch.Mutex) {
	for i := range batchSize {
		m := locker().NewMutex(fmt.Sprint("order:", i), redlatch.WithExpiry(time.Hour))
		w.Must(m.Lock(w.Context()))
		batch = append(batch, m)
		time.Sleep(500 * time.Microsecond)
	}
	synctest.Wait()
	return batch
}

func wantWholeBatch(w *locktest.World, node int) {
	w.Helper()
	if got := len(w.Nodes[node].Keys()); got != batchSize {
		w.Errorf("node %d has %d keys, want %d", node, got, batchSize)
	}
}

var outages = map[string]func(*protocoltest.Faulty){
	"down":    func(f *protocoltest.Faulty) { f.Refuse(locktest.ErrDown) },
	"rejects": func(f *protocoltest.Faulty) { f.Refuse(protocol.NotSent(&pool.ServerError{Message: "LOADING"})) },
	"hangs":   (*protocoltest.Faulty).Hang,
}

// The requests grow neither with the locks nor with the Lockers, and the keys follow when the node returns.
func TestTopUpsSpareADeadNode(t *testing.T) {
	for driver, run := range locktest.Drivers {
		for name, fail := range outages {
			t.Run(driver+"/"+name, func(t *testing.T) {
				run(t, 3, func(w *locktest.World) {
					fail(w.Faulty[2])
					lockBatch(w, func() *redlatch.Locker { return redlatch.New(w.Pools(0, 1, 2)...) })
					w.TakeSent(0)
					w.TakeSent(2)
					time.Sleep(20 * time.Second)
					const beats = 20 // one a second, because the locks are long
					if healthy, dead := len(w.TakeSent(0)), len(w.TakeSent(2)); healthy > beats || dead > beats+30 {
						w.Errorf("got %d requests to a healthy node and %d to the dead one, want at most %d and %d", healthy, dead, beats, beats+30)
					}
					w.Faulty[2].Refuse(nil)
					w.Faulty[2].Resume()
					time.Sleep(time.Second + time.Millisecond)
					wantWholeBatch(w, 2)
				})
			})
		}
	}
}

// Each top-up reads the nodes that have the key. With five nodes, it can do without one that has just begun to hang.
func TestTopUpsSpareAHungNodeThatHasTheKeys(t *testing.T) {
	locktest.Run(t, 5, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.Delay(time.Millisecond, time.Millisecond)
		}
		w.Faulty[4].Refuse(locktest.ErrDown)
		for range 5 {
			lockBatch(w, func() *redlatch.Locker { return w.Locker.With(redlatch.WithPrefix(rand.Text())) })
		}
		w.TakeSent(3)
		w.Faulty[3].Hang()
		w.Faulty[4].Refuse(nil)
		time.Sleep(2 * time.Second)
		if got, want := len(w.Nodes[4].Keys()), 5*batchSize; got != want {
			w.Errorf("got %d keys on the node that has returned, want %d", got, want)
		}
		if got, want := len(w.TakeSent(3)), 2*batchSize; got > want {
			w.Errorf("got %d requests to the hung node, want at most %d", got, want)
		}
		w.Faulty[3].Resume()
	})
}

func TestTopUpsEndWithTheClient(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Refuse(protocol.NotSent(pool.ErrClientClosed))
		lockBatch(w, func() *redlatch.Locker { return w.Locker })
		time.Sleep(time.Second)
		w.TakeSent(2)
		time.Sleep(time.Minute)
		if got := w.TakeSent(2); got != nil {
			w.Errorf("got the requests %v, want none", got)
		}
	})
}

// Close may come before the first attempts, or in a pause between them.
func TestCloseSetsMissingKeys(t *testing.T) {
	for _, outage := range []time.Duration{0, 5 * time.Second} {
		locktest.Run(t, 3, func(w *locktest.World) {
			w.Faulty[2].Refuse(locktest.ErrDown)
			lockBatch(w, func() *redlatch.Locker { return w.Locker })
			time.Sleep(outage)
			w.Faulty[2].Refuse(nil)
			w.Faulty[2].Delay(time.Millisecond, time.Millisecond)
			w.WantWithin(20*time.Millisecond, func() { w.Must(w.Locker.Close(w.Context())) })
			wantWholeBatch(w, 2)
		})
	}
}

func TestCloseGivesUpTheKeysOfADeadNode(t *testing.T) {
	for name, fail := range outages {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				fail(w.Faulty[2])
				lockBatch(w, func() *redlatch.Locker { return w.Locker })
				time.Sleep(5 * time.Second)
				w.TakeSent(2)
				w.WantWithin(time.Second, func() { w.Must(w.Locker.Close(w.Context())) })
				time.Sleep(time.Minute)
				if got := w.TakeSent(2); len(got) > 2 {
					w.Errorf("got the requests %v, want at most one and a probe", got)
				}
			})
		})
	}
}

func TestCloseSetsKeysWithinItsContext(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Refuse(locktest.ErrDown)
		lockBatch(w, func() *redlatch.Locker { return w.Locker })
		w.Faulty[2].Refuse(nil)
		w.Faulty[2].Delay(0, 100*time.Millisecond)
		ctx, cancel := context.WithTimeout(w.Context(), 50*time.Millisecond)
		defer cancel()
		w.WantDuration(50*time.Millisecond, func() { w.WantErr(w.Locker.Close(ctx), context.DeadlineExceeded) })
	})
}

// The node has not answered its probe yet, so it still counts as unresponsive.
func TestCloseAsksANodeThatHasJustReturned(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[2].Hang()
		w.Faulty[2].Delay(0, time.Millisecond)
		lockBatch(w, func() *redlatch.Locker { return w.Locker })
		time.Sleep(1150 * time.Millisecond)
		w.Faulty[2].Resume()
		w.Must(w.Locker.Close(w.Context()))
		wantWholeBatch(w, 2)
	})
}

// A poolOf20 describes a client with 20 connections.
type poolOf20 struct {
	*protocoltest.Faulty
	waits bool
}

func (p poolOf20) Connections() int      { return 20 }
func (p poolOf20) Traits() traits.Traits { return traits.Traits{Waits: p.waits} }

func TestTopUpsLeaveConnectionsOfTheOtherNodes(t *testing.T) {
	for waits, want := range map[bool]int{true: 15, false: 5} {
		locktest.Run(t, 3, func(w *locktest.World) {
			locker := redlatch.New(poolOf20{w.Faulty[0], waits}, w.Faulty[1], w.Faulty[2])
			w.Faulty[2].Refuse(locktest.ErrDown)
			lockBatch(w, func() *redlatch.Locker { return locker })
			w.Faulty[2].Refuse(nil)
			w.Faulty[0].Delay(0, 10*time.Millisecond)
			w.TakeSent(0)
			for range 100 {
				time.Sleep(10 * time.Millisecond)
				if got := len(w.TakeSent(0)); got > want {
					w.Errorf("got %d requests in one round trip, want at most %d", got, want)
				}
			}
			wantWholeBatch(w, 2)
		})
	}
}

func TestExtensionsReachANodeThatPausesBriefly(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		locker := redlatch.New(w.Faulty[0], w.Faulty[1], poolOf20{w.Faulty[2], true})
		batch := lockBatch(w, func() *redlatch.Locker { return locker })
		extendLater := func() {
			time.Sleep(40 * time.Minute)
			for _, m := range batch {
				w.Must(m.Extend(w.Context()))
				time.Sleep(time.Millisecond)
			}
		}
		w.Faulty[2].Hang()
		extendLater()
		w.Faulty[2].Resume()
		w.Faulty[0].Refuse(locktest.ErrDown)
		extendLater()
	})
}
