//go:build unix

package job

import (
	"context"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

// check looks for processes that are stuck although the program has not stopped. It finds those of the program's group
// only on Linux.
func (c *control) check(ctx context.Context) {
	c.observe()
	switch front := c.terminal.group(); {
	case c.stopping != 0:
		if front == ownGroup() && time.Since(c.stopBegan) > stopTimeout { // no shell has taken over, so undo the stop
			syscall.Kill(wholeGroup, syscall.SIGCONT)
		}
	case front == ownGroup():
		c.checkBackground(processesOf(c.group))
	case front == c.group && c.ignoresCtrlZ():
		c.passOnCtrlZ(ctx)
	case front == c.group && c.rechecks > 0:
		c.rechecks--
		for _, p := range processesOf(c.group) {
			if p.stopped && p.pid != c.program { // it has stopped itself after the move, as sudo can
				syscall.Kill(p.pid, syscall.SIGCONT)
				c.woken = append(c.woken, p.identity)
			}
		}
	}
}

// repeatStop sends SIGTSTP to the program's group if a process in c.woken still runs. If Ctrl-Z stops a child earlier than
// the program, check can continue that child by mistake. The child would then work while the lock is not renewed.
func (c *control) repeatStop() {
	stillRuns := func(p process) bool { return !p.stopped && slices.Contains(c.woken, p.identity) }
	if len(c.woken) > 0 && slices.ContainsFunc(processesOf(c.group), stillRuns) {
		c.signalProgram(syscall.SIGTSTP)
		c.rechecks = rechecks // a process that is still handling the first signal stops again after fg
	}
	c.woken = nil
}

// checkBackground implements check while the program's group, with the given processes, lacks the terminal.
func (c *control) checkBackground(processes []process) {
	// A script's & makes this process ignore SIGINT.
	inBackground := signal.Ignored(syscall.SIGINT)
	hidesStops := func(p process) bool { return p.pid == c.program && p.hidesStops } // as timeout, runuser and strace do
	isStopped := func(p process) bool { return p.stopped || (p.traced && !inBackground) }
	if slices.ContainsFunc(processes, hidesStops) && slices.ContainsFunc(processes, isStopped) {
		c.lend()
		c.signalProgram(syscall.SIGCONT)
		return
	}
	// Only the terminal can send Ctrl-C to a process of another user.
	if !c.shielded && !inBackground && slices.ContainsFunc(processes, process.protected) {
		c.shielded = true
		c.lend()
	}
}
