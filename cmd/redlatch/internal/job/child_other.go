//go:build unix && !linux

package job

import (
	"errors"
	"syscall"
)

// endWithParent does nothing on this system, because the watchdog kills all processes of the group.
func endWithParent(*syscall.SysProcAttr) {}

// resumeWithoutParent does nothing, because this system continues a stopped group that loses its parent.
func resumeWithoutParent(*syscall.SysProcAttr) {}

// protected returns "the command" if this process is not permitted to signal the program, or any process of its group.
// Otherwise, it returns "".
func protected(group int) string {
	denied := func(target int) bool { return errors.Is(syscall.Kill(target, 0), syscall.EPERM) }
	if denied(group) || denied(-group) { // a group with a witness always accepts the signal
		return "the command"
	}
	return ""
}
