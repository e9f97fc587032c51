//go:build unix && !linux

package job

import (
	"errors"
	"syscall"
)

// endWithParent does nothing on this system, because the watchdog kills all processes of the group.
func endWithParent(*syscall.SysProcAttr) {}

// protected returns "the command" if this process is not permitted to signal any process of the group. Otherwise, it
// returns "".
func protected(group int) string {
	if errors.Is(syscall.Kill(-group, 0), syscall.EPERM) {
		return "the command"
	}
	return ""
}
