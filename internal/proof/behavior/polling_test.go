package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

const (
	pollInterval  = 3 * time.Second
	shortestPause = pollInterval / 3
	longestPause  = 5 * pollInterval / 3
)

var polling = redlatch.WithPolling(pollInterval)

// A pollLog is a pool that records the tries for the lock locktest.Name. It reports a subscription or a wait queue as an error.
type pollLog struct {
	w    *locktest.World
	node pool.Pool

	mu       sync.Mutex
	times    []time.Time // guarded by mu
	scripted int         // how many tries have needed a script; guarded by mu
}

// logPolls returns a new Locker for the nodes of w, and the log of its first node.
func logPolls(w *locktest.World) (*redlatch.Locker, *pollLog) {
	var pools []pool.Pool
	for _, node := range w.Nodes {
		pools = append(pools, &pollLog{w: w, node: node})
	}
	return redlatch.New(pools...), pools[0].(*pollLog)
}

func (p *pollLog) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if req.Wait {
		p.w.Errorf("the call has joined the wait queue of %q", req.Name)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if req.Op == protocol.Acquire && req.Name == locktest.Name {
		p.times = append(p.times, time.Now())
		if req.Explain {
			p.scripted++
		}
	}
	return p.node.Ask(ctx, req)
}

func (p *pollLog) Listen(context.Context, string, func(), func(string)) error {
	p.w.Error("the call has subscribed")
	return protocol.ErrNoNotifications
}

// pauses returns the times between the tries, without the immediate try that follows a miss in DoAll.
func (p *pollLog) pauses() (all []time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, at := range p.times[1:] {
		if pause := at.Sub(p.times[i]); i > 0 || pause > 0 {
			all = append(all, pause)
		}
	}
	return all
}

// waitingCalls returns each call that waits for a plain lock without a limit.
func waitingCalls() map[string]starter {
	calls := map[string]starter{"Mutex.Lock": func(ctx context.Context, l *redlatch.Locker, work func(context.Context) error) error {
		m := l.NewMutex(locktest.Name)
		if err := m.Lock(ctx); err != nil {
			return err
		}
		return errors.Join(work(ctx), m.Unlock(ctx))
	}}
	for _, name := range []string{"Do", "DoAll", "Hold", "HoldAll", "Lead"} {
		calls[name] = starters[name]
	}
	return calls
}

func TestPollingPausesAndAcquires(t *testing.T) {
	for name, call := range waitingCalls() {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				const taken = 300 * pollInterval
				w.Take(w.All()...)
				time.AfterFunc(taken, w.Free)
				locker, log := logPolls(w)
				start := time.Now()
				w.Must(call(w.Context(), locker.With(polling), func(context.Context) error {
					if waited := time.Since(start); waited < taken || waited > taken+longestPause {
						w.Errorf("the call has waited for %v, want %v and at most one pause", waited, taken)
					}
					return nil
				}))
				pauses := log.pauses()
				if least := slices.Min(pauses); least < shortestPause || least > pollInterval/2 {
					w.Errorf("the shortest pause is %v, want about %v", least, shortestPause)
				}
				if most := slices.Max(pauses); most > longestPause || most < 3*pollInterval/2 {
					w.Errorf("the longest pause is %v, want about %v", most, longestPause)
				}
				w.WantNoKeys()
				w.WantNoQueues()
			})
		})
	}
}

// Only the last try costs more than one command, so that the error can name the holder.
func TestPollingEndsAtTheMaximumWait(t *testing.T) {
	for _, maxWait := range []time.Duration{shortestPause / 2, 10 * pollInterval} {
		t.Run(maxWait.String(), func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				w.Lock(redlatch.WithOwner("the holder"), redlatch.WithExpiry(time.Hour))
				locker, log := logPolls(w)
				var err error
				w.WantDuration(maxWait, func() {
					err = locker.NewMutex(locktest.Name, polling, redlatch.WithMaxWait(maxWait)).Lock(w.Context())
				})
				w.WantErr(err, redlatch.ErrTaken)
				if !strings.Contains(err.Error(), "the holder") {
					w.Errorf("got %q, want the name of the holder", err)
				}
				if log.scripted != 1 {
					w.Errorf("%d tries have needed a script, want 1", log.scripted)
				}
			})
		})
	}
}

func TestPollingEndsWithItsContext(t *testing.T) {
	for _, interval := range []time.Duration{time.Nanosecond, pollInterval, math.MaxInt64} {
		t.Run(interval.String(), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				w.Take(0)
				limit := min(interval, time.Second) * 100
				ctx, cancel := context.WithTimeout(w.Context(), limit)
				defer cancel()
				w.WantDuration(limit, func() {
					w.WantErr(w.NewMutex(redlatch.WithPolling(interval)).Lock(ctx), context.DeadlineExceeded)
				})
				w.WantKeys("another")
			})
		})
	}
}

func TestRetryDelayWinsOverPolling(t *testing.T) {
	const delay = 70 * time.Millisecond
	fixed := locktest.WithRetryDelay(delay)
	for i, options := range [][]redlatch.Option{{polling, fixed}, {fixed, polling}} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				w.Take(0)
				locker, log := logPolls(w)
				w.WantErr(locker.With(options...).NewMutex(locktest.Name, locktest.WithTries(4)).Lock(w.Context()), redlatch.ErrTaken)
				if got, want := log.pauses(), []time.Duration{delay, delay, delay}; !slices.Equal(got, want) {
					w.Errorf("got the pauses %v, want %v", got, want)
				}
			})
		})
	}
}

// A fleet has both kinds of clients while it removes the option.
func TestPollingHolderNotifiesQueuedClients(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock(polling)
		next := w.StartLock(w.NewProcess().NewMutex(locktest.Name))
		time.Sleep(time.Second)
		w.Must(held.Unlock(w.Context()))
		if !next.Returned() || next.Err != nil {
			w.Errorf("the queued client has not acquired the lock at once: %v", next.Err)
		}
	})
}

// A pause of the interval would let the lock expire.
func TestPollingDoesNotDelayATakeover(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		value := w.Lock().Value()
		p := w.NewProcess()
		p.Links[0].Refuse(locktest.ErrDown)
		time.AfterFunc(time.Second, func() { p.Links[0].Refuse(nil) })
		w.WantWithin(2*time.Second, func() {
			w.Must(p.Do(w.Context(), locktest.Name, func(context.Context) error { return nil },
				redlatch.WithValue(value), redlatch.WithPolling(time.Minute)))
		})
	})
}

// With a shorter pause than that of the other candidates, the old leader would always win.
func TestPollingLeaderPausesAfterItsTerm(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var ended time.Time
		w.Must(w.Locker.Lead(w.Context(), locktest.Name, func(ctx context.Context) error {
			if ended.IsZero() {
				<-ctx.Done()
				ended = time.Now()
			} else if pause := time.Since(ended); pause < shortestPause || pause > longestPause {
				w.Errorf("the leader has paused for %v, want %v to %v", pause, shortestPause, longestPause)
			}
			return nil
		}, polling, redlatch.WithMaxHold(time.Minute)))
	})
}

func TestPollingRejectsWhatCannotWork(t *testing.T) {
	for _, test := range []struct {
		want    string
		options []redlatch.Option
	}{
		{"polling interval is 0s", []redlatch.Option{redlatch.WithPolling(0)}},
		{"polling interval is -1s", []redlatch.Option{redlatch.WithPolling(-time.Second)}},
		{"WithPermits cannot be combined with WithPolling", []redlatch.Option{polling, redlatch.WithPermits(2)}},
		{"WithShared cannot be combined with WithPolling", []redlatch.Option{polling, redlatch.WithShared()}},
	} {
		t.Run(test.want, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				locker := w.Locker.With(test.options...)
				work := func(context.Context) error { return errors.New("the work has begun") }
				for _, call := range waitingCalls() {
					w.WantErr(call(w.Context(), locker, work), redlatch.ErrConfig)
				}
				w.WantErr(locker.NewMutex(locktest.Name).TryLock(w.Context()), redlatch.ErrConfig)
				w.WantErr(locker.Check(w.Context()).Err(), redlatch.ErrConfig)
				if err := locker.Do(w.Context(), locktest.Name, work); !strings.Contains(fmt.Sprint(err), test.want) {
					w.Errorf("got %q, want %q", err, test.want)
				}
				if sent := w.TakeSent(0); len(sent) != 0 {
					w.Errorf("the calls have sent %v, want nothing", sent)
				}
			})
		})
	}
}
