//go:build unix

package hold

import (
	"os"
	"syscall"
	"time"
)

// withoutCopies returns the received signals, except for those that closely follow an equal one. For example, timeout(1)
// signals its child and then its own group, and a second signal would abort a script's trap. The function's goroutine runs
// until stop is called, so that a busy reader does not change the time between two signals.
func withoutCopies(received <-chan os.Signal) (signals <-chan syscall.Signal, stop func()) {
	passed, done := make(chan syscall.Signal, 16), make(chan struct{})
	go func() {
		last := make(map[syscall.Signal]time.Time)
		for {
			select {
			case r := <-received:
				s := r.(syscall.Signal)
				if time.Since(last[s]) < copyWindow(s) {
					continue
				}
				last[s] = time.Now()
				select {
				case passed <- s:
				case <-done:
				}
			case <-done:
				return
			}
		}
	}()
	return passed, func() { close(done) }
}

// copyWindow returns for how long a repeated signal counts as a copy.
func copyWindow(s syscall.Signal) time.Duration {
	if s == syscall.SIGTERM {
		return 250 * time.Millisecond // a container's processor limit can pause the sender for 100 ms
	}
	return 50 * time.Millisecond // a user can press Ctrl-C twice
}
