package asone

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redlatch/redlatch"
)

// errTurnedAway is returned by a call that has found its lock taken, if the program expects that. Such a call is
// neither a success nor wrong.
var errTurnedAway = errors.New("turned away")

// mayBeTaken returns errTurnedAway if err matches ErrTaken, and otherwise err.
func mayBeTaken(err error) error {
	if errors.Is(err, redlatch.ErrTaken) {
		return errTurnedAway
	}
	return err
}

// observe makes a call and records its result, unless the end of the play has interrupted the call.
func (w *world) observe(ctx context.Context, call func() error) {
	began := time.Now()
	err := call()
	if ctx.Err() == nil && err != errTurnedAway {
		w.record.add(began, err)
	}
}

// arrivals makes calls at random times in random replicas, until ctx ends. Each layout receives the same calls. The
// argument choice is a random number that is not negative.
func (w *world) arrivals(ctx context.Context, meanPause time.Duration, call func(r *replica, choice int) error) {
	random := rand.New(rand.NewPCG(1, 2))
	var calls sync.WaitGroup
	for ctx.Err() == nil {
		r := w.replicas[random.IntN(replicas)]
		choice := random.Int()
		calls.Go(func() {
			w.observe(ctx, func() error { return call(r, choice) })
		})
		time.Sleep(time.Duration(random.ExpFloat64() * float64(meanPause)))
	}
	calls.Wait()
}

// loops lets each replica repeat a call until ctx ends.
func (w *world) loops(ctx context.Context, call func(r *replica) error) {
	var loops sync.WaitGroup
	for _, r := range w.replicas {
		loops.Go(func() {
			for ctx.Err() == nil {
				w.observe(ctx, func() error { return call(r) })
				time.Sleep(time.Millisecond) // lets virtual time pass even if the call fails at once
			}
		})
	}
	loops.Wait()
}
