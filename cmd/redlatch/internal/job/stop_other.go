//go:build unix && !linux

package job

import (
	"os/signal"
	"syscall"
)

// A stopper stops this process, although the process handles the [stopSignals].
type stopper struct{}

func newStopper() stopper { return stopper{} }

// stop sends a signal to the target, which includes this process, and waits until another process resumes this one. It
// returns false if this process has not stopped.
func (stopper) stop(target int, s syscall.Signal) bool { return stopBySIGSTOP(target, s) }

// dieAt makes s kill this process.
func dieAt(s syscall.Signal) { signal.Reset(s) }
