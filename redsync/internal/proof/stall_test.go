package proof_test

//lint:file-ignore SA1019 Valid is deprecated as in redsync, and must keep working.

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/redsync"
)

// waitBehindAnother starts two calls that wait for the taken lock, and returns the result of the second. Its tries take a
// second, and the first call outlasts them.
func (w *world) waitBehindAnother(options ...redsync.Option) <-chan error {
	start := func(tries int) <-chan error {
		m := w.rs.NewMutex(name, append(options, redsync.WithTries(tries), redsync.WithRetryDelay(100*time.Millisecond))...)
		result := make(chan error, 1)
		go func() {
			result <- m.Lock()
			m.Unlock()
		}()
		synctest.Wait()
		return result
	}
	start(100)
	return start(11)
}

func (w *world) stall(d time.Duration) {
	for _, faulty := range w.faulty {
		faulty.Hang()
		time.AfterFunc(d, faulty.Resume)
	}
}

func TestTriesOutlastAShortStall(t *testing.T) {
	onOneAndThree(t, func(w *world) {
		holder := w.lock()
		result := w.waitBehindAnother(redsync.WithExpiry(time.Second))
		w.stall(2 * time.Second)
		time.Sleep(2300 * time.Millisecond)
		w.wantTrue(holder.Unlock())
		if err := <-result; err != nil {
			w.Errorf("Lock: %v", err)
		}
	})
}

func TestTriesEndOnAHungServer(t *testing.T) {
	for _, c := range []struct {
		option   redsync.Option
		patience time.Duration
	}{
		{redsync.WithExpiry(expiry), expiry},
		{redsync.WithTimeoutFactor(0.04), 320 * time.Millisecond},
	} {
		limit := time.Second + 2*c.patience // the delays, the stall and the last try
		onOneAndThree(t, func(w *world) {
			w.lock()
			result := w.waitBehindAnother(c.option)
			start := time.Now()
			w.stall(time.Minute)
			err := <-result
			if took := time.Since(start); err == nil || took > limit {
				w.Errorf("got %v after %v, want an error within %v", err, took, limit)
			}
		})
	}
}

func TestCallsOutlastAStall(t *testing.T) {
	const stall = 3500 * time.Millisecond
	for _, factor := range []float64{0, 0.01, 0.05, 0.1} {
		onOneAndThree(t, func(w *world) {
			m := w.rs.NewMutex(name, redsync.WithTimeoutFactor(factor))
			w.stall(stall)
			err := m.TryLock()
			if hardLimit := factor == 0.01; (err != nil) != hardLimit {
				w.Fatalf("factor %v: TryLock has returned %v", factor, err)
			}
			if err != nil {
				time.Sleep(2 * stall)
				m = w.lock(redsync.WithTimeoutFactor(factor))
			}
			for _, call := range []func() (bool, error){m.Extend, m.Valid, m.Unlock} {
				synctest.Wait()
				w.stall(stall)
				w.wantTrue(call())
			}
		})
	}
}

// A stall costs one try, and the lock from the next try is not about to expire.
func TestLockAfterAStallIsFresh(t *testing.T) {
	for expiry, stall := range map[time.Duration]time.Duration{time.Second: 2500 * time.Millisecond, 8 * time.Second: 7 * time.Second} {
		onOneAndThree(t, func(w *world) {
			w.stall(stall)
			m := w.lock(redsync.WithExpiry(expiry), redsync.WithTries(2))
			if left := time.Until(m.Until()); left < expiry/2 {
				w.Errorf("with an expiry of %v, the lock has only %v left", expiry, left)
			}
		})
	}
}

func TestLockGivesUpOnAHungServer(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.stall(time.Minute)
		start := time.Now()
		err := w.rs.NewMutex(name, redsync.WithRetryDelay(150*time.Millisecond)).Lock() // the mean of the default delays
		if took := time.Since(start); err == nil || took > 30*time.Second {
			w.Errorf("got %v after %v, want an error within 30 s", err, took)
		}
	})
}

func TestNodeTimeoutLimitsEachCall(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.lock(redsync.WithTimeoutFactor(0.5), redsync.WithRedlatch(redlatch.WithNodeTimeout(time.Second)))
		w.stall(time.Minute)
		start := time.Now()
		m.Extend()
		m.Unlock()
		m.TryLock()
		if took := time.Since(start); took != 3*time.Second {
			w.Errorf("three calls took %v, want 3s", took)
		}
	})
}

// A leader works until Extend fails, so the call must not wait far beyond the time at which a standby can acquire the lock.
func TestExtendOnAHungServerEndsWithTheValidity(t *testing.T) {
	for left, want := range map[time.Duration]time.Duration{
		9 * time.Second: 9 * time.Second,
		5 * time.Second: 5 * time.Second,
		time.Second:     3 * time.Second,
	} {
		onOneAndThree(t, func(w *world) {
			m := w.lock(redsync.WithExpiry(10 * time.Second))
			time.Sleep(time.Until(m.Until()) - left)
			w.stall(time.Minute)
			start := time.Now()
			if ok, err := m.Extend(); ok || time.Since(start) != want {
				w.Errorf("with %v left: got %v, %v after %v, want a failure after %v", left, ok, err, time.Since(start), want)
			}
		})
	}
}
