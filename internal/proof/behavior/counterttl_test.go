package behavior_test

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

func TestCounterTTLIsInEachRequestWithAToken(t *testing.T) {
	for given, want := range map[time.Duration]time.Duration{0: 0, time.Minute: time.Minute, 24 * time.Hour: 0} {
		locktest.Run(t, 3, func(w *locktest.World) {
			locker := w.Locker.With(redlatch.WithFence(), redlatch.WithCounterTTL(given))
			work := func(context.Context) error {
				w.Nodes[0].Clear() // so that a renewal restores the key
				time.Sleep(locktest.Expiry)
				return nil
			}
			w.Must(locker.Do(w.Context(), "a", work))
			w.Must(locker.Do(w.Context(), "b", work, redlatch.WithPermits(3)))
			w.Must(locker.DoAll(w.Context(), []string{"c", "d"}, work))
			held, err := locker.Hold(w.Context(), "e")
			w.Must(err)
			value, err := held.Detach()
			w.Must(err)
			synctest.Wait() // the third node must have the detached value too
			w.Must(locker.Do(w.Context(), "e", work, redlatch.WithValue(value)))

			requests := map[protocol.Op]int{}
			for _, req := range w.Faulty[0].Requests() {
				if req.Fenced || req.Fence > 0 {
					if requests[req.Op]++; req.CounterTTL != want {
						w.Errorf("WithCounterTTL(%v): %v of %s has %v, want %v", given, req.Op, req.Name, req.CounterTTL, want)
					}
				}
			}
			if requests[protocol.Acquire] == 0 || requests[protocol.Extend] == 0 {
				w.Errorf("got the requests %v, want acquires and extensions", requests)
			}
		})
	}
}

func TestInvalidCounterTTL(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		for _, d := range []time.Duration{-time.Hour, 60, time.Minute - 1, 24*time.Hour + 1, math.MaxInt64} {
			w.WantErr(w.NewMutex(redlatch.WithFence(), redlatch.WithCounterTTL(d)).Lock(w.Context()), redlatch.ErrConfig)
		}
		if sent := w.TakeSent(0); len(sent) > 0 {
			w.Errorf("got the requests %v, want none", sent)
		}
	})
}
