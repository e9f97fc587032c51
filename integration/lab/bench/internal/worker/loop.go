package worker

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/soak"
)

// LoopArgs contains the arguments of [Worker.Loop].
type LoopArgs struct {
	Peer     peer.Peer
	Lock     string
	Hold     time.Duration // the duration of the work under the lock
	MaxPause time.Duration // a random pause of up to this duration follows each call
	End      time.Duration // on soak.Clock; no call begins later

	// Abandon makes Loop return at the time End, even if a call is still running. The caller must then kill the process.
	Abandon bool
}

// A Span contains the times on soak.Clock at which the work under a lock began and ended.
type Span struct{ Began, Ended time.Duration }

// Loop acquires a lock, works and releases the lock, again and again. It returns all holds. A failed call ends the loop,
// unless the call is a single try that has not acquired the lock: see [peer.Config.NoWait].
func (w *Worker) Loop(a LoopArgs, holds *[]Span) error {
	var mu sync.Mutex
	var spans []Span            // guarded by mu
	done := make(chan error, 1) // buffered, so that an abandoned loop can end
	go func() {
		done <- w.loop(a, func(s Span) {
			mu.Lock()
			defer mu.Unlock()
			spans = append(spans, s)
		})
	}()
	var abandon <-chan time.Time
	if a.Abandon {
		abandon = time.After(a.End - soak.Clock())
	}
	var err error
	select {
	case err = <-done:
	case <-abandon:
	}
	mu.Lock()
	defer mu.Unlock()
	*holds = spans
	return err
}

// loop makes the calls of [Worker.Loop], and passes each hold to record.
func (w *Worker) loop(a LoopArgs, record func(Span)) error {
	do := w.contender(a.Peer, workload.TimeOf(a.End))
	for soak.Clock() < a.End {
		held := false
		err := call(do, a.Lock, func(context.Context) error {
			held = true
			record(sleepFor(a.Hold))
			return nil
		})
		if err != nil && (held || !w.config.NoWait) {
			return err
		}
		if a.MaxPause > 0 {
			time.Sleep(rand.N(a.MaxPause))
		}
	}
	return nil
}

// sleepFor sleeps for at least the duration d, and returns when the sleep began and ended.
func sleepFor(d time.Duration) Span {
	began := soak.Clock()
	for left := d; left > 0; left = began + d - soak.Clock() { // a signal can end a sleep early
		sleep(left)
	}
	return Span{Began: began, Ended: soak.Clock()}
}
