package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

const (
	halfPeriod  = 5 * time.Minute
	longestPoll = 2500 * time.Millisecond
)

var errJob = errors.New("the job has failed")

// A tick is a job that several replicas start with Once. It fails the test if runs overlap, or if a call returns nil too early.
type tick struct {
	*locktest.World
	work     time.Duration
	duration time.Duration                               // of Once
	first    func(ctx context.Context, r *replica) error // takes the place of the first run, unless it is nil
	calls    sync.WaitGroup

	mu                                    sync.Mutex
	running, started, succeeded, failures int // guarded by mu
}

type replica struct {
	*locktest.Process
	stop   context.CancelFunc
	events locktest.Recorder
	err    error // the result of Once
}

func newTick(w *locktest.World) *tick {
	return &tick{World: w, work: 20 * time.Second, duration: halfPeriod}
}

// call starts Once in a new process.
func (k *tick) call(options ...redlatch.Option) *replica { return k.callIn(k.NewProcess(), options...) }

func (k *tick) callIn(p *locktest.Process, options ...redlatch.Option) *replica {
	ctx, stop := context.WithCancel(k.Context())
	r := &replica{Process: p, stop: stop}
	k.calls.Go(func() {
		var ran, called bool
		ran, r.err = p.With(redlatch.WithHooks(r.events.Hook)).Once(ctx, locktest.Name, k.duration, func(ctx context.Context) error {
			called = true
			return k.run(ctx, r)
		}, options...)
		k.mu.Lock()
		defer k.mu.Unlock()
		if r.err != nil {
			k.failures++
		}
		if ran != called || r.err == nil && k.succeeded == 0 {
			k.Errorf("got %t and %v after %d successes; the job was called: %t", ran, r.err, k.succeeded, called)
		}
	})
	return r
}

func (k *tick) add(count *int, n int) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	*count += n
	return *count
}

func (k *tick) run(ctx context.Context, r *replica) error {
	if k.add(&k.running, 1) > 1 {
		k.Error("two runs overlap")
	}
	defer k.add(&k.running, -1)
	if k.add(&k.started, 1) == 1 && k.first != nil {
		time.Sleep(3 * time.Second)
		return k.first(ctx, r)
	}
	time.Sleep(k.work)
	k.add(&k.succeeded, 1)
	return nil
}

// want waits for all calls, and checks the totals.
func (k *tick) want(started, succeeded, failures int) {
	k.Helper()
	k.calls.Wait()
	if k.started != started || k.succeeded != succeeded || k.failures != failures {
		k.Errorf("got %d runs, %d successes and %d errors, want %d, %d and %d", k.started, k.succeeded, k.failures, started, succeeded, failures)
	}
}

// onEachDeployment runs f on one server, and on three servers of which one can have a fault in each process.
func onEachDeployment(t *testing.T, f func(k *tick, process func() *locktest.Process)) {
	faults := map[string]func(p *locktest.Process){
		"healthy": func(*locktest.Process) {},
		"dead":    func(p *locktest.Process) { p.Links[2].Refuse(locktest.ErrDown) },
		"hung":    func(p *locktest.Process) { p.Links[2].Hang() },
		"distant": func(p *locktest.Process) { p.Links[2].Delay(150*time.Millisecond, 150*time.Millisecond) },
	}
	t.Run("one", func(t *testing.T) { locktest.Run(t, 1, func(w *locktest.World) { f(newTick(w), w.NewProcess) }) })
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				f(newTick(w), func() *locktest.Process {
					p := w.NewProcess()
					fault(p)
					return p
				})
			})
		})
	}
}

func TestJobFinishesOnce(t *testing.T) {
	for _, work := range []time.Duration{0, 20 * time.Second, 2 * halfPeriod} {
		t.Run(fmt.Sprint(work), func(t *testing.T) {
			onEachDeployment(t, func(k *tick, process func() *locktest.Process) {
				k.work = work
				for range 8 {
					k.callIn(process(), redlatch.WithOwner(strings.Repeat("long name ", 100)))
				}
				k.WantWithin(work+2*longestPoll, func() { k.want(1, 1, 0) })
			})
		})
	}
}

func TestStandbyFinishesAnInterruptedJob(t *testing.T) {
	for name, first := range map[string]func(ctx context.Context, k *tick, r *replica) error{
		"fails":   func(context.Context, *tick, *replica) error { return errJob },
		"stopped": func(ctx context.Context, _ *tick, r *replica) error { r.stop(); return ctx.Err() },
		"quits":   func(_ context.Context, _ *tick, r *replica) error { r.stop(); return nil },
		"killed":  func(_ context.Context, _ *tick, r *replica) error { r.Crash(); return errJob },
		"evicted": func(ctx context.Context, k *tick, _ *replica) error {
			k.Evict(k.All()...)
			<-ctx.Done()
			time.Sleep(4 * time.Second) // a standby acquires the lock meanwhile
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEachDeployment(t, func(k *tick, process func() *locktest.Process) {
				k.first = func(ctx context.Context, r *replica) error { return first(ctx, k, r) }
				for range 3 {
					k.callIn(process())
				}
				k.want(2, 1, 1)
			})
		})
	}
}

// Two other standbys have split the vote, and wait for the third node.
func TestSplitVoteDelaysNoJob(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		const split = 400 * time.Millisecond
		for i, value := range []string{"first", "second"} {
			_, err := w.Nodes[i].Ask(w.Context(), protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: value, Expiry: split})
			w.Must(err)
		}
		k := newTick(w)
		k.work = 0
		k.call()
		w.WantWithin(2*split, func() { k.want(1, 1, 0) })
	})
}

func TestStrayKeyHidesNoHolder(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(2)
		k := newTick(w)
		k.first = func(ctx context.Context, _ *replica) error {
			w.Evict(0, 1)
			time.Sleep(5 * time.Second)
			return errJob
		}
		k.call()
		time.Sleep(time.Second)
		k.call()
		k.want(2, 1, 1)
	})
}

// The standby cannot reach the holder's second key, so the nodes never show it a winner.
func TestLastingSplitHidesNoHolder(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(2)
		k := newTick(w)
		k.first = func(context.Context, *replica) error {
			w.Evict(k.All()...)
			time.Sleep(5 * time.Second)
			return errJob
		}
		k.call()
		time.Sleep(time.Second)
		standby := w.NewProcess()
		standby.Links[1].Refuse(locktest.ErrDown)
		k.callIn(standby)
		k.want(2, 1, 1)
	})
}

func TestStandbyThatLosesTheLockDuringItsDelayStaysOn(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		k := newTick(w)
		k.first = func(context.Context, *replica) error {
			time.AfterFunc(4*time.Second, func() { w.Evict(0) })
			return errJob
		}
		k.call()
		k.call()
		k.want(2, 1, 1)
	})
}

func TestDurationOfOnceCountsFromTheCall(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		k := newTick(w)
		k.first = func(context.Context, *replica) error { time.Sleep(4 * time.Minute); return errJob }
		k.call()
		k.call()
		time.Sleep(halfPeriod - time.Second)
		k.call()
		w.WantDuration(0, func() { k.want(2, 1, 1) })
		time.Sleep(2 * time.Second)
		k.call()
		k.want(3, 2, 1)
	})
}

func TestShortestDurationOfOnce(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		k := newTick(w)
		k.duration = time.Second
		for range 8 {
			k.call()
		}
		k.want(1, 1, 0)
		time.Sleep(time.Second)
		w.WantNoKeys()
	})
}

// The key is retained for less time than the pause lasts.
func TestStandbyReadsTheKeyDuringAPause(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		k := newTick(w)
		k.duration = 2 * time.Second
		k.call()
		time.Sleep(time.Second)
		standby := redlatch.New(pausing{w.Nodes[0], time.Now().Add(time.Minute)})
		k.callIn(&locktest.Process{Locker: standby})
		k.want(1, 1, 0)
	})
}

// A pausing node grants no lock until the given time.
type pausing struct {
	protocol.Reader
	until time.Time
}

func (n pausing) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if left := time.Until(n.until); left > 0 && req.Op == protocol.Acquire {
		return protocol.Answer{}, protocol.Quarantined(left)
	}
	return n.Reader.Ask(ctx, req)
}

func TestRetainedKeyCountsOnlyIfItLeavesNoQuorum(t *testing.T) {
	for dead, runs := range map[bool]int{true: 1, false: 2} {
		locktest.Run(t, 3, func(w *locktest.World) {
			k := newTick(w)
			k.call()
			k.want(1, 1, 0)
			w.Evict(1, 2)
			late := w.NewProcess()
			if dead {
				late.Links[2].Refuse(locktest.ErrDown)
			}
			k.callIn(late)
			k.want(runs, runs, 0)
		})
	}
}

func TestStandbyGivesUp(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		k := newTick(w)
		k.call()
		time.Sleep(time.Second)
		impatient, hasty, stopped, closed := k.call(redlatch.WithMaxWait(5*time.Second)), k.call(redlatch.WithNoWait()), k.call(), k.call()
		patient := k.callIn(&locktest.Process{Locker: w.Locker.With(redlatch.WithNoWait())})
		time.Sleep(10 * time.Second)
		stopped.stop()
		w.WantDuration(0, func() { w.Must(closed.Close(w.Context())) })
		k.want(1, 1, 4)
		w.WantErr(impatient.err, redlatch.ErrTaken)
		w.WantErr(hasty.err, redlatch.ErrTaken)
		w.WantErr(stopped.err, redlatch.ErrTaken, context.Canceled)
		w.WantErr(closed.err, redlatch.ErrClosed)
		w.Must(patient.err)
	})
}

func TestStandbyOutlastsAnOutage(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		k := newTick(w)
		w.Faulty[0].Refuse(locktest.ErrDown)
		p := &locktest.Process{Locker: w.Locker}
		impatient := k.callIn(p, redlatch.WithMaxWait(time.Second))
		k.callIn(p)
		time.Sleep(time.Minute)
		w.Faulty[0].Refuse(nil)
		k.want(1, 1, 1)
		w.WantErr(impatient.err, redlatch.ErrNoQuorum)
	})
}

func TestCloseWaitsForTheJob(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		k := newTick(w)
		holder := k.call()
		time.Sleep(time.Second)
		w.Must(holder.Close(w.Context()))
		w.WantDuration(0, func() { k.want(1, 1, 0) })
	})
}

func TestEventsOfStandbys(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		k := newTick(w)
		k.first = func(context.Context, *replica) error { return errJob }
		k.call()
		time.Sleep(time.Second)
		standbys := []*replica{k.call(), k.call()}
		k.want(2, 1, 1)
		var got []string
		for _, r := range standbys {
			for _, e := range r.events.Take() {
				if e.Waited || e.Kind == redlatch.Acquired && e.Took > 0 {
					w.Errorf("got %s, want no sign of contention", locktest.Describe(e))
				}
				if e.Kind != redlatch.Extended {
					got = append(got, e.Kind.String())
				}
			}
		}
		slices.Sort(got)
		if want := []string{"acquired", "delaying", "retained", "skipped"}; !slices.Equal(got, want) {
			w.Errorf("got the events %v, want %v", got, want)
		}
	})
}

func TestOnceRefuses(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		wantRefusal := func(ran bool, err error) {
			w.Helper()
			w.WantErr(err, redlatch.ErrConfig)
			if sent := w.TakeSent(0); ran || len(sent) > 0 {
				w.Errorf("got ran = %t and the requests %v", ran, sent)
			}
		}
		for _, option := range []redlatch.Option{redlatch.WithPermits(2), redlatch.WithShared(), redlatch.WithValue("v"), nil} {
			wantRefusal(w.Locker.Once(w.Context(), locktest.Name, time.Minute, noWork, option))
		}
		for _, d := range []time.Duration{-1, 0, time.Second - 1} {
			wantRefusal(w.Locker.Once(w.Context(), locktest.Name, d, noWork))
		}
		wantRefusal(w.Locker.Once(w.Context(), locktest.Name, time.Minute, nil))
		wantRefusal(cartLocker(protocol.NoExpiry).Once(w.Context(), cartKey, time.Minute, noWork))
	})
}
