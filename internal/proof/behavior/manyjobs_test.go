package behavior_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// One poll for each job takes a replica longer than a retention may wait, and than the duration lasts.
func TestManyJobsAtOneTickRunOnceEach(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const jobs = 450
		var runs, failures atomic.Int64
		var calls sync.WaitGroup
		for replica := range 3 {
			l := redlatch.New(newQueueingPool(w.Nodes[0]))
			for i := range jobs {
				calls.Go(func() {
					time.Sleep(time.Duration((i + replica*jobs/3) % jobs)) // each replica begins with another job
					_, err := l.Once(w.Context(), fmt.Sprint("job:", i), period/2, func(context.Context) error {
						runs.Add(1)
						time.Sleep(time.Second)
						return nil
					})
					if err != nil {
						failures.Add(1)
					}
				})
			}
			defer l.Close(w.Context())
		}
		calls.Wait()
		if runs.Load() != jobs || failures.Load() != 0 {
			w.Errorf("got %d runs and %d errors, want %d and 0", runs.Load(), failures.Load(), jobs)
		}
	})
}

// The fast replica has no poll left when it finishes its last jobs, and the slow one reaches them much later.
func TestSlowReplicaRepeatsNoneOfManyJobs(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const jobs = 450
		var runs atomic.Int64
		var calls sync.WaitGroup
		for _, roundTrip := range []time.Duration{10 * time.Millisecond, 50 * time.Millisecond} {
			link := protocoltest.Wrap(w.Nodes[0])
			link.Delay(roundTrip/2, roundTrip/2)
			l := redlatch.New(twoConnections{link})
			defer l.Close(w.Context())
			for i := range jobs {
				calls.Go(func() {
					time.Sleep(time.Duration(i))
					_, err := l.Once(w.Context(), fmt.Sprint("job:", i), period/2, func(context.Context) error {
						runs.Add(1)
						return nil
					})
					if err != nil {
						w.Error(err)
					}
				})
			}
		}
		calls.Wait()
		if runs.Load() != jobs {
			w.Errorf("got %d runs, want %d", runs.Load(), jobs)
		}
	})
}

type twoConnections struct{ *protocoltest.Faulty }

func (twoConnections) Connections() int { return 2 }

func TestStandbysOfAHungServerKeepTheirLimits(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const limit, lastTry = 5 * time.Second, 4 * time.Second
		l := redlatch.New(twoConnections{w.Faulty[0]})
		w.Faulty[0].Hang()
		var calls sync.WaitGroup
		for i := range 50 {
			calls.Go(func() {
				_, err := l.Once(w.Context(), fmt.Sprint("job:", i), halfPeriod, noWork, redlatch.WithMaxWait(limit))
				w.WantErr(err, redlatch.ErrNoQuorum)
			})
		}
		w.WantWithin(limit+lastTry, calls.Wait)
	})
}
