package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/proof/slow"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

func nothing(context.Context) error { return nil }

// holdPermits acquires all k permits, and returns them by their numbers.
func holdPermits(w *locktest.World, l *redlatch.Locker, k int, options ...redlatch.Option) []*redlatch.Held {
	w.Helper()
	all := make([]*redlatch.Held, k)
	for range k {
		held, err := l.Hold(w.Context(), locktest.Name, append(options, redlatch.WithPermits(k), redlatch.WithNoWait())...)
		if err != nil || all[redlatch.Permit(held.Context())] != nil {
			w.Fatalf("got %v, or a permit that another client holds", err)
		}
		all[redlatch.Permit(held.Context())] = held
		synctest.Wait()
	}
	return all
}

func releaseAll(w *locktest.World, all []*redlatch.Held) {
	w.Helper()
	for _, held := range all {
		w.Must(held.Release())
	}
}

// wantEmpty checks that the nodes have neither locks nor waiting clients.
func wantEmpty(w *locktest.World) {
	w.Helper()
	synctest.Wait()
	for i, node := range w.Nodes {
		if keys, queues := node.Keys(), node.Queues(); len(keys)+len(queues) > 0 {
			w.Errorf("node %d has the keys %q and the queues %q, want none", i, keys, queues)
		}
	}
}

// permitDeployments returns a new process for each way in which clients learn of a free permit.
var permitDeployments = map[string]func(w *locktest.World) *redlatch.Locker{
	"notified": func(w *locktest.World) *redlatch.Locker { return distant(w.NewProcess()).Locker },
	"polling": func(w *locktest.World) *redlatch.Locker {
		p := distant(w.NewProcess())
		for _, link := range p.Links {
			link.FailListen(protocol.ErrNoNotifications)
		}
		return p.Locker
	},
	"no queue": func(w *locktest.World) *redlatch.Locker {
		var pools []pool.Pool
		for _, link := range distant(w.NewProcess()).Links {
			pools = append(pools, locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
				req.Permits = nil
				return link.Ask(ctx, req)
			}))
		}
		return redlatch.New(pools...).With(locktest.Unrenewed)
	},
}

// distant gives the connections of p round trips of about 0.2 ms.
func distant(p *locktest.Process) *locktest.Process {
	for i, link := range p.Links {
		link.Delay(time.Duration(100+7*i)*time.Microsecond, 100*time.Microsecond)
	}
	return p
}

func TestSaturatedPermits(t *testing.T) {
	slow.SkipIfShort(t)
	const hold, turns = 50 * time.Millisecond, 6
	for name, process := range permitDeployments {
		for _, k := range []int{3, 20} {
			t.Run(fmt.Sprint(name, "/", k), func(t *testing.T) {
				locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
					lockers := []*redlatch.Locker{process(w), process(w), process(w)}
					holders, tokens := make([]atomic.Int32, k), make([]atomic.Uint64, k)
					start := time.Now()
					var all sync.WaitGroup
					for i := range 3 * k {
						all.Go(func() {
							for range turns {
								w.Must(lockers[i%3].Do(w.Context(), locktest.Name, func(ctx context.Context) error {
									n, token := redlatch.Permit(ctx), redlatch.FenceOf(ctx, locktest.Name)
									defer holders[n].Add(-1)
									if holders[n].Add(1) > 1 || tokens[n].Swap(token) >= token {
										w.Errorf("permit %d has two holders, or its token %d has not risen", n, token)
									}
									time.Sleep(hold)
									return nil
								}, redlatch.WithPermits(k), redlatch.WithFence()))
							}
						})
					}
					all.Wait()
					least := map[string]float64{"notified": 0.9, "polling": 0.7, "no queue": 0.4}[name]
					if busy := float64(3*turns*hold) / float64(time.Since(start)); busy < least {
						w.Errorf("the permits were busy for %.2f of the time, want at least %v", busy, least)
					}
					time.Sleep(10 * time.Millisecond)
					wantEmpty(w)
				})
			})
		}
	}
}

func TestPermitsGoToClientsInOrderOfArrival(t *testing.T) {
	for _, name := range []string{"notified", "polling"} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				const k = 20
				held := holdPermits(w, w.Locker, k)
				lockers := []*redlatch.Locker{permitDeployments[name](w), permitDeployments[name](w)}
				var waiters []*locktest.Waiter
				for _, i := range []int{0, 0, 1, 0, 1, 1, 1, 0} {
					waiters = append(waiters, w.StartLock(lockers[i].NewMutex(locktest.Name, redlatch.WithPermits(k), redlatch.WithExpiry(time.Hour))))
					time.Sleep(20 * time.Millisecond)
				}
				for i := range waiters {
					w.Must(held[k-1-2*i].Release())
					w.WantErr(w.Locker.Do(w.Context(), locktest.Name, nothing, redlatch.WithPermits(k), redlatch.WithNoWait()), redlatch.ErrTaken)
					time.Sleep(map[string]time.Duration{"notified": time.Millisecond, "polling": 60 * time.Millisecond}[name])
					w.WantHolder(waiters[i:], 0)
					if got := waiters[i].Permit(); got != k-1-2*i {
						w.Errorf("client %d has the permit %d, want %d", i, got, k-1-2*i)
					}
				}
				releaseAll(w, held)
			})
		})
	}
}

func TestSimultaneousCallsFindAllFreePermits(t *testing.T) {
	for name, process := range permitDeployments {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
				const k = 12
				var all sync.WaitGroup
				for range k {
					m := process(w).NewMutex(locktest.Name, redlatch.WithPermits(k))
					all.Go(func() { w.Must(m.TryLock(w.Context())) })
				}
				all.Wait()
				w.WantErr(process(w).NewMutex(locktest.Name, redlatch.WithPermits(k)).TryLock(w.Context()), redlatch.ErrTaken)
			})
		})
	}
}

// Node 2 has the keys of failed tries for both permits. A rival acquires the permit that the other nodes have just offered.
func TestTryFindsAPermitThatOneNodeCountsAsTaken(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		holdOn(w, 0, 2)
		holdOn(w, 1, 2)
		for _, faulty := range w.Faulty[:2] { // node 2 answers first
			faulty.Delay(0, time.Millisecond)
		}
		time.AfterFunc(time.Millisecond/2, func() { holdOn(w, 0, 0, 1) })
		m := w.NewMutex(redlatch.WithPermits(2))
		w.Must(m.TryLock(w.Context()))
		if got := m.Permit(); got != 1 {
			w.Errorf("got the permit %d, want 1", got)
		}
	})
}

// holdOn sets the key of a permit on the given nodes.
func holdOn(w *locktest.World, permit int, nodes ...int) {
	req := protocol.Request{Op: protocol.Acquire, Name: protocol.PermitKey(locktest.Name, permit), Value: "rival", Expiry: time.Hour}
	for _, node := range nodes {
		_, err := w.Nodes[node].Ask(w.Context(), req)
		w.Must(err)
	}
}

// Each taken permit lacks its key on one node, so each node offers four permits that are taken.
func TestTryFindsTheFreePermitAmongMissingKeys(t *testing.T) {
	const k = 13
	for free := range k {
		for range 4 { // a try begins at a random permit
			locktest.Run(t, 3, func(w *locktest.World) {
				for i := 1; i < k; i++ {
					holdOn(w, (free+i)%k, i%3, (i+1)%3)
				}
				m := w.NewMutex(redlatch.WithPermits(k))
				w.Must(m.TryLock(w.Context()))
				if got := m.Permit(); got != free {
					w.Errorf("got the permit %d, want %d", got, free)
				}
			})
		}
	}
}

// Node 0 has a leftover key of the free permit, and answers before node 2. Node 1 lacks the key of a taken permit.
func TestTryFindsTheFreePermitBesideALeftoverKey(t *testing.T) {
	const k, lacking = 20, 0
	for free := 1; free < k; free++ {
		locktest.Run(t, 3, func(w *locktest.World) {
			for permit := range k {
				switch permit {
				case lacking:
					holdOn(w, permit, 0, 2)
				case free:
					holdOn(w, permit, 0)
				default:
					holdOn(w, permit, 0, 1, 2)
				}
			}
			w.Faulty[2].Delay(0, 20*time.Millisecond)
			m := w.NewMutex(redlatch.WithPermits(k))
			w.Must(m.TryLock(w.Context()))
			if got := m.Permit(); got != free {
				w.Errorf("got the permit %d, want %d", got, free)
			}
		})
	}
}

// Nodes 1 and 2 have the keys of a cancelled try for a moment, so only node 0 counts the last permit as free.
func TestTryFindsAPermitThatAQuorumBrieflyCountsAsTaken(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		holdOn(w, 0, 0, 1, 2)
		for node := 1; node <= 2; node++ {
			key := protocol.PermitKey(locktest.Name, 1)
			_, err := w.Nodes[node].Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: key, Value: "rival", Expiry: 30 * time.Millisecond})
			w.Must(err)
			w.Faulty[node].Delay(0, 20*time.Millisecond)
		}
		w.Must(w.NewMutex(redlatch.WithPermits(2)).TryLock(w.Context()))
	})
}

// All permits are taken, but each permit lacks its key on one node. Node 0 has all keys, and is part of the fastest quorum.
func TestCountOfZeroAtMostDoublesARefusal(t *testing.T) {
	for name, test := range map[string]struct {
		keys [][]int       // the nodes that have the key of each permit
		once time.Duration // how long the refusal would take without a repetition
	}{
		"one node is empty":    {[][]int{{0, 1}, {0, 1}}, 80 * time.Millisecond},
		"two nodes lack a key": {[][]int{{0, 1}, {0, 2}}, 140 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				for permit, nodes := range test.keys {
					holdOn(w, permit, nodes...)
				}
				w.Faulty[0].Delay(0, 19*time.Millisecond) // the nodes answer in the order 2, 0, 1
				w.Faulty[1].Delay(0, 20*time.Millisecond)
				m := w.NewMutex(redlatch.WithPermits(2))
				w.WantWithin(2*test.once, func() { w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken) })
			})
		})
	}
}

func TestPermitOfCrashedHolderReturns(t *testing.T) {
	for name, process := range permitDeployments {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				const k = 100
				held := holdPermits(w, w.Locker, k)
				w.Must(held[57].Release())
				p := w.NewProcess()
				lost, err := p.Hold(w.Context(), locktest.Name, redlatch.WithPermits(k))
				w.Must(err)
				synctest.Wait()
				p.Crash()
				waiter := w.StartLock(process(w).NewMutex(locktest.Name, redlatch.WithPermits(k)))
				<-waiter.Done
				w.Must(waiter.Err)
				w.WantEnded(lost.Context(), redlatch.ErrLost)
				late := map[string]time.Duration{"polling": 300 * time.Millisecond, "no queue": 3 * time.Second}[name] + 5*time.Millisecond
				if waiter.Permit() != 57 || waiter.Took < locktest.Expiry || waiter.Took > locktest.Expiry+late {
					w.Errorf("got the permit %d after %v, want 57 after the expiry", waiter.Permit(), waiter.Took)
				}
				releaseAll(w, held)
			})
		})
	}
}

// The waiters of a process that has crashed or is frozen cost one offer, however many there are.
func TestUnresponsiveWaitersForPermits(t *testing.T) {
	for name, stop := range map[string]func(*locktest.Process){
		"crashed": (*locktest.Process).Crash,
		"frozen":  func(p *locktest.Process) { p.Links[0].Refuse(locktest.ErrDown); p.Links[0].DropNotifications(true) },
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				held, p := holdPermits(w, w.Locker, 2), w.NewProcess()
				w.QueueGoroutines(p.Locker, 30, redlatch.WithPermits(2), redlatch.WithMaxWait(time.Minute))
				time.Sleep(10 * time.Millisecond)
				waiter := w.StartLock(w.NewMutex(redlatch.WithPermits(2)))
				time.Sleep(10 * time.Millisecond)
				stop(p)
				synctest.Wait()
				w.Must(held[1].Release())
				time.Sleep(map[string]time.Duration{"crashed": 0, "frozen": time.Second}[name])
				w.WantHolder([]*locktest.Waiter{waiter}, 0)
				releaseAll(w, held)
			})
		})
	}
}

func TestWaitersForPermitsSurviveLostQueueAndNotifications(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held := holdPermits(w, w.NewProcess().With(locktest.NoPause), 3) // these holders set no stand-in
		waiters := w.QueueGoroutines(w.Locker, 3, redlatch.WithPermits(3))
		time.Sleep(10 * time.Millisecond)
		w.Faulty[0].DropNotifications(true)
		w.LoseData(w.Nodes)
		time.Sleep(locktest.ShortPause + time.Second)
		for _, waiter := range waiters {
			w.WantHolder([]*locktest.Waiter{waiter}, 0)
		}
		for _, h := range held {
			w.WantErr(h.Release(), redlatch.ErrLost)
		}
	})
}

// A tracedPool reads a context value that differs for each call.
type tracedPool struct {
	*protocoltest.Faulty
}

type span struct{}

func (p tracedPool) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	ctx.Value(span{})
	return p.Faulty.Ask(ctx, req)
}

func TestIdleWaitersForPermitsCostOneProcess(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held := holdPermits(w, w.NewProcess().Locker, 3)
		traced := redlatch.New(tracedPool{w.Faulty[0]})
		for i := range 100 {
			w.StartLockContext(context.WithValue(w.Context(), span{}, i), traced.NewMutex(locktest.Name, redlatch.WithPermits(3), redlatch.WithMaxWait(time.Minute)))
		}
		time.Sleep(time.Second)
		w.TakeSent(0)
		time.Sleep(10 * time.Second)
		if sent := len(w.TakeSent(0)); sent != 40 {
			w.Errorf("got %d requests in 10 s, want 40", sent)
		}
		time.Sleep(time.Minute)
		releaseAll(w, held)
		wantEmpty(w)
	})
}

func TestFailedCallForPermitLeavesNothing(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		held, permits := holdPermits(w, w.Locker, 2), redlatch.WithPermits(2)
		var events locktest.Recorder
		w.WantDuration(time.Second, func() {
			w.WantErr(w.Locker.Do(w.Context(), locktest.Name, nothing, permits, redlatch.WithMaxWait(time.Second), redlatch.WithHooks(events.Hook)), redlatch.ErrTaken)
		})
		if kinds := events.TakeKinds(); !slices.Equal(kinds, []redlatch.EventKind{redlatch.Waiting, redlatch.AcquireFailed}) {
			w.Errorf("got the events %v", kinds)
		}
		ctx, cancel := context.WithTimeout(w.Context(), 1100*time.Millisecond)
		defer cancel()
		w.WantErr(w.Locker.Do(ctx, locktest.Name, nothing, permits), context.DeadlineExceeded, redlatch.ErrTaken)
		p := w.NewProcess()
		waiter := w.StartLock(p.NewMutex(locktest.Name, permits))
		w.Shutdown(p)
		<-waiter.Done
		w.WantErr(waiter.Err, redlatch.ErrClosed)
		w.WantNoQueues()
		releaseAll(w, held)
		wantEmpty(w)
	})
}

func TestCancelledWaiterPassesItsOfferOn(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held, p := holdPermits(w, w.Locker, 2), w.NewProcess()
		ctx, cancel := context.WithCancel(w.Context())
		first := w.StartLockContext(ctx, p.NewMutex(locktest.Name, redlatch.WithPermits(2)))
		time.Sleep(10 * time.Millisecond)
		second := w.StartLock(w.NewMutex(redlatch.WithPermits(2)))
		time.Sleep(10 * time.Millisecond)
		for _, link := range p.Links {
			link.DropNotifications(true)
		}
		w.Must(held[1].Release())
		synctest.Wait()
		cancel()
		time.Sleep(10 * time.Millisecond)
		<-first.Done
		w.WantErr(first.Err, context.Canceled)
		w.WantHolder([]*locktest.Waiter{second}, 0)
		releaseAll(w, held)
	})
}

func TestNoPermitWithoutServers(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for _, f := range w.Faulty[len(w.Faulty)/2:] {
			f.Hang()
		}
		w.WantWithin(locktest.Patience+locktest.Cleanup, func() {
			w.WantErr(w.NewMutex(redlatch.WithPermits(1000)).TryLock(w.Context()), redlatch.ErrNoQuorum)
		})
		waiter := w.StartLock(w.NewMutex(redlatch.WithPermits(1000)))
		time.Sleep(time.Minute)
		w.WantHolder([]*locktest.Waiter{waiter}, -1)
		for _, f := range w.Faulty {
			f.Resume()
		}
		<-waiter.Done
		w.Must(waiter.Err)
	})
}

// Permit 0 is taken on one node, and permit 1 on the other. Each node then offers a permit that no client can acquire.
func TestMisleadingOffersDoNotHideAFreePermit(t *testing.T) {
	locktest.Run(t, 2, func(w *locktest.World) {
		for i, node := range w.Nodes {
			node.Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: protocol.PermitKey(locktest.Name, i), Value: "another", Expiry: time.Hour})
		}
		m := w.NewMutex(redlatch.WithPermits(3), redlatch.WithMaxWait(time.Minute))
		if err := m.Lock(w.Context()); err != nil || m.Permit() != 2 {
			w.Errorf("got the permit %d and %v, want the permit 2", m.Permit(), err)
		}
	})
}

func TestGreatestNumberOfPermitsIsTheLimit(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		plain := w.Lock(redlatch.WithPermits(1))
		w.WantKeys(plain.Value())
		second := w.Lock(redlatch.WithPermits(2))
		small := w.StartLock(w.NewMutex(redlatch.WithPermits(2)))
		third := w.Lock(redlatch.WithPermits(3))
		w.WantErr(w.NewMutex(redlatch.WithPermits(3)).TryLock(w.Context()), redlatch.ErrTaken)
		want := []string{"the lock", "the lock:redlatch:{the lock}:permit:1", "the lock:redlatch:{the lock}:permit:2"}
		if keys := slices.Sorted(maps.Keys(w.Nodes[0].Keys())); !slices.Equal(keys, want) {
			w.Errorf("got the keys %q, want %q", keys, want)
		}
		w.Must(third.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantHolder([]*locktest.Waiter{small}, -1)
		w.Must(plain.Unlock(w.Context()))
		time.Sleep(250 * time.Millisecond)
		w.WantHolder([]*locktest.Waiter{small}, 0)
		w.Must(second.Unlock(w.Context()))
	})
}

func TestPermitsWithOtherOptions(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var events locktest.Recorder
		l := w.Locker.With(redlatch.WithPermits(2), redlatch.WithPrefix("app:"), redlatch.WithNoWait(), redlatch.WithMinHold(time.Minute),
			redlatch.WithRestartGuard(time.Minute), redlatch.WithHooks(events.Hook))
		for _, name := range []string{"job", "odd}name"} {
			seen := 0
			for range 2 {
				w.Must(l.Do(w.Context(), name, func(outer context.Context) error {
					w.WantErr(l.Do(outer, name, nothing), redlatch.ErrConfig)
					return w.Locker.Do(outer, "inner", func(ctx context.Context) error {
						seen += 1 + redlatch.Permit(ctx)
						return nil
					})
				}))
				synctest.Wait()
			}
			retained := slices.DeleteFunc(events.Take(), func(e redlatch.Event) bool { return e.Kind != redlatch.Retained })
			if seen != 3 || retained[0].Permit+retained[1].Permit != 1 || w.Nodes[0].Keys()["app:"+name] == "" {
				w.Errorf("%s: got the events %v and the keys %q, want the permits 0 and 1", name, retained, w.Nodes[0].Keys())
			}
			w.WantErr(l.Do(w.Context(), name, nothing), redlatch.ErrTaken)
		}
	})
}

func TestInvalidCallsSendNothing(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		ctx, two := w.Context(), redlatch.WithPermits(2)
		many := make([]string, 10_001)
		for i := range many {
			many[i] = fmt.Sprint(i)
		}
		for name, err := range map[string]error{
			"no permit":        w.Locker.Do(ctx, "a", nothing, redlatch.WithPermits(0)),
			"too many permits": w.Locker.Do(ctx, "a", nothing, redlatch.WithPermits(1025)),
			"permit by value":  w.Locker.Do(ctx, "a", nothing, two, redlatch.WithValue("v")),
			"Extend by value":  w.NewMutex(two, redlatch.WithValue("v")).Extend(ctx),
			"Unlock by value":  w.NewMutex(two, redlatch.WithValue("v")).Unlock(ctx),
			"permit, drop-in":  w.NewMutex(two, locktest.DropIn).Lock(ctx),
			"queue of permits": w.Locker.Do(ctx, "a:redlatch:{a}:permits", nothing),
			"no name":          w.Locker.DoAll(ctx, nil, nothing),
			"too many names":   w.Locker.DoAll(ctx, many, nothing),
			"no function":      w.Locker.DoAll(ctx, many[:2], nil),
			"reserved name":    w.Locker.DoAll(ctx, []string{"a", "{redlatch}:guard"}, nothing),
			"names, permits":   w.Locker.With(two).DoAll(ctx, many[:2], nothing),
			"names by value":   w.Locker.DoAll(ctx, many[:2], nothing, redlatch.WithValue("v")),
			"names, expiry":    w.Locker.DoAll(ctx, many[:2], nothing, redlatch.WithExpiry(0)),
		} {
			if !errors.Is(err, redlatch.ErrConfig) {
				w.Errorf("%s: got %v, want ErrConfig", name, err)
			}
		}
		if sent := w.TakeSent(0); len(sent) > 0 {
			w.Errorf("got the requests %v, want none", sent)
		}
		w.Must(w.Locker.Do(ctx, "a", nothing, redlatch.WithPermits(1024)))
		w.Must(w.Locker.DoAll(ctx, append(many[1:], "1"), nothing))
	})
}

func TestMutexHoldsOnePermit(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := w.Lock(redlatch.WithPermits(2))
		w.WantErr(m.Lock(w.Context()), redlatch.ErrConfig)
		w.Lock(redlatch.WithPermits(2))
		waiter := w.StartLock(w.NewMutex(redlatch.WithPermits(2)))
		w.WantErr(waiter.TryLock(w.Context()), redlatch.ErrConfig)
		w.Must(m.Unlock(w.Context()))
		<-waiter.Done
		w.Must(m.Lock(w.Context())) // after the other permits have expired
		w.LoseData(w.Nodes)
		w.WantErr(m.Extend(w.Context()), redlatch.ErrLost)
		w.Must(m.Lock(w.Context()))
	})
}

func TestPermitCanBeReleasedAsSoonAsItIsAcquired(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held := holdPermits(w, w.Locker, 2)
		m := w.NewMutex(redlatch.WithPermits(2))
		waiter := w.StartLock(m)
		time.Sleep(10 * time.Millisecond)
		w.Must(held[1].Release())
		released := false
		for i := 0; i < 10_000 && !released; i++ { // virtual time stands still during this loop, so it must end
			released = m.Unlock(w.Context()) == nil
			runtime.Gosched()
		}
		if <-waiter.Done; !released {
			w.Must(m.Unlock(w.Context()))
		}
		releaseAll(w, held)
		wantEmpty(w)
	})
}

// A server that has lost its data offers permits that are taken, and answers before the other servers.
func TestOffersOfAMinorityCauseFewTries(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held := holdPermits(w, w.NewProcess().Locker, 20, redlatch.WithExpiry(time.Hour))
		w.LoseData(w.Nodes[:1])
		w.Faulty[1].Delay(time.Millisecond, 0)
		w.Faulty[2].Delay(time.Millisecond, 0)
		for range 30 {
			w.StartLock(w.NewMutex(redlatch.WithPermits(20), redlatch.WithMaxWait(time.Minute)))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		w.TakeSent(1)
		time.Sleep(10 * time.Second)
		if sent := len(w.TakeSent(1)); sent > 300 {
			w.Errorf("got %d requests in 10 s, want at most 300", sent)
		}
		time.Sleep(time.Minute)
		releaseAll(w, held)
	})
}

// Other clients see the permit free before its holder has offered it. They must not take that holder for frozen.
func TestLongHoldLeavesNoLapsedOffer(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		held := holdPermits(w, w.NewProcess().Locker, 2)
		waiters := w.QueueGoroutines(w.Locker, 3, redlatch.WithPermits(2), redlatch.WithMaxWait(time.Minute))
		time.Sleep(10 * time.Millisecond)
		w.Must(held[1].Release())
		<-waiters[0].Done
		time.Sleep(1100 * time.Millisecond) // between two scans of the next client
		w.Faulty[0].Delay(0, 10*time.Millisecond)
		var unlocking sync.WaitGroup
		defer unlocking.Wait()
		unlocking.Go(func() { w.Must(waiters[0].Unlock(w.Context())) })
		for range 8 {
			time.Sleep(5 * time.Millisecond)
			w.WantErr(w.NewProcess().NewMutex(locktest.Name, redlatch.WithPermits(2)).TryLock(w.Context()), redlatch.ErrTaken)
		}
		time.Sleep(10 * time.Millisecond)
		w.WantHolder(waiters[1:], 0)
		releaseAll(w, held)
	})
}
