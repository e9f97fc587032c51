//go:build unix

package job

import (
	"os/signal"
	"slices"
	"syscall"
)

// check looks for processes that need the terminal, although the program has not stopped. It finds them only on Linux.
func (c *control) check() {
	switch front := c.terminal.group(); {
	case front == ownGroup():
		c.checkBackground(processesOf(c.program))
	case front == c.program && c.rechecks > 0:
		c.rechecks--
		for _, p := range processesOf(c.program) {
			if p.stopped && p.pid != c.program { // it has stopped itself after the move, as sudo can
				syscall.Kill(p.pid, syscall.SIGCONT)
			}
		}
	}
}

// checkBackground implements check while the program's group, with the given processes, lacks the terminal.
func (c *control) checkBackground(processes []process) {
	isStopped := func(p process) bool { return p.stopped || p.traced }
	if c.programAmong(processes).hidesStops && slices.ContainsFunc(processes, isStopped) { // as below timeout, runuser or strace
		c.lend()
		c.signalProgram(syscall.SIGCONT)
		return
	}
	// Only the terminal can send Ctrl-C to a process of another user. A script's background jobs ignore Ctrl-C anyway.
	if !c.shielded && !signal.Ignored(syscall.SIGINT) && slices.ContainsFunc(processes, process.protected) {
		c.shielded = true
		c.lend()
	}
}

// programAmong returns the program's own process, or the zero value if the list lacks it.
func (c *control) programAmong(processes []process) process {
	for _, p := range processes {
		if p.pid == c.program {
			return p
		}
	}
	return process{}
}
