package job

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// endWithParent makes Linux kill the program when this process ends. The watchdog kills the other processes of the
// job. In addition, endWithParent makes this process adopt any orphaned processes of the job, so that [Job.Poll] can
// detect when they exit.
func endWithParent(attributes *syscall.SysProcAttr) {
	attributes.Pdeathsig = syscall.SIGKILL
	unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
}

// resumeWithoutParent makes Linux continue a stopped helper when this process ends, because the watchdog waits for a witness.
func resumeWithoutParent(attributes *syscall.SysProcAttr) { attributes.Pdeathsig = syscall.SIGCONT }

// protected looks for a descendant that this process is not permitted to signal. It returns the name of that
// descendant, or "" if there is none.
func protected(_, _ int) string { return protectedBelow("self") }

func protectedBelow(process string) string {
	lists, _ := filepath.Glob("/proc/" + process + "/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list) // empty if the process has ended
		for _, child := range strings.Fields(string(children)) {
			id, _ := strconv.Atoi(child)
			if errors.Is(syscall.Kill(id, 0), syscall.EPERM) {
				name, _ := os.ReadFile("/proc/" + child + "/comm")
				return strings.TrimSpace(string(name))
			}
			if name := protectedBelow(child); name != "" {
				return name
			}
		}
	}
	return ""
}
