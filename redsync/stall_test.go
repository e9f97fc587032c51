package redsync_test

import (
	"testing"
	"testing/synctest"
	"time"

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
		{redsync.WithExpiry(expiry), 3 * time.Second},
		{redsync.WithTimeoutFactor(0.05), 400 * time.Millisecond},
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
