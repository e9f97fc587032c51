//go:build unix

package job

import (
	"os"
	"os/signal"
	"syscall"
	"time"
)

// stopBy calls a function that sends a stop signal to this process, and waits until another process resumes this one. It
// returns false after stopTimeout if the signal has had no effect.
func stopBy(send func()) (stopped bool) {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	send()
	for range 10 { // a single timer would expire during the stop, and could overtake the SIGCONT
		select {
		case <-continued:
			return true
		case <-time.After(stopTimeout / 10):
		}
	}
	return false
}

// stopBySIGSTOP is like [stopper.stop], but stops this process with SIGSTOP, which the system never discards. The group
// that leads the session has no shell that could resume it.
func stopBySIGSTOP(target int, s syscall.Signal) (stopped bool) {
	if ownGroup() == ownSession() {
		return stopBy(func() {})
	}
	return stopBy(func() {
		syscall.Kill(target, s)
		syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	})
}
