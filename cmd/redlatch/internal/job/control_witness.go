//go:build unix

package job

import (
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/term"
)

// observations contains what a [control] needs to interpret the stop or the end of its witness.
type observations struct {
	settings    term.State // those of the terminal before the program's start
	interactive bool       // the program has changed the settings, so it has its own use for Ctrl-C and Ctrl-Z
	ctrlZ       time.Time  // when Ctrl-Z has stopped the witness; zero after the program has resumed

	// The last check can be younger than a Ctrl-C, because the witness takes a moment to end.
	listedLast, listedBefore []int // the IDs of all processes at the last two checks
}

// observe updates the observations at each check.
func (c *control) observe() {
	if c.witness.pid == 0 {
		return
	}
	if c.terminal.settings() != c.settings && c.terminal.group() == c.program {
		c.interactive = true
	}
	c.listedBefore = c.listedLast
	c.listedLast = processIDs()
}

// witnessChanged handles a stop or the end of the witness.
func (c *control) witnessChanged(status syscall.WaitStatus) {
	if !status.Stopped() {
		c.witness.ended(status)
	}
	switch {
	case c.interactive:
		c.witness.resume() // a stopped witness would miss Ctrl-C
	case status.StopSignal() == syscall.SIGTSTP:
		c.ctrlZ = time.Now()
	case status.Signal() == syscall.SIGINT:
		c.ctrlC <- CtrlC{elders: c.listedBefore}
	}
}

// ignoresCtrlZ reports whether the program has had the time to stop after a Ctrl-Z.
func (c *control) ignoresCtrlZ() bool {
	return !c.ctrlZ.IsZero() && time.Since(c.ctrlZ) > checkInterval
}

// passOnCtrlZ stops the peers beside a program that has not stopped. As after requestStop, this process keeps running for as
// long as the program does.
func (c *control) passOnCtrlZ() {
	c.reclaim()
	c.stopping, c.stopBegan = syscall.SIGTSTP, time.Now()
	signal.Ignore(syscall.SIGTSTP) // the program must not receive a second one
	defer signal.Notify(c.signals, syscall.SIGTSTP)
	syscall.Kill(wholeGroup, syscall.SIGTSTP)
}
