//go:build unix

package job

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file keeps the terminal with a program that changes its process group. The system does not report such a move.

// firstLook is the first pause between two looks at the program's group. Most programs move at their start, so the pauses
// begin short, and double up to checkInterval.
const firstLook = time.Millisecond

// look calls followMove, and schedules the next look.
func (c *control) look() {
	c.followMove()
	c.lookPause = min(max(2*c.lookPause, firstLook), checkInterval)
	c.looks = time.After(c.lookPause)
}

// followMove updates c.group, and moves the terminal and the witness if the program has left that group.
func (c *control) followMove() {
	group, err := syscall.Getpgid(c.program)
	if err != nil || group == c.group {
		return
	}
	if session, _ := unix.Getsid(c.program); session == c.program {
		c.followToSession()
	} else {
		c.followToGroup(group)
	}
}

// followToSession handles a program that has left the terminal, as setsid(1) does. The terminal returns to the group of this
// process, which forwards Ctrl-C. It stays there, because the system refuses to lend it to another session.
func (c *control) followToSession() {
	c.reclaim()
	c.dropWitness()
	c.group = c.program
}

// followToGroup handles a program that has entered another group of this session, as timeout(1) does.
func (c *control) followToGroup(group int) {
	left := c.group
	c.group = group
	c.witness.join(group)
	if c.terminal.group() == left {
		c.moveTerminal(group)
		c.signalProgram(syscall.SIGCONT) // a process may have used the terminal in the meantime
		c.rechecks = rechecks
	}
}
