package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// These tests play several ticks of one job, with the settings of the guide.

const period = 10 * time.Second

// A schedule is a job that replicas call at each tick.
type schedule struct {
	*locktest.World
	replicas []*locktest.Process
	skew     time.Duration // between the calls of two replicas
	options  []redlatch.Option
}

// play makes the calls of the ticks, and returns when each run has begun. No call may fail.
func (s schedule) play(ticks int, work time.Duration) (starts []time.Duration) {
	var calls sync.WaitGroup
	var mu sync.Mutex
	first := time.Now()
	job := func(context.Context) error {
		mu.Lock()
		starts = append(starts, time.Since(first))
		mu.Unlock()
		time.Sleep(work)
		return nil
	}
	options := append([]redlatch.Option{redlatch.WithMaxWait(max(period, 2*work-period))}, s.options...)
	for tick := range ticks {
		for i, p := range s.replicas {
			calls.Go(func() {
				time.Sleep(time.Duration(tick)*period + time.Duration(i)*s.skew)
				if _, err := p.Once(s.Context(), locktest.Name, period/2, job, options...); err != nil {
					s.Errorf("tick %d, replica %d: %v", tick, i, err)
				}
			})
		}
	}
	calls.Wait()
	return starts
}

// wantStarts checks that the runs have begun within a second of the given ticks.
func (s schedule) wantStarts(starts []time.Duration, ticks ...int) {
	s.Helper()
	right := len(starts) == len(ticks)
	for i := 0; right && i < len(ticks); i++ {
		late := starts[i] - time.Duration(ticks[i])*period
		right = 0 <= late && late < time.Second
	}
	if !right {
		s.Errorf("got runs at %v, want one at each of the ticks %v", starts, ticks)
	}
}

func TestEachTickRunsItsJob(t *testing.T) {
	const ms = time.Millisecond
	for _, work := range []time.Duration{0, 3000 * ms, 5000 * ms, 6000 * ms, 8500 * ms} {
		t.Run(fmt.Sprint(work), func(t *testing.T) {
			onEachDeployment(t, func(k *tick, process func() *locktest.Process) {
				s := schedule{World: k.World, replicas: []*locktest.Process{process(), process(), process()}, skew: 400 * ms}
				s.wantStarts(s.play(4, work), 0, 1, 2, 3)
			})
		})
	}
}

// The standbys of each run miss its retained key. Their last poll coincides with the next tick.
func TestJobThatEndsJustBeforeTheNextTick(t *testing.T) {
	for name, option := range map[string]redlatch.Option{"plain": redlatch.WithPrefix(""), "fenced": redlatch.WithFence(), "guarded": redlatch.WithRestartGuard(time.Minute)} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				s := schedule{World: w, options: []redlatch.Option{option, redlatch.WithMaxWait(period + 3*time.Millisecond)}}
				for range 3 {
					p := w.NewProcess()
					p.Links[0].Delay(time.Millisecond, time.Millisecond)
					s.replicas = append(s.replicas, p)
				}
				s.wantStarts(s.play(5, period-50*time.Millisecond), 0, 1, 2, 3, 4)
			})
		})
	}
}

// The keys of the holder are no quorum for a standby that already knows the new servers.
func TestStandbyOfAHolderWithTheOldServers(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		all := []pool.Pool{w.Nodes[0], w.Nodes[1], w.Nodes[2]}
		holder, standby := redlatch.New(all[0]), redlatch.NewJoint(all[:1], all)
		defer holder.Close(w.Context())
		defer standby.Close(w.Context())
		job := func(context.Context) error {
			time.Sleep(period)
			return nil
		}

		var ticks sync.WaitGroup
		defer ticks.Wait()
		ticks.Go(func() {
			for range 2 {
				_, err := holder.Once(w.Context(), locktest.Name, period/2, job)
				w.Must(err)
				time.Sleep(2 * time.Millisecond)
			}
		})
		time.Sleep(time.Second)
		if ran, err := standby.Once(w.Context(), locktest.Name, period/2, job, redlatch.WithMaxWait(period+2*time.Second)); ran || err != nil {
			w.Errorf("got %v, %v, want the success of the first tick", ran, err)
		}
	})
}

func TestTickDuringAJobRunsNone(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		s := schedule{World: w, replicas: []*locktest.Process{w.NewProcess(), w.NewProcess()}, skew: time.Millisecond}
		s.options = []redlatch.Option{redlatch.WithMaxWait(2 * period)}
		s.wantStarts(s.play(6, 17*time.Second), 0, 2, 4)
	})
}

func TestSuccessCoversOnlyItsDurationAndItsJob(t *testing.T) {
	const duration, margin = 20 * time.Second, 2 * time.Millisecond
	for work, covered := range map[time.Duration]time.Duration{time.Second: duration, 15 * time.Second: duration, time.Minute: time.Minute} {
		for at, runs := range map[time.Duration]int{covered - margin: 1, covered + margin: 2} {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				k := newTick(w)
				k.work, k.duration = work, duration
				k.call()
				time.Sleep(at)
				k.call()
				k.want(runs, runs, 0)
			})
		}
	}
}

func TestSingleTryRunsANewTickAfterATakeover(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		k := newTick(w)
		k.work, k.duration = time.Second, period
		k.first = func(context.Context, *replica) error { return errJob }
		k.call()
		k.call()
		k.want(2, 1, 1)
		time.Sleep(time.Millisecond)
		k.call(redlatch.WithNoWait())
		w.WantDuration(k.work, func() { k.want(3, 2, 1) })
	})
}

// The first poll of the call takes so long that the key is in its tail by then.
func TestSlowPollRepeatsNoJob(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		k := newTick(w)
		k.work, k.duration = 3*time.Second, 4*time.Second
		k.call()
		k.want(1, 1, 0)
		slow := w.NewProcess()
		slow.Links[0].Delay(1500*time.Millisecond, 0)
		k.callIn(slow)
		k.want(1, 1, 0)
	})
}

// A single try waits for the hung node after the other two have answered.
func TestHungNodeSwallowsNoTick(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		k := newTick(w)
		k.work, k.duration = period, period/2
		k.call()
		k.want(1, 1, 0)
		time.Sleep(2 * time.Millisecond)
		p := w.NewProcess()
		p.Links[2].Hang()
		k.callIn(p, redlatch.WithNoWait())
		k.want(2, 2, 0)
	})
}

func TestNewTickObeysTheRestartGuard(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.LoseData(w.Nodes)
		k := newTick(w)
		k.work, k.duration = period, period/2
		k.call(locktest.NoPause)
		k.want(1, 1, 0)
		time.Sleep(time.Second)
		guarded := k.call(redlatch.WithRestartGuard(time.Minute), redlatch.WithNoWait())
		k.want(1, 1, 1)
		w.WantErr(guarded.err, redlatch.ErrNoQuorum)
		w.WantNoKeys()
	})
}

// A tersePool refuses a lock without telling its time to live, like the pools of redsync. For some time, its reads fail.
type tersePool struct {
	protocol.Reader
	node      pool.Pool
	readError error
	recovers  time.Time
}

func (p tersePool) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	a, err := p.node.Ask(ctx, req)
	if req.Op == protocol.Acquire && a.State == protocol.Other {
		a.TTL = 0
	}
	return a, err
}

func (p tersePool) Read(ctx context.Context, req protocol.Request) (protocol.Entry, error) {
	if time.Now().Before(p.recovers) {
		return protocol.Entry{}, p.readError
	}
	return p.Reader.Read(ctx, req)
}

func TestTickThatCannotReadTheRetainedKey(t *testing.T) {
	const noPTTL = "NOPERM User web has no permissions to run the 'pttl' command"
	for _, c := range []struct {
		readError error
		work      time.Duration // of the run before
		outage    time.Duration
		wantRun   bool
	}{
		{pool.ErrClosed, period, time.Second, true},
		{&pool.ServerError{Message: "LOADING Redis is loading the dataset in memory"}, period, time.Second, true},
		{errors.New("circuit open: NOPERM User web has no permissions to run the 'keys' command"), period, time.Second, true},
		{pool.ErrClosed, 0, time.Second, false},
		{&pool.ServerError{Message: noPTTL}, 0, time.Hour, false},
		{errors.New("hook: " + noPTTL), 0, time.Hour, false},
	} {
		t.Run(fmt.Sprint(c.readError, " after ", c.work), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				schedule{World: w, replicas: []*locktest.Process{w.NewProcess()}}.play(1, c.work)
				time.Sleep(time.Second)

				l := redlatch.New(tersePool{Reader: w.Faulty[0], node: w.Nodes[0], readError: c.readError, recovers: time.Now().Add(c.outage)})
				defer l.Close(w.Context())
				w.WantWithin(2*time.Second, func() {
					if ran, err := l.Once(w.Context(), locktest.Name, period/2, noWork); ran != c.wantRun || err != nil {
						w.Errorf("got %v, %v, want %v, nil", ran, err, c.wantRun)
					}
				})
			})
		})
	}
}

// A failover brings back the key of a holder that has finished, until that holder repeats its retention. The call that sees this
// key belongs to the next tick, whose first run fails.
func TestTickStandsByAfterALostRetention(t *testing.T) {
	for _, seenFor := range []time.Duration{10 * time.Millisecond, time.Second, 3 * time.Second} {
		t.Run(fmt.Sprint(seenFor), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				values := owner.NewSource("web")
				held := values.Next()
				tailEnds := time.Now().Add(period / 2)
				send := func(req protocol.Request) {
					req.Name = locktest.Name
					req.Value = held
					_, err := w.Nodes[0].Ask(w.Context(), req)
					w.Must(err)
				}
				send(protocol.Request{Op: protocol.Acquire, Expiry: period / 2})
				time.Sleep(10 * time.Millisecond)

				var standby sync.WaitGroup
				defer standby.Wait()
				standby.Go(func() {
					if ran, err := w.NewProcess().Once(w.Context(), locktest.Name, period/2, noWork); !ran || err != nil {
						w.Errorf("got %v, %v, want a run", ran, err)
					}
				})
				time.Sleep(seenFor)

				send(protocol.Request{Op: protocol.Release, RetainAs: values.Retained(held, period/2), RetainUntil: tailEnds})
				_, err := w.NewProcess().Once(w.Context(), locktest.Name, period/2, func(context.Context) error {
					time.Sleep(2 * time.Second)
					return io.ErrUnexpectedEOF
				})
				w.WantErr(err, io.ErrUnexpectedEOF)
			})
		})
	}
}
