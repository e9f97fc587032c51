package behavior_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// These tests play keys that last long without renewals, while their server restarts or fills up.

// restored is the time in which a client sets its retained keys again.
const restored = time.Second + time.Millisecond

// finishJob calls Once in p for a job that succeeds at once.
func finishJob(w *locktest.World, p *locktest.Process, name string, options ...redlatch.Option) (ran bool) {
	w.Helper()
	ran, err := p.Once(w.Context(), name, halfPeriod, noWork, options...)
	w.Must(err)
	return ran
}

// wantFinished checks whether a new process without any pause skips the job.
func wantFinished(w *locktest.World, name string, want bool) {
	w.Helper()
	if ran := finishJob(w, w.NewProcess(), name, locktest.NoPause); ran == want {
		w.Errorf("%s: got ran = %t, want %t", name, ran, !want)
	}
}

func TestFinishedJobOutlastsRestarts(t *testing.T) {
	for _, survivor := range []string{"runner", "skipper"} {
		for name, option := range map[string]redlatch.Option{"default": redlatch.WithPrefix(""), "start delay": redlatch.WithStartDelay(locktest.Expiry)} {
			t.Run(survivor+"/"+name, func(t *testing.T) {
				locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
					tick, runner := time.Now(), w.NewProcess()
					finishJob(w, runner, locktest.Name, option)
					if survivor == "skipper" {
						finishJob(w, w.NewProcess(), locktest.Name, option)
						w.Shutdown(runner)
					}
					for range 2 {
						time.Sleep(time.Minute)
						w.LoseData(w.Nodes)
						time.Sleep(restored)
						wantFinished(w, locktest.Name, true)
					}
					time.Sleep(time.Until(tick.Add(halfPeriod - time.Millisecond)))
					wantFinished(w, locktest.Name, true)
					time.Sleep(2 * time.Millisecond)
					w.WantNoKeys()
				})
			})
		}
	}
}

// With a restart guard, no acquire tells who the master is, and the job ends before the first heartbeat.
func TestGuardedJobOutlastsARestartJustAfterIt(t *testing.T) {
	const period = 20 * time.Second
	guard := redlatch.WithRestartGuard(period)
	for _, survivor := range []string{"runner", "skipper"} {
		t.Run(survivor, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				runner := w.NewProcess()
				finishJob(w, runner, locktest.Name, guard)
				if survivor == "skipper" {
					finishJob(w, w.NewProcess(), locktest.Name, guard)
					w.Shutdown(runner)
				}
				time.Sleep(10 * time.Millisecond)
				w.LoseData(w.Nodes)
				time.Sleep(2 * period)
				wantFinished(w, locktest.Name, true)
			})
		})
	}
}

// Beside a dead server, a replica skips the job before the retention has reached the second server.
func TestSkipperRemembersARetentionThatIsOnItsWay(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		const guardPeriod = 20 * time.Second
		values := owner.NewSource("web")
		held := values.Next()
		acquire := protocol.Request{Op: protocol.Acquire, Expiry: locktest.Expiry}
		retain := protocol.Request{Op: protocol.Release, RetainAs: values.Retained(held, 0), RetainUntil: time.Now().Add(halfPeriod)}
		send := func(node int, req protocol.Request) {
			req.Name = locktest.Name
			req.Value = held
			_, err := w.Nodes[node].Ask(w.Context(), req)
			w.Must(err)
		}
		send(0, acquire)
		send(1, acquire)
		send(0, retain)

		skipper := w.NewProcess()
		skipper.Links[2].Refuse(locktest.ErrDown)
		finishJob(w, skipper, locktest.Name, redlatch.WithRestartGuard(guardPeriod))
		time.Sleep(10 * time.Millisecond)
		send(1, retain)

		time.Sleep(2 * restored)
		w.LoseData(w.Nodes)
		time.Sleep(2 * guardPeriod)
		wantFinished(w, locktest.Name, true)
	})
}

func TestMinHoldOutlastsARestart(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		w.Must(w.Locker.Do(w.Context(), locktest.Name, noWork, redlatch.WithMinHold(time.Minute)))
		w.LoseData(w.Nodes)
		time.Sleep(restored)
		w.WantErr(hurry(w), redlatch.ErrTaken)
	})
}

func TestForgottenJobIsNotSetAgain(t *testing.T) {
	for name, forget := range map[string]func(*locktest.World, *locktest.Process){
		"deleted": func(w *locktest.World, _ *locktest.Process) { w.Evict(w.All()...); time.Sleep(restored) },
		"closed":  func(w *locktest.World, p *locktest.Process) { w.Shutdown(p) },
		"ended":   func(*locktest.World, *locktest.Process) { time.Sleep(halfPeriod) },
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				p := w.NewProcess()
				finishJob(w, p, locktest.Name)
				forget(w, p)
				w.LoseData(w.Nodes)
				p.Links[0].ClearRequests()
				time.Sleep(time.Minute)
				w.WantNoKeys()
				if sent := p.Links[0].Requests(); len(sent) > 0 {
					w.Errorf("got %d requests, want none", len(sent))
				}
			})
		})
	}
}

// The client cannot tell the third server that the job has finished, and the other two then drop the key.
func TestDeletedJobDoesNotReturnWithADeadServer(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		p := w.NewProcess()
		p.Links[2].Refuse(locktest.ErrDown)
		finishJob(w, p, locktest.Name)
		w.Evict(0, 1)
		time.Sleep(restored)
		p.Links[2].Refuse(nil)
		time.Sleep(time.Minute)
		w.WantNoKeys()
	})
}

func TestClientRemembersItsLatestThousandJobs(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := w.NewProcess()
		for i := range 1010 {
			finishJob(w, p, fmt.Sprint("job:", i))
		}
		for i := range 1010 { // neither repeated calls nor other locks displace a job
			finishJob(w, p, "job:1009")
			w.Must(p.Do(w.Context(), fmt.Sprint("other:", i), noWork, redlatch.WithMinHold(time.Hour)))
		}
		p.Links[0].ClearRequests()
		time.Sleep(10*time.Second + time.Millisecond)
		if sent := len(p.Links[0].Requests()); sent != 10 {
			w.Errorf("got %d requests in 10 s, want 10", sent)
		}

		w.LoseData(w.Nodes)
		time.Sleep(restored)
		wantFinished(w, "job:9", false)
		wantFinished(w, "job:10", true)
		wantFinished(w, "job:1009", true)
	})
}

func TestEndedTicksDisplaceNoJob(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := w.NewProcess()
		for i := range 100 {
			finishJob(w, p, fmt.Sprint("daily:", i))
		}
		for range 10 {
			for i := range 300 {
				_, err := p.Once(w.Context(), fmt.Sprint("frequent:", i), period/2, noWork)
				w.Must(err)
			}
			time.Sleep(period)
		}
		w.LoseData(w.Nodes)
		time.Sleep(restored)
		wantFinished(w, "daily:0", true)
	})
}

func TestRetainedKeysDoNotDelayTheHeartbeat(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		p := w.NewProcess()
		for i := range 100 {
			finishJob(w, p, fmt.Sprint("job:", i))
		}
		err := p.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
			w.Evict(0)
			time.Sleep(defended)
			w.WantEnded(ctx, redlatch.ErrLost)
			return nil
		})
		w.WantErr(err, redlatch.ErrLost)
	})
}

func TestRetentionOutlastsAnOutage(t *testing.T) {
	for _, outage := range []time.Duration{3 * time.Second, 2 * time.Minute} {
		for _, restarts := range []bool{false, true} {
			for name, option := range map[string]redlatch.Option{"default": redlatch.WithPrefix(""), "no protection": locktest.NoPause} {
				t.Run(fmt.Sprint(outage, "/", restarts, "/", name), func(t *testing.T) {
					locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
						p := w.NewProcess()
						_, err := p.Once(w.Context(), locktest.Name, halfPeriod, func(context.Context) error { p.Crash(); return nil }, option)
						w.WantErr(err, redlatch.ErrNotRetained)
						time.Sleep(outage)
						if restarts {
							w.LoseData(w.Nodes)
						}
						for _, link := range p.Links {
							link.Refuse(nil)
						}
						time.Sleep(restored)
						wantFinished(w, locktest.Name, true)
					})
				})
			}
		}
	}
}

// The server keeps running, so no pause holds the standbys back. The lock expires during the outage.
func TestStandbysWaitForARetentionAfterAnOutage(t *testing.T) {
	for outage := 12 * time.Second; outage < 15*time.Second; outage += 300 * time.Millisecond {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			k := newTick(w)
			k.work = 5 * time.Second
			replicas := []*replica{k.call(), k.call(), k.call()}
			refuse := func(err error) {
				for _, r := range replicas {
					for _, link := range r.Links {
						link.Refuse(err)
					}
				}
			}
			time.Sleep(k.work - time.Second)
			refuse(locktest.ErrDown)
			time.Sleep(outage)
			refuse(nil)
			k.want(1, 1, 1)
		})
	}
}

func TestJobThatEndsJustAfterARestartIsFinished(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		_, err := w.Locker.Once(w.Context(), locktest.Name, halfPeriod, func(context.Context) error { w.LoseData(w.Nodes); return nil })
		w.WantErr(err, redlatch.ErrNotRetained, redlatch.ErrLost)
		time.Sleep(time.Millisecond)
		wantFinished(w, locktest.Name, true)
	})
}

// The promoted replica still has the value of the holder.
func TestRetentionThatAFailoverHasLostIsRepeated(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var value string
		_, err := w.Locker.Once(w.Context(), locktest.Name, halfPeriod, func(ctx context.Context) error {
			value = redlatch.FromContext(ctx).Value()
			return nil
		})
		w.Must(err)
		w.LoseData(w.Nodes)
		_, err = w.Nodes[0].Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: value, Expiry: locktest.Expiry})
		w.Must(err)
		w.WantWithin(2*time.Second, func() { wantFinished(w, locktest.Name, true) })
	})
}

// A cache records which keys are read, and can claim to be nearly full.
type cache struct {
	locktest.BoundedFunc
	full atomic.Bool

	mu   sync.Mutex
	read map[string]bool // guarded by mu
}

func newCache(w *locktest.World, node int) *cache {
	c := &cache{read: make(map[string]bool)}
	c.BoundedFunc = func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
		c.mu.Lock()
		c.read[req.Name] = true
		c.mu.Unlock()
		a, err := w.Nodes[node].Ask(ctx, req)
		a.NearlyFull = req.Identifies && req.CheckMemory && c.full.Load()
		return a, err
	}
	return c
}

// readsIn returns the names that are read in the given time.
func (c *cache) readsIn(d time.Duration) (names []string) {
	c.mu.Lock()
	clear(c.read)
	c.mu.Unlock()
	time.Sleep(d)
	c.mu.Lock()
	defer c.mu.Unlock()
	for name := range c.read {
		names = append(names, name)
	}
	return names
}

func TestNearlyFullServerSeesEachDormantKeyInUse(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		const each, few = 20, 3 * time.Second
		pools := w.Pools(w.All()...)
		c := newCache(w, 0)
		pools[0] = c
		p := &locktest.Process{Locker: redlatch.New(pools...)}
		long := redlatch.WithExpiry(10 * time.Minute)
		released := p.NewMutex("released", long)
		w.Must(released.Lock(w.Context()))
		for i := range each {
			finishJob(w, p, fmt.Sprint("job:", i))
			w.Must(p.Do(w.Context(), fmt.Sprint("hold:", i), noWork, redlatch.WithMinHold(time.Hour)))
			w.Must(p.NewMutex(fmt.Sprint("long:", i), long).Lock(w.Context()))
			held, err := p.Hold(w.Context(), fmt.Sprint("detached:", i), long)
			w.Must(err)
			_, err = held.Detach()
			w.Must(err)
		}
		w.Must(released.Unlock(w.Context()))
		time.Sleep(restored) // a node that has answered after the quorum is asked once for each key

		if read := c.readsIn(few); len(read) > 3 {
			w.Errorf("with room: got reads of %v, want one a second", read)
		}
		c.full.Store(true)
		for range 5 {
			if read := c.readsIn(few); len(read) != 4*each || slices.Contains(read, "released") {
				w.Errorf("got reads of %d keys, want %d: %v", len(read), 4*each, read)
			}
		}
	})
}
