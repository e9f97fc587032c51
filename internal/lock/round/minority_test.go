package round_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// After a pause of untilAskedAgain, a client still remembers that a node hangs, but sends the next request to it anyway.
const untilAskedAgain = 1500 * time.Millisecond

// limitedCalls contains the ways in which a call gives up on a taken lock.
var limitedCalls = map[string][]redlatch.Option{
	"no wait":      {redlatch.WithNoWait()},
	"maximum wait": {redlatch.WithMaxWait(time.Second)},
	"polling":      {redlatch.WithMaxWait(time.Second), redlatch.WithPolling(100 * time.Millisecond)},
	"one try":      {locktest.WithTries(1)},
	"three tries":  {locktest.WithTries(3)},
	"hard limit":   {redlatch.WithNoWait(), redlatch.WithNodeTimeout(time.Second)},
}

// forEachLimitedCall runs f on three nodes, with the options of each of the limitedCalls.
func forEachLimitedCall(t *testing.T, f func(w *locktest.World, options []redlatch.Option)) {
	for name, options := range limitedCalls {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) { f(w, options) })
		})
	}
}

// wantOnly checks that err matches want, and that it does not match the other one of ErrTaken and ErrNoQuorum.
func wantOnly(w *locktest.World, err, want error) {
	w.Helper()
	w.WantErr(err, want)
	if errors.Is(err, redlatch.ErrTaken) && errors.Is(err, redlatch.ErrNoQuorum) {
		w.Errorf("got %q, which matches both ErrTaken and ErrNoQuorum", err)
	}
}

// wantText checks that the text of err contains the given part.
func wantText(w *locktest.World, err error, part string) {
	w.Helper()
	if !strings.Contains(err.Error(), part) {
		w.Errorf("got %q, want a text with %q", err, part)
	}
}

// silence makes node i hang, and lets the Locker notice that for the duration d.
func silence(w *locktest.World, i int, d time.Duration) {
	w.Faulty[i].Hang()
	askAndIdle(w, d)
}

// askAndIdle sends a request to each node, and then idles for the duration d. A lock would leave work that sends further probes.
func askAndIdle(w *locktest.World, d time.Duration) {
	start := time.Now()
	_, err := w.Locker.Status(w.Context(), "other")
	w.Must(err)
	time.Sleep(d - time.Since(start))
}

// The dead node and node 0 already rule out a grant, but only node 1 shows that a quorum works.
func TestTakenLockBesideADeadNode(t *testing.T) {
	forEachLimitedCall(t, func(w *locktest.World, options []redlatch.Option) {
		w.Take(0, 1)
		w.Faulty[1].Delay(0, 60*time.Millisecond)
		w.Faulty[2].Refuse(locktest.ErrDown)
		wantOnly(w, w.NewMutex(options...).Lock(w.Context()), redlatch.ErrTaken)
	})
}

func TestOneKeyBesideADeadNodeIsTaken(t *testing.T) {
	forEachLimitedCall(t, func(w *locktest.World, options []redlatch.Option) {
		w.Faulty[0].Refuse(locktest.ErrDown)
		w.Faulty[1].Delay(0, 60*time.Millisecond)
		w.Take(2)
		err := w.NewMutex(options...).Lock(w.Context())
		wantOnly(w, err, redlatch.ErrTaken)
		wantText(w, err, "node #0: "+locktest.ErrDown.Error())

		var first *redlatch.NodeError
		if !errors.As(err, &first) || first.Node != 2 {
			w.Errorf("errors.As found %v, want the node with the other client's key", first)
		}
		w.WantKeys("", "", "another")
	})
}

func TestEndedWaitNamesTheDeadNode(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[0].Refuse(locktest.ErrDown)
		w.Take(2)
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		err := w.NewMutex().Lock(ctx)
		wantOnly(w, err, redlatch.ErrTaken)
		w.WantErr(err, context.DeadlineExceeded, locktest.ErrDown)
	})
}

func TestOneKeyBesideADeadAndAHungNodeIsAnOutage(t *testing.T) {
	for _, noticedFor := range []time.Duration{0, locktest.NodeTimeout} {
		forEachLimitedCall(t, func(w *locktest.World, options []redlatch.Option) {
			silence(w, 1, noticedFor)
			w.Faulty[2].Refuse(locktest.ErrDown)
			w.Take(0)
			err := w.NewMutex(options...).Lock(w.Context())
			wantOnly(w, err, redlatch.ErrNoQuorum)
			w.WantErr(err, pool.ErrNoAnswer, locktest.ErrDown)
		})
	}
}

// Node 1 is skipped at first, but it works.
func TestSkippedNodeTellsATakenLockFromAnOutage(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[1].Delay(0, time.Second)
		w.Must(w.Locker.NewMutex("other").Lock(w.Context()))
		time.Sleep(locktest.NodeTimeout + 1)
		w.Faulty[2].Refuse(locktest.ErrDown)
		w.Take(0, 1)
		wantOnly(w, w.NewMutex().TryLock(w.Context()), redlatch.ErrTaken)
	})
}

// The context ends while the two healthy nodes are about to answer.
func TestDeadlineBesideAHungNodeIsNoOutage(t *testing.T) {
	forEachLimitedCall(t, func(w *locktest.World, options []redlatch.Option) {
		silence(w, 2, untilAskedAgain)
		w.Faulty[0].Delay(0, 10*time.Millisecond)
		ctx, cancel := context.WithTimeout(w.Context(), 5*time.Millisecond)
		defer cancel()
		err := w.NewMutex(options...).Lock(ctx)
		w.WantErr(err, context.DeadlineExceeded)
		if errors.Is(err, redlatch.ErrNoQuorum) {
			w.Errorf("got %q, want no ErrNoQuorum", err)
		}
	})
}

// Only the hung node could complete the quorum of the extension.
func TestEndedExtensionNeedsTheHungNode(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(1)
		m := w.Lock()
		w.Faulty[2].Hang()
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		w.WantErr(m.Extend(ctx), context.DeadlineExceeded, redlatch.ErrNoQuorum)
	})
}

// The dead node may have the key that the takeover lacks, and the lock is not another client's.
func TestTakeoverBesideADeadNodeIsNotTaken(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(0)
		value := w.Lock().Value()
		synctest.Wait()
		w.Faulty[2].Refuse(locktest.ErrDown)
		_, err := w.Locker.Hold(w.Context(), locktest.Name, redlatch.WithValue(value), redlatch.WithNoWait())
		wantOnly(w, err, redlatch.ErrNoQuorum)
	})
}

// After a short pause, the client skips the hung node. After a longer one, it asks the node, in case a partition has ended.
func TestHungNodeHoldsUpNoSplitVote(t *testing.T) {
	for pause, most := range map[time.Duration]time.Duration{locktest.NodeTimeout: 0, untilAskedAgain: time.Millisecond} {
		locktest.Run(t, 3, func(w *locktest.World) {
			silence(w, 2, pause)
			w.Take(0)
			g := w.StartLock(w.NewMutex(redlatch.WithNoWait()))
			time.Sleep(most)
			w.WantKeys("another", "")
			<-g.Done
			wantOnly(w, g.Err, redlatch.ErrTaken)
		})
	}
}

func TestResumedNodeDecidesASplitVote(t *testing.T) {
	for pause := locktest.NodeTimeout; pause < 3*time.Second; pause += 150 * time.Millisecond {
		locktest.Run(t, 3, func(w *locktest.World) {
			silence(w, 2, pause)
			w.Faulty[2].Resume()
			w.Take(0)
			w.Must(w.NewMutex().TryLock(w.Context()))
		})
	}
}

// No probe has shown yet that the partition has ended.
func TestReconnectedNodeDecidesASplitVote(t *testing.T) {
	for _, pause := range []time.Duration{untilAskedAgain, time.Minute} {
		locktest.Run(t, 3, func(w *locktest.World) {
			w.Faulty[2].Delay(time.Hour, 0)
			askAndIdle(w, pause)
			for _, faulty := range w.Faulty {
				faulty.Delay(0, time.Millisecond)
			}
			w.Faulty[2].Delay(0, 3*time.Millisecond)
			w.Take(0)
			w.Must(w.NewMutex().TryLock(w.Context()))
		})
	}
}

// failSlowly gives the Locker a client that retries for 100 ms before it reports the error err of node 2.
func failSlowly(w *locktest.World, err error) (dead *atomic.Bool) {
	dead = new(atomic.Bool)
	dead.Store(true)
	retrying := func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
		if !dead.Load() {
			return w.Faulty[2].Ask(ctx, req)
		}
		time.Sleep(100 * time.Millisecond)
		return protocol.Answer{}, err
	}
	w.Locker = redlatch.New(w.Faulty[0], w.Faulty[1], locktest.BoundedFunc(retrying))
	w.Must(w.Locker.NewMutex("other").Lock(w.Context()))
	time.Sleep(200 * time.Millisecond)
	return dead
}

// The pools of redsync do not tell that nothing was sent.
func TestNodeThatFailsSlowlyHoldsUpNoSplitVote(t *testing.T) {
	loading := &pool.ServerError{Message: "LOADING Redis is loading the dataset in memory"}
	for _, failure := range []error{protocol.NotSent(locktest.ErrDown), locktest.ErrDown, pool.ErrClosed, loading} {
		locktest.Run(t, 3, func(w *locktest.World) {
			failSlowly(w, failure)
			w.Take(0)
			m := w.NewMutex(locktest.WithTries(1), locktest.WithGenValueFunc(func() (string, error) { return "worker", nil }))
			var err error
			w.WantDuration(0, func() { err = m.Lock(w.Context()) })
			wantOnly(w, err, redlatch.ErrTaken)
			w.WantErr(err, failure)
		})
	}
}

// The error concerns only the name "other".
func TestSlowRefusalOfOneLockSkipsNoNode(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		failSlowly(w, &pool.ServerError{Message: "WRONGTYPE Operation against a key holding the wrong kind of value"}).Store(false)
		w.Take(0)
		w.Lock(locktest.WithTries(1), locktest.WithGenValueFunc(func() (string, error) { return "worker", nil }))
	})
}

// The first request skips node 2, and its probe shows that the node works again.
func TestRestartedNodeDecidesASplitVote(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		dead := failSlowly(w, protocol.NotSent(locktest.ErrDown))
		dead.Store(false)
		w.Faulty[1].Delay(0, time.Millisecond)
		w.Faulty[2].Delay(2*time.Millisecond, 2*time.Millisecond)
		w.Take(0)
		w.Must(w.NewMutex().TryLock(w.Context()))
	})
}
