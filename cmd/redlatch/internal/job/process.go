//go:build unix

package job

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/redlatch/redlatch/internal/display"
)

// A process is an entry of /proc.
type process struct {
	identity
	name          string
	parent, group int
	session       int
	stopped       bool
	traced        bool // a tracer has stopped the process, maybe only for a moment
	deaf          bool // the process ignores SIGINT
	hidesStops    bool // the process blocks, ignores or handles SIGTTIN or SIGTTOU
	jobControl    bool // the process ignores SIGTSTP and SIGTTOU, as an interactive shell does
	gone          bool // the process has exited, and its parent is not this process
}

// An identity names one process, although the system reuses process IDs.
type identity struct {
	pid   int
	start string // the time of the start, in the system's notation
}

// String returns a text by which the user can find p. It omits the arguments, which can contain secrets.
func (p process) String() string { return fmt.Sprintf("%s (process %d)", display.Text(p.name), p.pid) }

// protected reports whether this process lacks the permission to send signals to p.
func (p process) protected() bool { return errors.Is(syscall.Kill(p.pid, 0), syscall.EPERM) }
