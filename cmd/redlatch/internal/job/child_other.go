//go:build unix && !linux

package job

import (
	"errors"
	"syscall"
)

// endWithParent does nothing on this system, because the watchdog kills all processes of the program's groups.
func endWithParent(*syscall.SysProcAttr) {}

// resumeWithoutParent does nothing, because this system continues a stopped group that loses its parent.
func resumeWithoutParent(*syscall.SysProcAttr) {}

// protected returns "the command" if this process is not permitted to signal the program, or any process of its groups.
// Otherwise, it returns "".
func protected(program, group int) string {
	denied := func(target int) bool { return errors.Is(syscall.Kill(target, 0), syscall.EPERM) }
	if denied(program) || denied(-program) || group != 0 && denied(-group) { // a group with a helper always accepts the signal
		return "the command"
	}
	return ""
}
