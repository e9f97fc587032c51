package round_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// If a minority of the nodes does not respond, calls are not delayed.
func TestMinorityUnresponsive(t *testing.T) {
	testMinority(t, (*protocoltest.Faulty).Hang)
}

// If a minority of the nodes refuses connections, calls are not delayed.
func TestMinorityRefuses(t *testing.T) {
	testMinority(t, func(f *protocoltest.Faulty) { f.Refuse(locktest.ErrDown) })
}

// If the replies of a minority of the nodes are lost, calls are not delayed.
func TestMinorityLosesReplies(t *testing.T) {
	testMinority(t, func(f *protocoltest.Faulty) { f.LoseReplies(1 << 30) })
}

// If a minority of the nodes answers only after an hour, calls are not delayed.
func TestMinoritySlow(t *testing.T) {
	testMinority(t, func(f *protocoltest.Faulty) { f.Delay(0, time.Hour) })
}

// testMinority injects the fault into a minority of the nodes, and checks that calls are not delayed. The fault begins
// before Lock, before Extend or before Unlock.
func testMinority(t *testing.T, fault func(*protocoltest.Faulty)) {
	for driver, run := range locktest.Drivers {
		for _, n := range []int{3, 5} {
			for _, when := range []string{"before Lock", "before Extend", "before Unlock"} {
				t.Run(fmt.Sprintf("%s N=%d %s", driver, n, when), func(t *testing.T) {
					run(t, n, func(w *locktest.World) {
						inject := func(now string) {
							synctest.Wait()
							if now == when {
								for _, faulty := range w.Faulty[:n/2] {
									fault(faulty)
								}
							}
						}
						inject("before Lock")
						m := w.NewMutex()
						w.WantDuration(0, func() {
							if err := m.Lock(w.Context()); err != nil {
								w.Error(err)
							}
						})
						inject("before Extend")
						w.WantDuration(0, func() { w.Must(m.Extend(w.Context())) })
						w.WantDuration(0, func() { w.Must(locktest.Valid(m)) })
						inject("before Unlock")
						w.WantDuration(0, func() { w.Must(m.Unlock(w.Context())) })
					})
				})
			}
		}
	}
}

// If an answer has no State, the node counts as failed.
func TestAnswerWithoutAState(t *testing.T) {
	for _, n := range []int{1, 3} {
		pools := []pool.Pool{emptyAnswers{}}
		for range n - 1 {
			pools = append(pools, memory.New())
		}
		err := redlatch.New(pools...).NewMutex(locktest.Name).TryLock(t.Context())
		if n == 1 && !errors.As(err, new(*redlatch.NodeError)) || n == 3 && err != nil {
			t.Errorf("N=%d: got %v", n, err)
		}
	}
}

type emptyAnswers struct{}

func (emptyAnswers) Ask(context.Context, protocol.Request) (protocol.Answer, error) {
	return protocol.Answer{}, nil
}

// A client that uses both the old and the new set of nodes never holds the lock at the same time as a client that uses
// only one set, whichever client acquires the lock first.
func TestJointExcludesBothConfigurations(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		old, joint, next := w.Upgrade()
		for _, pair := range [][2]*redlatch.Locker{{old, joint}, {joint, old}, {joint, next}, {next, joint}, {joint, joint}} {
			first, second := pair[0].NewMutex(locktest.Name), pair[1].NewMutex(locktest.Name)
			w.Must(first.Lock(w.Context()))
			w.WantErr(second.TryLock(w.Context()), redlatch.ErrTaken)
			w.Must(first.Extend(w.Context()))
			w.Must(locktest.Valid(first))
			w.Must(first.Unlock(w.Context()))
			synctest.Wait()
			w.Must(second.TryLock(w.Context()))
			w.Must(second.Unlock(w.Context()))
			w.WantNoKeys()
		}
	})
}

// A joint configuration consists of two sets of nodes. A client must have a majority in each set to acquire the lock.
func TestJointNeedsBothHalves(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		_, joint, _ := w.Upgrade()
		for _, without := range [][]int{{0}, {1, 2}} {
			for _, i := range without {
				w.Faulty[i].Refuse(locktest.ErrDown)
			}
			w.WantErr(joint.NewMutex(locktest.Name).TryLock(w.Context()), redlatch.ErrNoQuorum, locktest.ErrDown)
			for _, i := range without {
				w.Faulty[i].Refuse(nil)
			}
			w.WantNoKeys()
		}
		w.Faulty[1].Refuse(locktest.ErrDown)
		w.Must(joint.NewMutex(locktest.Name).TryLock(w.Context()))
	})
}

// If a client with the old configuration holds the lock, clients with the joint configuration fail with ErrTaken.
func TestOldLockBlocksTheJointConfiguration(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		_, joint, _ := w.Upgrade()
		w.Take(0)
		w.WantErr(joint.NewMutex(locktest.Name).TryLock(w.Context()), redlatch.ErrTaken)
		w.WantKeys("another", "", "")
	})
}

// If both sets of a joint configuration consist of the same single node, that node receives each command once.
func TestJointOfOneNode(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		one := []pool.Pool{w.Faulty[0]}
		m := redlatch.NewJoint(one, one).NewMutex(locktest.Name)
		w.Must(m.Lock(w.Context()))
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Second)
		if got := len(w.TakeSent(0)); got != 2 {
			w.Errorf("got %d commands, want 2", got)
		}
	})
}
