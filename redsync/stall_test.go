package redsync_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/redsync"
)

// waitBehindAnother starts two calls that wait for the taken lock, and returns the result of the second. Its tries take a
// second, and the first call outlasts them.
func (w *world) waitBehindAnother() <-chan error {
	start := func(tries int) <-chan error {
		m := w.rs.NewMutex(name, redsync.WithTries(tries), redsync.WithRetryDelay(100*time.Millisecond))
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
		result := w.waitBehindAnother()
		w.stall(2 * time.Second)
		time.Sleep(2300 * time.Millisecond)
		w.wantTrue(holder.Unlock())
		if err := <-result; err != nil {
			w.Errorf("Lock: %v", err)
		}
	})
}

func TestTriesEndOnAHungServer(t *testing.T) {
	const limit = 7 * time.Second // the delays, and 3 s each for the stall and the last try
	onOneAndThree(t, func(w *world) {
		w.lock()
		result := w.waitBehindAnother()
		start := time.Now()
		w.stall(time.Minute)
		err := <-result
		if took := time.Since(start); err == nil || took > limit {
			w.Errorf("got %v after %v, want an error within %v", err, took, limit)
		}
	})
}
