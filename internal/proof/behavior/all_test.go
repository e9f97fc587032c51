package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

var abc = []string{"c", "a", "b", "a"}

func wantNames(w *locktest.World, want ...string) {
	w.Helper()
	synctest.Wait()
	for i, node := range w.Nodes {
		if got := slices.Sorted(maps.Keys(node.Keys())); !slices.Equal(got, want) {
			w.Errorf("node %d has the keys %q, want %q", i, got, want)
		}
	}
}

func mustHold(w *locktest.World, l *redlatch.Locker, name string, options ...redlatch.Option) *redlatch.Held {
	w.Helper()
	held, err := l.Hold(w.Context(), name, options...)
	if err != nil {
		w.Fatal(err)
	}
	synctest.Wait()
	return held
}

// deleteKey deletes a lock on all nodes.
func deleteKey(w *locktest.World, name string) {
	synctest.Wait()
	for _, node := range w.Nodes {
		node.Ask(w.Context(), protocol.Request{Op: protocol.Release, Name: name, Value: node.Keys()[name]})
	}
}

func numbered(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("%05d", i))
	}
	return names
}

func TestDoAllRenewsAndReleasesEachLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		names := slices.Clone(abc)
		w.Must(w.Locker.DoAll(w.Context(), names, func(ctx context.Context) error {
			time.Sleep(time.Minute)
			wantNames(w, "x:a", "x:b", "x:c")
			if redlatch.FenceOf(ctx, "a") == 0 || redlatch.FenceOf(ctx, "c") == 0 || redlatch.FenceOf(ctx, "d") != 0 {
				w.Error("want fencing tokens for a and c, and none for d")
			}
			w.WantErr(w.Locker.Do(ctx, "x:c", nothing), redlatch.ErrConfig)
			w.WantErr(w.Locker.DoAll(ctx, []string{"a", "x:b"}, nothing), redlatch.ErrConfig)
			return ctx.Err()
		}, redlatch.WithFence(), redlatch.WithPrefix("x:")))
		wantEmpty(w)
		if !slices.Equal(names, abc) {
			w.Errorf("DoAll has changed its argument to %q", names)
		}
	})
}

func TestFenceOfReturnsTheTokenOfEachName(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		l := w.Locker.With(redlatch.WithFence())
		w.Must(l.Do(w.Context(), "b", nothing))
		var events locktest.Recorder
		w.Must(l.With(redlatch.WithHooks(events.Hook)).DoAll(w.Context(), abc, func(outer context.Context) error {
			return l.Do(outer, "inner", func(ctx context.Context) error {
				acquired := events.Take()
				for _, e := range acquired {
					if got := redlatch.FenceOf(ctx, e.Name); got != e.Fence || len(acquired) != 3 {
						w.Errorf("%s: got the token %d and %d events, want %d and 3", e.Name, got, len(acquired), e.Fence)
					}
				}
				return nil
			})
		}))
	})
}

func TestDoAllNeverDeadlocks(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		names := numbered(5)
		var holders [5]atomic.Int32
		lockers := []*redlatch.Locker{distant(w.NewProcess()).Locker, distant(w.NewProcess()).Locker, distant(w.NewProcess()).Locker}
		var all sync.WaitGroup
		for g := range 9 {
			all.Go(func() {
				random := rand.New(rand.NewPCG(1, uint64(g)))
				for range 10 {
					indices := random.Perm(5)[:1+random.IntN(4)]
					var some []string
					for _, i := range indices {
						some = append(some, names[i])
					}
					w.Must(lockers[g%3].DoAll(w.Context(), some, func(context.Context) error {
						for _, i := range indices {
							defer holders[i].Add(-1)
							if holders[i].Add(1) > 1 {
								w.Errorf("lock %d has two holders", i)
							}
						}
						time.Sleep(5 * time.Millisecond)
						return nil
					}, redlatch.WithMaxWait(5*time.Second)))
				}
			})
		}
		all.Wait()
		time.Sleep(time.Second)
		wantEmpty(w)
	})
}

// While it waits for b, the call keeps and renews a, leaves c free, and takes its turn in the queue of b.
func TestDoAllWaitsInTheQueue(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		b := mustHold(w, w.NewProcess().Locker, "b")
		before := w.StartLock(w.NewProcess().NewMutex("b"))
		time.Sleep(10 * time.Millisecond)
		var ran atomic.Bool
		go func() {
			w.Must(w.Locker.DoAll(w.Context(), abc, func(ctx context.Context) error {
				ran.Store(true)
				time.Sleep(time.Second)
				return ctx.Err()
			}, redlatch.WithMaxHold(2*time.Second)))
		}()
		time.Sleep(10 * time.Millisecond)
		after := w.StartLock(w.NewProcess().NewMutex("b"))
		time.Sleep(time.Minute)
		wantNames(w, "a", "b")
		w.Must(b.Release())
		w.WantHolder([]*locktest.Waiter{before, after}, 0)
		w.Must(before.Unlock(w.Context()))
		if after.Returned() || !ran.Load() {
			w.Error("DoAll has not received its turn")
		}
		time.Sleep(time.Second + time.Millisecond)
		w.WantHolder([]*locktest.Waiter{after}, 0)
	})
}

func TestDoAllDoesNotOvertakeGoroutinesOfItsLocker(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Take(0)
		waiter := w.StartLock(w.NewMutex())
		time.Sleep(10 * time.Millisecond)
		w.Free() // without a notification
		w.WantErr(w.Locker.DoAll(w.Context(), []string{"a", locktest.Name}, nothing, redlatch.WithMaxWait(time.Second)), redlatch.ErrTaken)
		w.WantHolder([]*locktest.Waiter{waiter}, 0)
	})
}

func TestSingleNamesDoNotStarveDoAll(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		for _, name := range slices.Repeat(numbered(5), 2) {
			l := distant(w.NewProcess())
			go func() {
				for ctx.Err() == nil {
					l.Do(ctx, name, func(context.Context) error { time.Sleep(20 * time.Millisecond); return nil })
				}
			}()
		}
		time.Sleep(100 * time.Millisecond)
		w.Must(w.Locker.DoAll(ctx, numbered(5), nothing, redlatch.WithMaxWait(time.Second)))
	})
}

func TestFailedDoAllLeavesNoKey(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		other, fails := w.NewProcess().Locker, func(context.Context) error { return errors.New("the function has run") }
		b, c := mustHold(w, other, "b"), mustHold(w, other, "c")
		var events locktest.Recorder
		w.WantErr(w.Locker.DoAll(w.Context(), abc, fails, redlatch.WithNoWait(), redlatch.WithHooks(events.Hook)), redlatch.ErrTaken)
		wantNames(w, "b", "c")
		if kinds := events.TakeKinds(); !slices.Equal(kinds, []redlatch.EventKind{redlatch.Acquired, redlatch.AcquireFailed, redlatch.Released}) {
			w.Errorf("got the events %v", kinds)
		}
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		w.WantErr(w.Locker.DoAll(ctx, abc, fails), context.DeadlineExceeded)
		wantNames(w, "b", "c")

		time.AfterFunc(3*time.Second, func() { b.Release() })
		w.WantDuration(5*time.Second, func() { // one limit covers the waits for b and for c
			w.WantErr(w.Locker.DoAll(w.Context(), abc, fails, redlatch.WithMaxWait(5*time.Second), redlatch.WithMinHold(time.Hour)), redlatch.ErrTaken)
		})
		w.Must(c.Release())
		wantEmpty(w)
	})
}

func TestOneLossCancelsAll(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for _, name := range []string{"a", "b", "c"} {
			held, err := w.Locker.HoldAll(w.Context(), abc, redlatch.WithMinHold(time.Hour))
			w.Must(err)
			deleteKey(w, name)
			w.WantWithin(min(3*w.NoticesLossAfter(), locktest.Expiry/3), func() { <-held.Context().Done() })
			w.WantEnded(held.Context(), redlatch.ErrLost)
			w.WantErr(held.Release(), redlatch.ErrLost)
			wantEmpty(w)
		}
	})
}

func TestDoAllAcquiresAgainWhatItLosesWhileItWaits(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		c := mustHold(w, w.NewProcess().Locker, "c")
		time.AfterFunc(time.Second, func() { deleteKey(w, "a") })
		time.AfterFunc(time.Minute, func() { c.Release() })
		w.Must(w.Locker.DoAll(w.Context(), abc, func(ctx context.Context) error {
			for _, name := range abc {
				w.WantErr(w.NewProcess().NewMutex(name).TryLock(ctx), redlatch.ErrTaken)
			}
			return ctx.Err()
		}))
	})
}

func TestHoldTimesCountFromTheLastLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		c := mustHold(w, w.NewProcess().Locker, "c")
		time.AfterFunc(time.Hour, func() { c.Release() })
		w.Must(w.Locker.DoAll(w.Context(), abc, nothing, redlatch.WithMinHold(time.Minute)))
		time.Sleep(time.Minute - time.Millisecond)
		wantNames(w, "a", "b", "c")
		held, err := w.Locker.HoldAll(w.Context(), abc, redlatch.WithMaxHold(time.Second))
		w.Must(err)
		w.WantDuration(time.Second, func() { <-held.Context().Done() })
		w.WantErr(held.Release(), redlatch.ErrMaxHold)
	})
}

func TestDoAllReleasesAfterAPanic(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		defer func() {
			if recover() == nil {
				w.Error("got no panic")
			}
			wantEmpty(w)
		}()
		w.Locker.DoAll(w.Context(), abc, func(context.Context) error { panic("failed") })
	})
}

func TestFreeNamesAreAcquiredConcurrently(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Delay(time.Millisecond, 0)
		w.WantDuration(9*time.Millisecond, func() { w.Must(w.Locker.DoAll(w.Context(), numbered(100), nothing)) })
	})
}

// jittery returns a Locker of another process. Each of its requests takes a random time of up to 2 ms in each direction.
func jittery(w *locktest.World, seed uint64) *redlatch.Locker {
	var pools []pool.Pool
	for i, node := range w.Nodes {
		var mu sync.Mutex
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		travel := func() {
			mu.Lock()
			d := time.Duration(random.Int64N(int64(2 * time.Millisecond)))
			mu.Unlock()
			time.Sleep(d)
		}
		pools = append(pools, locktest.PoolFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			travel()
			defer travel()
			return node.Ask(ctx, req)
		}))
	}
	return redlatch.New(pools...)
}

// Three replicas start a periodic job at the same moment. On three nodes, they can split the vote.
func TestOneOfSimultaneousCallsWins(t *testing.T) {
	type job = func(context.Context) error
	orders := [][]string{{"a", "b", "c", "d"}, {"d", "c", "b", "a"}, {"c", "a", "d", "b", "c"}}
	for name, test := range map[string]struct {
		most int32 // the greatest number of runs in a period
		call func(ctx context.Context, l *redlatch.Locker, replica int, fn job) error
	}{
		"names in any order": {1, func(ctx context.Context, l *redlatch.Locker, replica int, fn job) error {
			return l.DoAll(ctx, orders[replica], fn)
		}},
		"same first name": {1, func(ctx context.Context, l *redlatch.Locker, replica int, fn job) error {
			return l.DoAll(ctx, orders[0][:1+replica], fn)
		}},
		"permits": {2, func(ctx context.Context, l *redlatch.Locker, _ int, fn job) error {
			return l.Do(ctx, "a", fn, redlatch.WithPermits(2))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				var replicas []*redlatch.Locker
				for i := range orders {
					replicas = append(replicas, jittery(w, uint64(i)).With(redlatch.WithNoWait(), redlatch.WithMinHold(time.Second)))
				}
				for period := range 30 {
					var runs atomic.Int32
					var all sync.WaitGroup
					for i, l := range replicas {
						all.Go(func() { test.call(w.Context(), l, i, asJob(func() { runs.Add(1) })) })
					}
					all.Wait()
					if got := runs.Load(); got < 1 || got > test.most {
						w.Fatalf("period %d: got %d runs of the job, want 1 to %d", period, got, test.most)
					}
					time.Sleep(2 * time.Second)
				}
			})
		})
	}
}

// The first name splits no more often than a plain lock, because the nodes receive the same requests.
func TestFirstNameIsAcquiredLikeAPlainLock(t *testing.T) {
	for _, limit := range []time.Duration{0, time.Second} {
		requests := func(call lockingCall) (sent []string) {
			locktest.Run(t, 3, func(w *locktest.World) {
				for i, f := range w.Faulty {
					f.Delay(0, time.Duration(1+i)*time.Millisecond)
				}
				w.Must(call(w.Context(), w.Locker.With(redlatch.WithMaxWait(limit)), func() {}))
				for _, req := range w.Faulty[0].Requests() {
					if req.Name == locktest.Name && req.Op == protocol.Acquire {
						sent = append(sent, fmt.Sprint(req.Explain, req.Wait, req.Expiry))
					}
				}
			})
			return sent
		}
		got := requests(func(ctx context.Context, l *redlatch.Locker, work func()) error {
			return l.DoAll(ctx, []string{"z", locktest.Name}, asJob(work))
		})
		if want := requests(lockingCalls["Do"]); len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("maximum wait %v: got the requests %q, want %q", limit, got, want)
		}
	}
}

func TestLoserAsksOnlyForTheFirstName(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Must(w.NewProcess().DoAll(w.Context(), abc, asJob(func() {
			w.WantErr(w.Locker.DoAll(w.Context(), abc, nothing, redlatch.WithNoWait()), redlatch.ErrTaken)
			w.WantErr(w.Locker.DoAll(w.Context(), abc, nothing, redlatch.WithMaxWait(time.Second)), redlatch.ErrTaken)
		})))
		for _, req := range w.Faulty[0].Requests() {
			if req.Name != "a" {
				w.Errorf("got a request for %q, want requests for the first name only", req.Name)
			}
		}
	})
}

// The server hangs once it has granted the first name. The release of that name costs no second timeout.
func TestServerHangsAfterTheFirstName(t *testing.T) {
	for limit, want := range map[time.Duration]time.Duration{0: locktest.Patience, 3500 * time.Millisecond: 3500 * time.Millisecond} {
		locktest.Run(t, 1, func(w *locktest.World) {
			hang := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				if e.Kind == redlatch.Acquired {
					w.Faulty[0].Hang()
				}
			})
			w.WantWithin(want+locktest.NodeTimeout, func() {
				w.WantErr(w.Locker.DoAll(w.Context(), abc, nothing, hang, redlatch.WithMaxWait(limit)), redlatch.ErrNoQuorum)
			})
			w.Faulty[0].Resume()
			w.Must(w.Locker.Close(w.Context()))
			wantEmpty(w)
		})
	}
}

func TestHungServerCostsDoAllOneTimeout(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held, err := w.Locker.HoldAll(w.Context(), numbered(200))
		w.Must(err)
		w.Faulty[0].Hang()
		w.WantDuration(locktest.Patience, func() { w.WantErr(held.Release(), redlatch.ErrNotReleased) })
		w.Faulty[0].Resume()
		w.Must(w.Locker.Close(w.Context()))
		wantEmpty(w)

		p := w.NewProcess()
		p.Links[0].Hang()
		w.WantDuration(locktest.Patience, func() {
			w.WantErr(p.DoAll(w.Context(), numbered(200), nothing, redlatch.WithMaxWait(time.Second)), redlatch.ErrNoQuorum)
		})
		w.Shutdown(p)
		wantEmpty(w)
	})
}

// A smallPool refuses requests instead of waiting for a connection, as a pool of redigo does by default.
type smallPool struct {
	locktest.BoundedFunc
	size int
}

func (p smallPool) Connections() int { return p.size }

func newSmallPool(w *locktest.World, size int) smallPool {
	w.Faulty[0].Delay(time.Millisecond, 0)
	var active atomic.Int64
	return smallPool{func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
		defer active.Add(-1)
		if active.Add(1) > int64(size) {
			return protocol.Answer{}, protocol.NotSent(errors.New("redigo: connection pool exhausted"))
		}
		return w.Faulty[0].Ask(ctx, req)
	}, size}
}

func TestOneConnectionForEachCallIsEnough(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const callers = 8
		l := redlatch.New(newSmallPool(w, callers)).With(redlatch.WithNoWait(), redlatch.WithHooks(func(_ context.Context, e redlatch.Event) { w.Must(e.Err) }))
		var all sync.WaitGroup
		for i := range callers {
			all.Go(func() {
				for range 5 {
					w.Must(l.DoAll(w.Context(), numbered(20), nothing, redlatch.WithPrefix(fmt.Sprint(i))))
				}
			})
			synctest.Wait()
		}
		all.Wait()
		for range callers {
			all.Go(func() { w.Must(l.Do(w.Context(), "export", nothing, redlatch.WithPermits(callers))) })
		}
		all.Wait()
	})
}

func TestMaxWaitCoversAHungServer(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Hang()
		l := w.Locker.With(redlatch.WithMaxWait(3500 * time.Millisecond))
		for _, call := range []func() error{
			func() error { return l.DoAll(w.Context(), abc, nothing) },
			func() error { return l.Do(w.Context(), "export", nothing, redlatch.WithPermits(5)) },
		} {
			start := time.Now()
			if w.WantErr(call(), redlatch.ErrNoQuorum); time.Since(start) > 3500*time.Millisecond+locktest.NodeTimeout {
				w.Errorf("the call has taken %v, want at most a node timeout more than the limit", time.Since(start))
			}
		}
	})
}

// A call that can still wait does not let a hung server decide a split vote.
func TestHungMinorityDoesNotDelayASplitVote(t *testing.T) {
	for name, call := range map[string]func(w *locktest.World) error{
		"first name": func(w *locktest.World) error { return w.Locker.DoAll(w.Context(), abc, nothing) },
		"later name": func(w *locktest.World) error { return w.Locker.DoAll(w.Context(), []string{"A", "a"}, nothing) },
		"permits":    func(w *locktest.World) error { return w.Locker.Do(w.Context(), "a", nothing, redlatch.WithPermits(2)) },
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				w.Faulty[2].Hang()
				defer mustHold(w, w.Locker, protocol.PermitKey("a", 1)).Release()
				time.Sleep(500 * time.Millisecond)
				w.Nodes[1].Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: "a", Value: "another", Expiry: 2 * time.Millisecond})
				start := time.Now()
				if w.Must(call(w)); time.Since(start) >= locktest.NodeTimeout/2 {
					w.Errorf("the call has taken %v, want far less than the node timeout", time.Since(start))
				}
			})
		})
	}
}
