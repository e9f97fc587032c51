package behavior_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// A slowLog is a serverLog that needs some time for each line.
type slowLog struct {
	serverLog
	delay time.Duration
}

func (l *slowLog) Write(line []byte) (int, error) {
	time.Sleep(l.delay)
	return l.serverLog.Write(line)
}

func (l *slowLog) hook() redlatch.Hook { return redlatch.LogTo(slog.New(slog.NewTextHandler(l, nil))) }

// flap lets the first server fail and recover twice, so that the hook delays the line about the second recovery.
func flap(w *locktest.World, locker *redlatch.Locker, hook redlatch.Hook) {
	for range 2 {
		turnWith(w, locker, hook, 0, locktest.ErrDown)
		turnWith(w, locker, hook, 0, nil)
	}
}

func TestCloseWritesTheDelayedLine(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for what, ctx := range map[string]context.Context{"live context": context.Background(), "ended context": ended} {
		t.Run(what, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				var log slowLog
				flap(w, w.Locker, log.hook())
				log.want(w, "fails recovered fails")

				log.delay = time.Second
				w.Locker.Close(ctx)
				log.want(w, "fails recovered fails recovered")
				time.Sleep(time.Minute)
				log.want(w, "fails recovered fails recovered")
			})
		})
	}
}

func TestOpenLockerKeepsItsDelayedLine(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var log serverLog
		hook := log.hook()
		closed := redlatch.New(w.Pools(0)...)
		flap(w, closed, hook)
		closed.Close(w.Context())

		flap(w, w.Locker, hook)
		closed.Close(w.Context())
		log.want(w, "fails recovered fails recovered fails")
		time.Sleep(10 * time.Second)
		log.want(w, "fails recovered fails recovered fails recovered")
	})
}

func TestHeldLockLogsAfterCloseWithoutDelay(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var log serverLog
		m := w.Locker.NewMutex(locktest.Name, redlatch.WithHooks(log.hook()), redlatch.WithExpiry(time.Minute))
		if err := m.Lock(w.Context()); err != nil {
			w.Fatal(err)
		}
		w.Locker.Close(w.Context())

		for _, err := range []error{locktest.ErrDown, nil, locktest.ErrDown, nil} {
			w.Faulty[0].Refuse(err)
			m.Extend(w.Context())
		}
		log.want(w, "fails recovered fails recovered")
	})
}

func TestClosedLockersDoNotFloodTheLog(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var log serverLog
		hook := log.hook()
		for range 10 {
			locker := redlatch.New(w.Pools(0)...)
			flap(w, locker, hook)
			locker.Close(w.Context())
		}
		time.Sleep(time.Minute)
		log.want(w, "fails recovered fails recovered fails")

		turnWith(w, w.Locker, hook, 0, nil)
		log.want(w, "fails recovered fails recovered fails recovered")
	})
}

func TestCloseGivesUpOnABlockedLogger(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var log slowLog
		flap(w, w.Locker, log.hook())

		log.delay = time.Minute
		w.WantDuration(2*time.Second, func() { w.Locker.Close(w.Context()) })
		time.Sleep(time.Minute)
	})
}
