//go:build unix

package job

import (
	"os"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// A terminal is the controlling terminal of this process. The methods of a nil terminal do nothing.
type terminal struct{ file *os.File }

// openTerminal returns the terminal, or nil if there is none.
func openTerminal() *terminal {
	file, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	return &terminal{file}
}

// SharesCtrlC reports whether a Ctrl-C at the terminal would now interrupt this process, below a shell or another program
// that waits for the result.
func SharesCtrlC() bool {
	t := openTerminal()
	if t == nil {
		return false
	}
	defer t.file.Close()
	return t.group() == ownGroup() && os.Getpid() != ownSession()
}

// group returns the process group in the foreground of the terminal, or 0 if there is none.
func (t *terminal) group() int {
	if t == nil {
		return 0
	}
	group, err := unix.IoctlGetInt(int(t.file.Fd()), unix.TIOCGPGRP)
	if err != nil {
		return 0
	}
	return group
}

// closed reports whether the terminal has hung up, as when its window is closed.
func (t *terminal) closed() bool { return t.group() == 0 }

// setForeground brings a process group to the foreground. The group can then read from the terminal, and Ctrl-C
// interrupts it.
func (t *terminal) setForeground(group int) {
	if t != nil {
		unix.IoctlSetPointerInt(int(t.file.Fd()), unix.TIOCSPGRP, group)
	}
}

// resumeForeground continues the stopped processes in the foreground.
func (t *terminal) resumeForeground() {
	if front := t.group(); front > 1 { // kill(2) gives -1 and 0 other meanings
		unix.Kill(-front, unix.SIGCONT)
	}
}

// reclaimFrom moves this process's group to the foreground if the given group is there. This process must ignore SIGTTOU.
func (t *terminal) reclaimFrom(group int) {
	if t.group() == group {
		t.setForeground(ownGroup())
	}
}

// settings returns the settings that stty(1) shows, or the zero value if the terminal is closed. t must not be nil.
func (t *terminal) settings() term.State {
	state, err := term.GetState(int(t.file.Fd()))
	if err != nil {
		return term.State{}
	}
	return *state
}
