package behavior_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// lockKinds contains the options of each kind of lock.
var lockKinds = map[string][]redlatch.Option{
	"plain":           nil,
	"fenced":          {redlatch.WithFence()},
	"reader":          {redlatch.WithShared()},
	"permit":          {redlatch.WithPermits(3)},
	"polling":         {redlatch.WithPolling(time.Minute)},
	"drop-in":         {locktest.DropIn},
	"two tries":       {locktest.WithTries(2), locktest.WithRetryDelay(time.Millisecond)},
	"generated value": {locktest.WithOneValue()},
}

// spread is how much later than the end of a pause a call may ask again.
const spread = 250 * time.Millisecond

// wantPause checks that f outwaits the given pause, or does not wait at all if that is 0.
func wantPause(w *locktest.World, pause time.Duration, f func()) {
	w.Helper()
	start := time.Now()
	f()
	if took := time.Since(start); took < pause || took > pause+min(pause, spread) {
		w.Errorf("the call took %v, want %v", took, pause)
	}
}

// useAndRestart lets the Locker see its nodes, and then restarts all of them.
func useAndRestart(w *locktest.World, options ...redlatch.Option) {
	w.Must(w.Locker.Do(w.Context(), "another lock", noWork, options...))
	time.Sleep(time.Minute + time.Second) // outside the gaps of the drop-in
	w.LoseData(w.Nodes)
}

func TestCallThatCanWaitOutwaitsARestart(t *testing.T) {
	for kind, options := range lockKinds {
		t.Run(kind, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				useAndRestart(w)
				time.Sleep(time.Second)
				wantPause(w, locktest.Expiry-time.Second, func() {
					w.Must(locktest.Do(w.Context(), w.Locker, locktest.Name, noWork, options...))
				})
			})
		})
	}
}

func TestSingleTryFailsAfterARestart(t *testing.T) {
	for kind, options := range lockKinds {
		t.Run(kind, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				useAndRestart(w)
				time.Sleep(3 * time.Second)
				locker := w.Locker.With(options...).With(redlatch.WithNoWait())
				err := locktest.Do(w.Context(), locker, locktest.Name, noWork)
				w.WantErr(err, redlatch.ErrNoQuorum, pool.ErrQuarantined)
				if err != nil && !strings.Contains(err.Error(), "has restarted and may have lost locks, so new locks pause for another 5s") {
					w.Errorf("got %q, want the restart and the rest of the pause", err)
				}
				time.Sleep(5 * time.Second)
				w.Must(locktest.Do(w.Context(), locker, locktest.Name, noWork))
			})
		})
	}
}

func TestShortDeadlineTellsTheRestOfThePause(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		useAndRestart(w)
		err := within(w, 6*time.Second, w.NewMutex().Lock)
		w.WantErr(err, context.DeadlineExceeded, redlatch.ErrNoQuorum)
		if left := protocol.QuarantineLeft(err); left != 2*time.Second {
			w.Errorf("got %q with %v left, want 2s", err, left)
		}
	})
}

func TestLongRetryDelayDoesNotProlongAPause(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const expiry = 20 * time.Second // so that the waiting call asks during the pause
		w.Lock(locktest.LongExpiry...)
		g := w.StartLock(w.NewMutex(locktest.WithRetryDelay(time.Minute), redlatch.WithExpiry(expiry)))
		time.Sleep(time.Second)
		w.LoseData(w.Nodes)
		wantPause(w, expiry, func() { <-g.Done })
		w.Must(g.Err)
	})
}

func TestLengthOfThePause(t *testing.T) {
	for _, test := range []struct {
		option redlatch.Option
		want   time.Duration
	}{
		{redlatch.WithExpiry(time.Second), time.Second},
		{redlatch.WithExpiry(time.Hour), 30 * time.Second},
		{redlatch.WithRestartGuard(0), 0},
		{redlatch.WithRestartGuard(time.Minute), time.Minute},
		{redlatch.WithStartDelay(10 * time.Second), 10 * time.Second},
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			useAndRestart(w)
			wantPause(w, test.want, func() { w.Must(w.Locker.Do(w.Context(), locktest.Name, noWork, test.option)) })
		})
	}
}

func TestDropInKeepsItsTriesForAfterThePause(t *testing.T) {
	for _, dead := range []bool{false, true} {
		locktest.Run(t, 3, func(w *locktest.World) {
			useAndRestart(w)
			if dead {
				w.Faulty[2].Refuse(locktest.ErrDown)
				defer w.Faulty[2].Refuse(nil)
			}
			w.Take(w.All()...)
			var delays atomic.Int32
			delay := locktest.WithRetryDelayFunc(func(int) time.Duration {
				delays.Add(1)
				return time.Second
			})
			for _, g := range w.QueueGoroutines(w.Locker, 3, locktest.WithTries(5), delay) {
				<-g.Done
				w.WantErr(g.Err, redlatch.ErrTaken)
				if want := locktest.Expiry + 4*time.Second; g.Took < want || g.Took > want+time.Second {
					w.Errorf("Lock has given up after %v, want %v", g.Took, want)
				}
			}
			if got := delays.Load(); got != 3*4 {
				w.Errorf("got %d delays, want %d", got, 3*4)
			}
		})
	}
}

func TestPausedGoroutinesAskOnceAndKeepTheirOrder(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		useAndRestart(w)
		w.TakeSent(0)
		all := w.QueueGoroutines(w.Locker, 100)
		time.Sleep(locktest.Expiry - time.Millisecond)
		if sent := len(w.TakeSent(0)); sent > len(all) {
			w.Errorf("got %d requests during the pause, want at most %d", sent, len(all))
		}
		time.Sleep(2 * spread)
		for i := range all {
			w.WantHolder(all[i:], 0)
			w.Must(all[i].Unlock(w.Context()))
		}
	})
}

func TestRecoveredNodeEndsTheWaitForAPause(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Must(w.Lock().Unlock(w.Context()))
		w.LoseData(w.Nodes[:1])
		w.Faulty[1].Refuse(locktest.ErrDown)
		time.AfterFunc(time.Second, func() { w.Faulty[1].Refuse(nil) })
		wantPause(w, time.Second, func() { w.Lock() })
	})
}

func TestHungNodeDoesNotProlongAPause(t *testing.T) {
	for _, options := range [][]redlatch.Option{nil, {locktest.DropIn}} {
		locktest.Run(t, 3, func(w *locktest.World) {
			w.Must(w.Lock().Unlock(w.Context()))
			w.LoseData(w.Nodes[:1])
			w.Faulty[1].Hang()
			time.Sleep(locktest.Expiry - time.Second)
			w.WantWithin(time.Second+locktest.NodeTimeout+2*spread, func() { w.Lock(options...) })
		})
	}
}

func TestHeldLockOutlastsRestartsOfOneNodeAfterTheOther(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held, err := w.Locker.Hold(w.Context(), locktest.Name)
		w.Must(err)
		for i := range w.Nodes {
			w.LoseData(w.Nodes[i : i+1])
			w.Locker.Do(w.Context(), "another lock", noWork, redlatch.WithNoWait()) // so that the client sees the restart
			time.Sleep(4 * time.Second)
		}
		w.WantHeld(held.Context())
		w.Must(held.Release())
	})
}

// The first requests of a client let any server grant the lock, so the client must judge their answers.
func TestGrantOfARestartedNodeDoesNotCount(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Delay(200*time.Millisecond, 0)
		slow := w.StartLock(w.NewMutex(redlatch.WithNoWait()))
		w.Faulty[0].Delay(0, 0)
		w.Must(w.Locker.Do(w.Context(), "another lock", noWork))
		time.Sleep(100 * time.Millisecond)
		w.LoseData(w.Nodes)
		<-slow.Done
		w.WantErr(slow.Err, pool.ErrQuarantined)
		w.WantNoKeys()
	})
}

func TestPauseIsLoggedAfterTheOutage(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var lines bytes.Buffer
		var recorder locktest.Recorder
		logger := slog.New(slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelWarn}))
		w.Locker = w.Locker.With(redlatch.WithHooks(redlatch.LogTo(logger), recorder.Hook))
		w.Must(w.Lock().Unlock(w.Context()))
		w.Faulty[0].Refuse(locktest.ErrDown)
		recorder.Take()
		g := w.StartLock(w.NewMutex())
		time.Sleep(time.Second)
		w.LoseData(w.Nodes)
		w.Faulty[0].Refuse(nil)
		<-g.Done
		w.Must(w.Locker.Close(w.Context()))

		if got := strings.Count(lines.String(), "has restarted"); got != 1 {
			w.Errorf("got %d lines about the restart, want 1:\n%s", got, &lines)
		}
		var changes []string
		for _, kind := range recorder.TakeKinds() {
			if kind == redlatch.NodeFailed || kind == redlatch.NodeRecovered {
				changes = append(changes, kind.String())
			}
		}
		if got, want := strings.Join(changes, ", "), "node failed, node recovered, node failed, node recovered"; got != want {
			w.Errorf("got the events %q, want %q", got, want)
		}
	})
}

func TestHolderSeesTheEndOfAPause(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var recorder locktest.Recorder
		w.Must(w.Lock().Unlock(w.Context()))
		w.LoseData(w.Nodes[:1])
		held, err := w.Locker.Hold(w.Context(), locktest.Name, redlatch.WithHooks(recorder.Hook))
		w.Must(err)
		time.Sleep(2 * locktest.Expiry)
		recorder.Take()
		time.Sleep(locktest.Expiry)
		for _, kind := range recorder.TakeKinds() {
			if kind != redlatch.Extended {
				w.Errorf("got the event %v long after the pause", kind)
			}
		}
		w.Must(held.Release())
	})
}

func TestNewLeaderBeginsAfterTheOldOneHasStopped(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var leading atomic.Bool
		ctx, stop := context.WithCancel(w.Context())
		defer stop()
		go w.Locker.Lead(ctx, locktest.Name, func(ctx context.Context) error {
			leading.Store(true)
			<-ctx.Done()
			time.Sleep(700 * time.Millisecond)
			leading.Store(false)
			return nil
		})
		time.Sleep(time.Minute + time.Millisecond)
		w.LoseData(w.Nodes)
		want := map[int]time.Duration{1: locktest.ShortPause, 3: time.Second}[len(w.Nodes)]
		wantPause(w, want, func() {
			w.Must(w.NewProcess().Lead(ctx, locktest.Name, func(context.Context) error {
				if leading.Load() {
					w.Error("two processes lead")
				}
				return nil
			}))
		})
		w.WantDuration(0, func() { w.Must(w.NewProcess().Lead(ctx, locktest.Name, noWork)) })
	})
}

func TestWhoWaitsOnAYoungNode(t *testing.T) {
	type call func(l *redlatch.Locker, ctx context.Context, name string, work func(context.Context) error, options ...redlatch.Option) error
	do, lead, byDefault := (*redlatch.Locker).Do, (*redlatch.Locker).Lead, redlatch.WithPrefix("")
	for _, test := range []struct {
		name   string
		nodes  int
		call   call
		option redlatch.Option
		want   time.Duration
	}{
		{"Do", 1, do, byDefault, locktest.ShortPause},
		{"Do with a short limit", 1, do, redlatch.WithMaxWait(3 * time.Second), 0},
		{"Do without a wait", 1, do, redlatch.WithNoWait(), 0},
		{"Do without protection", 1, do, locktest.NoPause, 0},
		{"Do on three nodes", 3, do, byDefault, 0},
		{"Lead", 1, lead, byDefault, locktest.ShortPause},
		{"Lead without a wait", 1, lead, redlatch.WithNoWait(), time.Second},
		{"Lead without protection", 1, lead, locktest.NoPause, 0},
		{"Lead on three nodes", 3, lead, byDefault, time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			locktest.Run(t, test.nodes, func(w *locktest.World) {
				run := func() { w.Must(test.call(w.NewProcess().Locker, w.Context(), locktest.Name, noWork, test.option)) }
				wantPause(w, 0, run) // a new memory.Node cannot have lost locks
				w.LoseData(w.Nodes)
				wantPause(w, test.want, run)
			})
		})
	}
}

// The first try of a client sets its key on any server. That key must not keep the holder from its stand-in.
func TestPausedCallLeavesNoKeyOnAYoungNode(t *testing.T) {
	for kind, options := range lockKinds {
		if kind == "two tries" { // these calls do not pause
			continue
		}
		locktest.Run(t, 1, func(w *locktest.World) {
			time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
			w.LoseData(w.Nodes)
			var call sync.WaitGroup
			call.Go(func() { w.Must(locktest.Do(w.Context(), w.Locker, locktest.Name, noWork, options...)) })
			time.Sleep(time.Millisecond)
			w.WantNoKeys()
			call.Wait()
		})
	}
}

func TestReplacementPausesEvenASingleTry(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var current atomic.Pointer[memory.Node]
		current.Store(w.Nodes[0])
		locker := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			return current.Load().Ask(ctx, req)
		}))
		try := func() error { return locker.Do(w.Context(), locktest.Name, noWork, redlatch.WithNoWait()) }
		w.Must(try())
		current.Store(memory.New()) // it has been running for long
		w.WantErr(try(), pool.ErrQuarantined)
		time.Sleep(locktest.Expiry - time.Millisecond)
		w.WantErr(try(), pool.ErrQuarantined)
		time.Sleep(time.Millisecond)
		w.Must(try())
	})
}
