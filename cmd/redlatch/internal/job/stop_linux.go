package job

import (
	"os/signal"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A stopper stops this process, although the process handles the [stopSignals]. It contains the actions that this process
// has inherited for these signals, which package os/signal cannot restore. With those actions, Linux discards a signal if
// no shell could resume the process.
type stopper map[syscall.Signal]action

// An action has room for the kernel's struct sigaction, whose layout depends on the processor.
type action [8]uint64

// newStopper returns the stopper. Its first call must precede the handling of the signals.
var newStopper = sync.OnceValue(func() stopper {
	inherited := make(stopper)
	for _, s := range stopSignals {
		if a, ok := swapAction(s, nil); ok {
			inherited[s] = a
		}
	}
	return inherited
})

// stop sends a signal to the target, which includes this process, and waits until another process resumes this one. It
// returns false if this process has not stopped.
func (inherited stopper) stop(target int, s syscall.Signal) bool {
	original, found := inherited[s]
	if !found {
		return stopBySIGSTOP(target, s)
	}
	handler, _ := swapAction(s, &original)
	defer swapAction(s, &handler)
	return stopBy(func() { syscall.Kill(target, s) })
}

// dieAt makes s kill this process. Without Go's handler, Linux fixes the exit status at the moment when s is sent.
func dieAt(s syscall.Signal) {
	signal.Reset(s) // in case swapAction fails
	swapAction(s, &action{})
}

// swapAction returns the action for a signal, and replaces it unless next is nil. It fails on MIPS, which has more signals.
func swapAction(s syscall.Signal, next *action) (previous action, ok bool) {
	const sizeOfSignalSet = 8
	_, _, err := unix.RawSyscall6(unix.SYS_RT_SIGACTION,
		uintptr(s), uintptr(unsafe.Pointer(next)), uintptr(unsafe.Pointer(&previous)), sizeOfSignalSet, 0, 0)
	return previous, err == 0
}
