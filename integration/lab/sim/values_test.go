package sim

import (
	"testing"

	"github.com/redlatch/redlatch/internal/private"
)

// Some seed has a call that an overload moves to the end of the wait queues. Another one has a
// call that needs several tries with the drop-in's WithGenValueFunc.
func TestKindsOfValues(t *testing.T) {
	var overloaded, oneValue bool
	for seed := uint64(1); seed <= 1000 && !(overloaded && oneValue); seed++ {
		for _, attempt := range play(t, generate(seed), nil).world.judge.tries {
			settings, waited := &private.Of(attempt.mutex.Mutex).Terms().Redsync, attempt.lastRound().key
			overloaded = overloaded || (noQueueKey < waited && waited < 0)
			oneValue = oneValue || (settings.Generate != nil && len(attempt.rounds) > 1)
		}
	}
	if !overloaded || !oneValue {
		t.Errorf("got an overloaded call: %v, and several tries with one value: %v; want both", overloaded, oneValue)
	}
}
