package behavior_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/memory"
)

const failoverPause = locktest.Expiry + time.Second

// A replicated node is a master with a replica that has all of its keys. Only the identity changes in a failover.
type replicated struct {
	*memory.Node
	promoted atomic.Bool
	only     string // the name whose shard fails over, or "" for all names
}

func (n *replicated) Ask(ctx context.Context, req protocol.Request) (a protocol.Answer, err error) {
	if req.Look == "" && !req.Identifies {
		return n.Node.Ask(ctx, req)
	}
	server, origin := "master", protocol.Origin{Run: "master", Age: time.Hour, Cluster: n.only != ""}
	switch {
	case n.only != "" && req.Name != n.only:
		server, origin.Run = "shard", "shard"
	case n.promoted.Load():
		server, origin.Run, origin.Predecessor = "replica", "replica", "master"
	}
	if req.Identifies || req.Lists(server) || req.Look == protocol.AnyServer {
		req.Look = ""
		a, err = n.Node.Ask(ctx, req)
	}
	a.Server, a.Origin = server, &origin
	return a, err
}

// runReplicated calls f with a Locker that has just used the master of its only node.
func runReplicated(t *testing.T, only string, f func(w *locktest.World, failOver func())) {
	locktest.Run(t, 1, func(w *locktest.World) {
		n := &replicated{Node: w.Nodes[0], only: only}
		w.Locker = redlatch.New(n)
		time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
		w.Must(w.Lock().Unlock(w.Context()))
		f(w, func() { n.promoted.Store(true) })
		w.Must(w.Locker.Close(w.Context()))
	})
}

func TestWhoOutwaitsAFailover(t *testing.T) {
	for kind, options := range lockKinds {
		for limit, want := range map[time.Duration]time.Duration{
			0:                                        0,
			2*locktest.ShortPause - time.Millisecond: 0,
			2 * locktest.ShortPause:                  locktest.ShortPause,
			10 * time.Second:                         locktest.ShortPause,
			2 * failoverPause:                        failoverPause,
		} {
			switch kind { // their tries limit their time
			case "drop-in", "generated value":
				want = min(want, locktest.ShortPause)
			case "two tries":
				want = 0
			}
			t.Run(kind+"/"+limit.String(), func(t *testing.T) {
				runReplicated(t, "", func(w *locktest.World, failOver func()) {
					failOver()
					wantPause(w, want, func() {
						w.Must(locktest.Do(w.Context(), w.Locker.With(options...), locktest.Name, noWork, redlatch.WithMaxWait(limit)))
					})
				})
				if limit == 0 {
					return
				}
				runReplicated(t, "", func(w *locktest.World, failOver func()) {
					ctx, cancel := context.WithTimeout(w.Context(), limit)
					defer cancel()
					failOver()
					wantPause(w, want, func() { w.Must(locktest.Do(ctx, w.Locker, locktest.Name, noWork, options...)) })
				})
			})
		}
	}
}

func TestDropInHasTheTimeOfItsTriesInAFailover(t *testing.T) {
	for tries, want := range map[int]time.Duration{4: 0, 5: locktest.ShortPause, 19: failoverPause} {
		runReplicated(t, "", func(w *locktest.World, failOver func()) {
			failOver()
			wantPause(w, want, func() { w.Lock(locktest.WithTries(tries), locktest.WithRetryDelay(time.Second)) })
		})
	}
}

// A cron job that gives up within its tick must not run at the end of the pause instead.
func TestDropInEndsWithItsTriesAfterAFailover(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		w.Take(0)
		failOver()
		m := w.NewMutex(locktest.WithTries(6), locktest.WithRetryDelay(time.Second))
		wantPause(w, 5*time.Second, func() { w.WantErr(m.Lock(w.Context()), redlatch.ErrTaken) })
	})
}

func TestDropInThatHasWaitedLongStillMakesTheShortPause(t *testing.T) {
	for waited := 300 * time.Millisecond; waited < 3*time.Second; waited += 110 * time.Millisecond {
		runReplicated(t, "", func(w *locktest.World, failOver func()) {
			w.Take(0)
			lockOuter(w, w.Locker)
			g := w.StartLock(w.NewMutex(locktest.DropIn))
			time.Sleep(waited)
			w.Evict(0)
			failOver()
			time.Sleep(locktest.ShortPause - time.Millisecond)
			if g.Returned() {
				w.Errorf("after %v: the call has returned %v during the short pause", waited, g.Err)
			}
			<-g.Done
			w.Must(g.Err)
		})
	}
}

func TestHolderLengthensAKeyThatHasMissedAnExtension(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		m := w.Lock()
		_, err := w.Nodes[0].Ask(w.Context(), protocol.Request{Op: protocol.Extend, Name: locktest.Name, Value: m.Value(), Expiry: time.Second})
		w.Must(err)
		failOver()
		time.Sleep(time.Until(m.Until()) - time.Millisecond)
		w.Must(m.Unlock(w.Context()))
	})
}

func TestShardOfAnotherTenantIsNoReplacement(t *testing.T) {
	type tenant struct{}
	locktest.Run(t, 2, func(w *locktest.World) {
		locker := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			return w.Nodes[ctx.Value(tenant{}).(int)].Ask(ctx, req)
		}))
		for shard := range w.Nodes {
			w.Must(locker.Do(context.WithValue(w.Context(), tenant{}, shard), locktest.Name, noWork, redlatch.WithNoWait()))
		}
	})
}

func TestIdleClientMakesOnlyTheShortPause(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		time.Sleep(time.Minute)
		failOver()
		time.Sleep(time.Minute) // the client cannot tell since when its address leads to the new master
		wantPause(w, locktest.ShortPause, func() { w.Lock() })
	})
}

func TestImpatientCallsPassThePausedOnes(t *testing.T) {
	for kind, options := range lockKinds {
		if kind == "two tries" { // these calls do not pause
			continue
		}
		t.Run(kind, func(t *testing.T) {
			runReplicated(t, "", func(w *locktest.World, failOver func()) {
				locker := w.Locker.With(options...)
				holder := w.Lock()
				if kind == "permit" { // these calls would not keep waiting for the holder
					failOver()
				}
				var patient sync.WaitGroup
				for range 5 {
					patient.Go(func() { w.Must(locktest.Do(w.Context(), locker, locktest.Name, noWork, locktest.LongExpiry...)) })
				}
				time.Sleep(10 * time.Millisecond)
				failOver()
				w.Must(holder.Unlock(w.Context()))

				if kind == "polling" || kind == "generated value" { // their delays would decide the result
					locker = w.Locker
				}
				var impatient sync.WaitGroup
				for i := range 40 {
					for range 2 {
						impatient.Go(func() {
							ctx, cancel := context.WithTimeout(w.Context(), 600*time.Millisecond)
							defer cancel()
							err := locktest.Do(ctx, locker, locktest.Name, func(context.Context) error {
								time.Sleep(20 * time.Millisecond)
								return nil
							})
							if err != nil {
								w.Errorf("in round %d: %v", i, err)
							}
						})
					}
					time.Sleep(170 * time.Millisecond)
				}
				impatient.Wait()
				patient.Wait()
			})
		})
	}
}

func TestEachNameOfDoAllOutwaitsAFailover(t *testing.T) {
	runReplicated(t, locktest.Name, func(w *locktest.World, failOver func()) {
		failOver()
		names := []string{"a lock", locktest.Name}
		w.WantDuration(0, func() { w.Must(w.Locker.DoAll(w.Context(), names, noWork, redlatch.WithNoWait())) })
		wantPause(w, failoverPause, func() { w.Must(w.Locker.DoAll(w.Context(), names, noWork)) })
	})
}

func TestFailoverIsReportedOnce(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		var recorder locktest.Recorder
		locker := w.Locker.With(redlatch.WithHooks(recorder.Hook))
		failOver()
		g := w.StartLock(locker.NewMutex(locktest.Name))
		for !g.Returned() {
			w.Must(locker.Do(w.Context(), "another lock", noWork, redlatch.WithNoWait()))
			time.Sleep(100 * time.Millisecond)
		}
		var failures []string
		for _, e := range recorder.Take() {
			if e.Kind == redlatch.NodeFailed {
				failures = append(failures, e.Err.Error())
			}
		}
		if len(failures) != 1 || !strings.Contains(failures[0], "replaced another master") || !strings.HasSuffix(failures[0], "9s") {
			w.Errorf("got the failures %q, want one that names the failover and its pause", failures)
		}
	})
}

func TestHarmlessFailoverFailsNoCallOfTheDropInOnABusyLock(t *testing.T) {
	for _, apart := range []time.Duration{150, 125, 110} {
		runReplicated(t, "", func(w *locktest.World, failOver func()) {
			time.AfterFunc(time.Second, failOver)
			var calls sync.WaitGroup
			var failed atomic.Int32
			for range 120 {
				calls.Go(func() {
					m := w.NewMutex(locktest.DropIn)
					if m.Lock(w.Context()) != nil {
						failed.Add(1)
						return
					}
					time.Sleep(100 * time.Millisecond)
					w.Must(m.Unlock(w.Context()))
				})
				time.Sleep(apart * time.Millisecond)
			}
			calls.Wait()
			if got := failed.Load(); got > 0 {
				w.Errorf("with calls %d ms apart: %d of them have failed", apart, got)
			}
		})
	}
}

func TestDropInDoesNotWaitForTheEndOfTheLongPause(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		failOver()
		wantPause(w, locktest.ShortPause, func() { w.Must(w.Lock(locktest.DropIn).Unlock(w.Context())) })
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			w.WantWithin(time.Millisecond, func() { w.Must(w.Lock(locktest.DropIn).Unlock(w.Context())) })
		}
	})
}
