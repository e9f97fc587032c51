//go:build unix

package hold

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyCopiesOfSignalsAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		received := make(chan os.Signal)
		signals, stop := withoutCopies(received)
		defer stop()
		for i, step := range []struct {
			after  time.Duration
			signal syscall.Signal
			passes bool
		}{
			{0, syscall.SIGTERM, true},
			{0, syscall.SIGTERM, false},
			{0, syscall.SIGINT, true},
			{time.Millisecond, syscall.SIGINT, false},
			{100 * time.Millisecond, syscall.SIGINT, true},
			{100 * time.Millisecond, syscall.SIGTERM, false},
			{100 * time.Millisecond, syscall.SIGTERM, true}, // a copy does not prolong the time
			{500 * time.Millisecond, syscall.SIGTERM, true},
		} {
			time.Sleep(step.after)
			before := len(signals) // the signals have no reader, as during a slow search
			received <- step.signal
			synctest.Wait()
			if passed := len(signals) > before; passed != step.passes {
				t.Errorf("step %d: got %v for the passing of %v, want %v", i, passed, step.signal, step.passes)
			}
		}
	})
}
